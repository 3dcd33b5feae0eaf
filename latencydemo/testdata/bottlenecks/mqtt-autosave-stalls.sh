# want: server-disk
# Every two seconds Mosquitto writes a store of up to 250,000 retained messages, and is idle in between. Its directory syncs each
# write, because on a fast disk a single sync at the end takes far less time than the processor needs to fill the page cache.
# A slow disk gets a smaller store. If a save took the two seconds, one would follow the other, and no client could even start.
mkdir -m 777 store && chattr +S store
mqtt "set_tcp_nodelay true" "persistence true" "persistence_location $dir/store/" "log_type error" "autosave_interval $(either 1 1800)"
python3 - <<'END'
import socket, timeit
MOST, SAMPLE, SAVE_SECONDS, BLOCK = 250_000, 2000, 1.1, 4096
def write_sample():
    with open("store/sample", "wb", buffering=0) as file:
        for _ in range(SAMPLE * 1500 // BLOCK):
            file.write(bytes(BLOCK))
seconds_per_message = min(timeit.repeat(write_sample, number=1, repeat=3)) / SAMPLE
server = socket.create_connection(("127.0.0.1", 7000))
server.sendall(b"\x10\x0c\0\x04MQTT\x04\x02\0\0\0\0")
for n in range(min(MOST, int(SAVE_SECONDS / seconds_per_message))):  # 0xec 0x0b is the length of 1,516 bytes
    server.sendall(b"\x31\xec\x0b\0\x0eretained/%05x" % n + bytes(1500))
server.sendall(b"\xc0\0")
answers = server.makefile("rb")
answers.read(6)  # the CONNACK, and the PINGRESP that follows all of it
END
measure --rate max --duration 5s
