#!/usr/bin/env python3
"""Compares what many connections cost latencydemo and reference.py, in alternating pairs.

Each run has a new server on loopback, without TLS. Felix has TLS, and no reference. The exit code
is 1 if a bar is missed or a run is invalid, and 2 if nothing could be measured.

The reference sends late and in bunches, which saves CPU time. The bench wakes up for every message, and
on two virtual CPUs it misses the bar for CPU time; the row "punctual" is the fair comparison. Felix's
QUIC connections cost far more, mostly within quic-go, so give it 2,000 of them on such a machine.
"""
import argparse
import contextlib
import json
import math
import os
import resource
import shlex
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
import reference

ROOT = Path(__file__).resolve().parents[2]
MAX_P99_RATIO, MAX_CPU_RATIO, MAX_PEAK_MB, MAX_GROWTH = 2, 1.2, 250, 1.5
FEWEST = 2  # connections of the run that shows what the processes need by themselves
SPARE_FILES = 200
COLUMNS = {"p99_ms": "p99, ms", "cpu_s": "CPU of the clients, s", "peak_mb": "peak memory, MB"}


def fail(text):
    print("perf:connections:", text, file=sys.stderr)
    sys.exit(2)


def output_of(*command, may_fail=False):
    # A direct child would begin with the peak memory of this process as its own.
    done = subprocess.run(["sh", "-c", '"$@"; exit $?', "sh", *map(str, command)], cwd=ROOT, capture_output=True, text=True)
    if done.returncode and not (may_fail and done.stdout):
        fail(f"{command[0]} failed: {done.stderr.strip()}")
    return done.stdout.strip()


def server_command(system, port, connections, folder):
    if system == "nats":
        return ["nats-server", "--addr", "127.0.0.1", "--port", port]
    if system == "redis":
        return ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--maxclients", connections + SPARE_FILES // 2]
    settings = f"listener {port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\nmax_queued_messages 0\nlog_type error\n"
    Path(folder, "mosquitto.conf").write_text(settings)
    return ["mosquitto", "-c", "mosquitto.conf"]


def listens(port):
    with socket.socket() as conn:
        return conn.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def serving(system, connections):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as folder, open(Path(folder, "log"), "w") as log:
        command = [str(word) for word in server_command(system, port, connections, folder)]
        with subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as server:
            try:
                deadline = time.monotonic() + reference.PATIENCE
                while not listens(port):
                    if server.poll() is not None or time.monotonic() > deadline:
                        fail(f"{command[0]} did not start: {Path(log.name).read_text()}")
                    time.sleep(0.05)
                yield port
            finally:
                server.kill()


def run_reference(args, connections, *options):
    with serving(args.system, connections) as port:
        return json.loads(output_of(sys.executable, reference.__file__, args.system, port, connections, args.seconds, *options))


def run_punctual(args, connections):
    return run_reference(args, connections, "punctual")


