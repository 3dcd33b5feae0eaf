# want: server-disk
# Every few seconds Mosquitto writes and syncs a store of 250,000 retained messages, and is idle in between.
mqtt "set_tcp_nodelay true" "persistence true" "persistence_location $dir/" "log_type error" "autosave_interval $(either 1 1800)"
python3 - <<'END'
import socket
server = socket.create_connection(("127.0.0.1", 7000))
server.sendall(b"\x10\x0c\0\x04MQTT\x04\x02\0\0\0\0")
for n in range(250_000):  # 0xec 0x0b is the length of 1,516 bytes
    server.sendall(b"\x31\xec\x0b\0\x0eretained/%05x" % n + bytes(1500))
server.sendall(b"\xc0\0")
answers = server.makefile("rb")
answers.read(6)  # the CONNACK, and the PINGRESP that follows all of it
END
measure --rate max --duration 5s
