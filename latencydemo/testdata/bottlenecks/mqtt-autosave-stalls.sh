# want: server-disk
# Every two seconds Mosquitto writes and syncs a store of up to 250,000 retained messages, and is idle in between.
# A slow disk gets a smaller store. If a save took the two seconds, one would follow the other, and no client could even start.
mqtt "set_tcp_nodelay true" "persistence true" "persistence_location $dir/" "log_type error" "autosave_interval $(either 1 1800)"
python3 - <<'END'
import os, socket, tempfile, timeit
MOST, LONGEST_WRITE_SECONDS = 250_000, 0.5  # a save takes about twice as long as a plain write
def write_store():
    with tempfile.TemporaryFile(dir=".") as file:
        for _ in range(MOST // 1000):
            file.write(bytes(1000 * 1500))
        os.fsync(file)
write_seconds = min(timeit.repeat(write_store, number=1, repeat=2))
server = socket.create_connection(("127.0.0.1", 7000))
server.sendall(b"\x10\x0c\0\x04MQTT\x04\x02\0\0\0\0")
for n in range(int(MOST * min(1, LONGEST_WRITE_SECONDS / write_seconds))):  # 0xec 0x0b is the length of 1,516 bytes
    server.sendall(b"\x31\xec\x0b\0\x0eretained/%05x" % n + bytes(1500))
server.sendall(b"\xc0\0")
answers = server.makefile("rb")
answers.read(6)  # the CONNACK, and the PINGRESP that follows all of it
END
measure --rate max --duration 5s