def run_latencydemo(args, connections):
    command = [args.binary, "--payload", reference.PAYLOAD, "--duration", f"{args.seconds}s", "--allow-undersized", "--json", "-"]
    for flag in "--publishers", "--pub-conns", "--streams", "--rate", "--warmup":
        command += [flag, connections // 2]
    if args.system == "mqtt":
        command += ["--system-set", "max_queued_messages=0"]
    with contextlib.ExitStack() as stack:
        if args.system == "felix":
            command += ["--topology", "processes"]
        else:
            command += ["--broker", f"{args.system}://127.0.0.1:{stack.enter_context(serving(args.system, connections))}"]
        record = json.loads(output_of(*command, *shlex.split(args.flags), may_fail=True))
    clients = [p for p in record["processes"] or [] if p["name"] != "broker"]
    if not clients or not record["latency"]["end_to_end"]:
        fail(f"latencydemo measured nothing: {'; '.join(record['reasons'])}")
    return {
        "p99_ms": (record["latency"]["end_to_end"]["p99_ns"] or math.nan) / 1e6,
        "cpu_s": sum(p["user_ns"] + p["system_ns"] for p in clients) / 1e9,
        "peak_mb": sum(p["max_rss_bytes"] for p in clients) / 1e6,
        "server_kb": (record["server_memory"] or {}).get("bytes_per_conn", math.nan) / 1e3,
        "invalid": "" if record["valid"] else record["reasons"][0],
    }


def run(client, args, connections):
    result = {"latencydemo": run_latencydemo, "reference": run_reference, "punctual": run_punctual}[client](args, connections)
    figures = "p99 {p99_ms:7.2f} ms  CPU {cpu_s:6.2f} s  peak {peak_mb:5.0f} MB".format(**result)
    print(f"{client:12}{connections:6} connections  {figures}", file=sys.stderr)
    if result.get("invalid"):
        print("  INVALID:", result["invalid"], file=sys.stderr)
    return result


def median(runs, key):
    return statistics.median(r[key] for r in runs)


def spread(runs, key):
    values = [r[key] for r in runs]
    return f"{statistics.median(values):.2f} [{min(values):.2f}, {max(values):.2f}]"


def row(name, cells):
    print((f"{name:18}" + "".join(f"{cell:26} " for cell in cells)).rstrip())


def ratios_of(ours, theirs):
    return [{key: a[key] / b[key] for key in COLUMNS} for a, b in zip(ours, theirs)]


def costs(runs, alone, connections, seconds):
    return [{
        "kb": 1e3 * (r["peak_mb"] - alone["peak_mb"]) / (connections - FEWEST),
        "us": 1e6 * (r["cpu_s"] - alone["cpu_s"]) / (connections - FEWEST) / seconds,
        "server_kb": r["server_kb"],
    } for r in runs]


def compare(args):
    """Prints the tables, and returns whether all bars hold."""
    runs = {"latencydemo": []} if args.system == "felix" else {"latencydemo": [], "punctual": [], "reference": []}
    for pair in range(args.pairs):
        for client in sorted(runs, reverse=pair % 2 == 1):
            runs[client].append(run(client, args, args.connections))
    ours, tenth = runs["latencydemo"], args.connections // 10
    fewer = [run("latencydemo", args, tenth) for _ in range((args.pairs + 1) // 2)]
    alone = run("latencydemo", args, FEWEST)

    print(f"{args.system}, {args.connections} connections, {args.seconds} s: median [least, most], n={args.pairs}")
    row("", COLUMNS.values())
    for client, results in runs.items():
        row(client, [spread(results, key) for key in COLUMNS])
    bars = [("invalid runs", sum(bool(r["invalid"]) for r in ours + fewer), 0)]
    if "reference" in runs:
        for other in "punctual", "reference":
            row(f"ours / {other}", [spread(ratios_of(ours, runs[other]), key) for key in COLUMNS])
        ratios = ratios_of(ours, runs["reference"])
        bars += [
            ("ratio of p99", median(ratios, "p99_ms"), MAX_P99_RATIO),
            ("ratio of CPU time", median(ratios, "cpu_s"), MAX_CPU_RATIO),
            ("peak memory in MB", median(ours, "peak_mb"), MAX_PEAK_MB),
        ]

    print(f"\nfor each connection; ours is what exceeds a run with {FEWEST} connections")
    row("connections", ["our memory, kB", "our CPU, us a second", "the server's memory, kB"])
    few, many = costs(fewer, alone, tenth, args.seconds), costs(ours, alone, args.connections, args.seconds)
    for connections, cost in (tenth, few), (args.connections, many):
        row(f"{connections}, n={len(cost)}", [spread(cost, key) for key in cost[0]])
    for key, name in ("kb", "memory"), ("us", "CPU time"):
        growth = median(many, key) / median(few, key) if median(few, key) > 0 else math.nan
        bars.append((f"growth of a connection's {name}", growth, MAX_GROWTH))

    print()
    for name, value, most in bars:
        print(f"{'holds' if value <= most else 'MISSED':8}{name}: {value:.3g}, at most {most}")
    return all(value <= most for _, value, most in bars)


def main():
    parser = argparse.ArgumentParser(prog="scripts/task perf:connections --", description=__doc__)
    parser.add_argument("system", nargs="?", default="mqtt", choices=[*reference.PROTOCOLS, "felix"])
    parser.add_argument("pairs", nargs="?", default=5, type=int, help="default 5")
    parser.add_argument("connections", nargs="?", default=10000, type=int, help="half of them publish; default 10000")
    parser.add_argument("seconds", nargs="?", default=15, type=int, help="of each run; default 15")
    parser.add_argument("--binary", type=os.path.abspath, help="a latencydemo to use in place of a new build")
    parser.add_argument("--flags", default="", help="for latencydemo, as --flags='--awake off'")
    args = parser.parse_args()
    if min(args.pairs, args.seconds) < 1 or args.connections < 40 or args.connections % 20:
        fail("want at least 1 pair and 1 second, and a multiple of 20 connections from 40 on")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files < args.connections + SPARE_FILES:
        fail(f"a process may open {files} files: use fewer connections, or raise ulimit -Hn")
    resource.setrlimit(resource.RLIMIT_NOFILE, (args.connections + SPARE_FILES, files))
    os.environ["PATH"] += f":{ROOT / '.bin'}:/usr/sbin"
    with tempfile.TemporaryDirectory() as folder:
        if not args.binary:
            args.binary = Path(folder, "latencydemo")
            output_of("go", "build", "-o", args.binary, "./latencydemo")
        return 0 if compare(args) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except FileNotFoundError as missing:
        fail(f"{missing.filename} is missing; docs/reference/systems.md says how to install the servers")
    except KeyboardInterrupt:
        sys.exit(130)
