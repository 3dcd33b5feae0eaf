#!/usr/bin/env python3
"""A minimal client with one thread and epoll, which shares no code with the bench.

    reference.py mqtt|nats|redis PORT CONNECTIONS SECONDS [punctual]

Half of the connections to 127.0.0.1 publish 256 bytes a second each, with QoS 1 in MQTT, and each has a topic and a subscriber
of its own. As in latencydemo, latency counts from the intended time, and CPU time leaves out connecting. It prints JSON.

epoll waits in whole milliseconds, so the messages leave late and in bunches. A punctual client wakes up for each of them.
"""
import json
import os
import resource
import select
import socket
import struct
import sys
import time

PAYLOAD = 256
PATIENCE = 30  # seconds


def ask(conn, request, ending):
    conn.sendall(request)
    answer = b""
    while not answer.endswith(ending):
        more = conn.recv(4096)
        if not more:
            sys.exit(f"reference: the server hung up after {answer!r}")
        answer += more


# Each protocol has greet, subscribe, publish and take. take gets the unread bytes of a connection. It returns the length of the
# first frame, or 0 if that is incomplete, and the payload if the frame is a message.
class MQTT:
    def packet(self, first, body):
        n = len(body)
        return bytes([first, n] if n < 128 else [first, n & 127 | 128, n >> 7]) + body

    def text(self, text):
        return struct.pack(">H", len(text)) + text

    def greet(self, conn):
        name = b"ref%dx%d" % (os.getpid(), conn.fileno())
        ask(conn, self.packet(0x10, b"\0\4MQTT\4\2\xff\xff" + self.text(name)), b"\x20\2\0\0")

    def subscribe(self, conn, topic):
        ask(conn, self.packet(0x82, b"\0\1" + self.text(topic) + b"\1"), b"\x90\3\0\1\1")

    def publish(self, topic, number, payload):
        return self.packet(0x32, self.text(topic) + struct.pack(">H", number % 65535 + 1) + payload)

    def take(self, conn, data):
        if len(data) < 4:
            return 0, None
        end = 2 + data[1] if data[1] < 128 else 3 + (data[1] & 127) + (data[2] << 7)
        if len(data) < end:
            return 0, None
        if data[0] >> 4 != 3:
            return end, None
        conn.sendall(b"\x40\2" + data[end - PAYLOAD - 2:end - PAYLOAD])
        return end, data[end - PAYLOAD:end]


def payload_at(data, start):
    end = start + PAYLOAD + 2
    return (end, data[start:end - 2]) if len(data) >= end else (0, None)


class NATS:
    def greet(self, conn):
        ask(conn, b'CONNECT {"verbose":false,"pedantic":false}\r\nPING\r\n', b"PONG\r\n")

    def subscribe(self, conn, topic):
        ask(conn, b"SUB %s 1\r\nPING\r\n" % topic, b"PONG\r\n")

    def publish(self, topic, number, payload):
        return b"PUB %s %d\r\n%s\r\n" % (topic, PAYLOAD, payload)

    def take(self, conn, data):
        line = data.find(b"\n") + 1
        if line and data.startswith(b"MSG"):
            return payload_at(data, line)
        if line and data.startswith(b"PING"):
            conn.sendall(b"PONG\r\n")
        return line, None


class Redis:
    SIZE = b"$%d\r\n" % PAYLOAD

    def greet(self, conn):
        ask(conn, b"PING\r\n", b"+PONG\r\n")

    def subscribe(self, conn, topic):
        ask(conn, b"SUBSCRIBE %s\r\n" % topic, b":1\r\n")

    def publish(self, topic, number, payload):
        return b"*3\r\n$7\r\nPUBLISH\r\n$%d\r\n%s\r\n%s%s\r\n" % (len(topic), topic, self.SIZE, payload)

    def take(self, conn, data):
        if not data.startswith(b"*"):
            return data.find(b"\n") + 1, None
        at = data.find(self.SIZE)
        return payload_at(data, at + len(self.SIZE)) if at >= 0 else (0, None)


PROTOCOLS = {"mqtt": MQTT(), "nats": NATS(), "redis": Redis()}


def measure(protocol, port, connections, seconds, punctual):
    poller, conns, unread = select.epoll(), {}, {}

    def connect(topic=None):
        conn = socket.create_connection(("127.0.0.1", port), PATIENCE)
        conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        protocol.greet(conn)
        if topic:
            protocol.subscribe(conn, topic)
        conn.setblocking(False)
        poller.register(conn, select.EPOLLIN)
        conns[conn.fileno()], unread[conn.fileno()] = conn, b""
        return conn

    rate = connections // 2
    topics = [b"reference-%d" % i for i in range(rate)]
    for topic in topics:
        connect(topic)
    publishers = [connect() for _ in topics]

    def readable(timeout):
        if not punctual:
            return poller.poll(timeout)
        return poller.poll(0) if select.select([poller], [], [], timeout)[0] else []

    def load(total):
        latencies, sent, start = [], 0, time.monotonic()
        while len(latencies) < total:
            now = time.monotonic()
            if now > start + total / rate + PATIENCE:
                sys.exit(f"reference: {len(latencies)} of {total} messages arrived")
            while (due := start + sent / rate) <= now and sent < total:
                payload = struct.pack("d", due).ljust(PAYLOAD)
                publishers[sent % rate].sendall(protocol.publish(topics[sent % rate], sent // rate, payload))
                sent += 1
            for fd, _ in readable(max(0, due - time.monotonic()) if sent < total else 1):
                more = conns[fd].recv(4096)
                if not more:
                    sys.exit("reference: the server hung up")
                data, now, length = unread[fd] + more, time.monotonic(), 1
                while data and length:
                    length, payload = protocol.take(conns[fd], data)
                    if payload:
                        latencies.append(now - struct.unpack_from("d", payload)[0])
                    data = data[length:]
                unread[fd] = data
        return latencies

    load(rate)  # the warm-up
    before = time.process_time()
    latencies = load(rate * seconds)
    return {
        "cpu_s": time.process_time() - before,
        "p99_ms": 1e3 * sorted(latencies)[len(latencies) * 99 // 100],
        "peak_mb": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e6,
    }


if __name__ == "__main__":
    if len(sys.argv) < 5 or sys.argv[5:] not in ([], ["punctual"]) or sys.argv[1] not in PROTOCOLS:
        sys.exit(__doc__)
    print(json.dumps(measure(PROTOCOLS[sys.argv[1]], *map(int, sys.argv[2:5]), punctual=len(sys.argv) > 5)))
