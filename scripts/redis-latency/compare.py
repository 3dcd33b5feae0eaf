#!/usr/bin/env python3
"""Compares the latency that latencydemo and reference.c measure on one Redis, in alternating pairs.

Both publish 5,000 messages a second over loopback, without TLS, and count from when a message was due.
The row "C, from sending" leaves out how late the publisher woke up, and is not judged. The exit code
is 1 if a bar is missed or a run is invalid, and 2 if nothing could be measured.
"""
import argparse
import contextlib
import json
import os
import shlex
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
RATE, PAYLOAD, WARMUP, MESSAGES = 5000, 256, 2000, 12000
PERCENTILES = {"p50": 500, "p99": 990, "p99.9": 999}  # in thousandths
JUDGED, MAX_RATIO = ("p50", "p99"), 1.5
PATIENCE = 30  # seconds


def fail(text):
    print("perf:redis-latency:", text, file=sys.stderr)
    sys.exit(2)


def output_of(*command, may_fail=False):
    done = subprocess.run([str(word) for word in command], cwd=HERE.parents[1], capture_output=True, text=True)
    if done.returncode and not (may_fail and done.stdout):
        fail(f"{command[0]} failed with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


@contextlib.contextmanager
def redis(folder):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    log = Path(folder, "log")
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with log.open("w") as out, subprocess.Popen(command, cwd=folder, stdout=out, stderr=out) as server:
        try:
            deadline = time.monotonic() + PATIENCE
            while "Ready to accept connections" not in log.read_text():
                if server.poll() is not None or time.monotonic() > deadline:
                    fail(f"redis-server did not start: {log.read_text()}")
                time.sleep(0.05)
            yield port
        finally:
            server.kill()


def percentiles_us(latencies_ns):
    ordered = sorted(latencies_ns)
    return {name: ordered[(len(ordered) * share - 1) // 1000] / 1e3 for name, share in PERCENTILES.items()}


def run_reference(args, port):
    numbers = [int(word) for word in output_of(args.reference, port, RATE, PAYLOAD, WARMUP, MESSAGES).split()]
    return {"C": percentiles_us(numbers[0::2]), "C, from sending": percentiles_us(numbers[1::2])}


def run_latencydemo(args, port):
    record = json.loads(output_of(
        args.binary, "--broker", f"redis://127.0.0.1:{port}", "--rate", RATE, "--payload", PAYLOAD, "--warmup", WARMUP,
        "--total", MESSAGES, "--json", "-", *shlex.split(args.flags), may_fail=True))
    latency = record["latency"]["end_to_end"]
    if not latency or latency["p999_ns"] is None:
        fail(f"latencydemo measured too little: {'; '.join(record['reasons'])}")
    if not record["valid"]:
        print("INVALID:", record["reasons"][0], file=sys.stderr)
    figures = {name: latency[name.replace(".", "") + "_ns"] / 1e3 for name in PERCENTILES}
    return {"latencydemo": figures, "valid": record["valid"]}


def run_pair(args, port, number):
    pair = {}
    for run in (run_latencydemo, run_reference) if number % 2 else (run_reference, run_latencydemo):
        pair.update(run(args, port))
    pair["latencydemo / C"] = {name: pair["latencydemo"][name] / pair["C"][name] for name in PERCENTILES}
    ours, theirs = (" / ".join(f"{us:5.0f}" for us in pair[client].values()) for client in ("latencydemo", "C"))
    print(f"pair {number:2}  latencydemo {ours} us   C {theirs} us", file=sys.stderr)
    return pair


def spread(values, digits, unit):
    return f"{statistics.median(values):.{digits}f}{unit} [{min(values):.{digits}f}, {max(values):.{digits}f}]"


def row(name, cells):
    print((f"{name:18}" + "".join(f"{cell:26} " for cell in cells)).rstrip())


def report(pairs):
    """Prints the table, and returns whether all bars hold."""
    print(f"Redis, {MESSAGES} messages at {RATE} a second: median [least, most], n={len(pairs)} pairs")
    row("", PERCENTILES)
    for client in "latencydemo", "C", "C, from sending":
        row(client, [spread([pair[client][name] for pair in pairs], 0, " us") for name in PERCENTILES])
    ratios = {name: [pair["latencydemo / C"][name] for pair in pairs] for name in PERCENTILES}
    row("latencydemo / C", [spread(values, 2, "") for values in ratios.values()])
    bars = [("invalid runs", sum(not pair["valid"] for pair in pairs), 0)]
    bars += [(f"ratio of {name}", statistics.median(ratios[name]), MAX_RATIO) for name in JUDGED]
    print()
    for name, value, most in bars:
        print(f"{'holds' if value <= most else 'MISSED':8}{name}: {value:.3g}, at most {most}")
    return all(value <= most for _, value, most in bars)


def main():
    parser = argparse.ArgumentParser(prog="scripts/task perf:redis-latency --", description=__doc__)
    parser.add_argument("pairs", nargs="?", default=7, type=int, help="default 7")
    parser.add_argument("--binary", type=os.path.abspath, help="a latencydemo to use in place of a new build")
    parser.add_argument("--flags", default="", help="for latencydemo, as --flags='--awake off'")
    args = parser.parse_args()
    if args.pairs < 1:
        fail("want at least 1 pair")
    with tempfile.TemporaryDirectory() as folder:
        args.reference = Path(folder, "reference")
        output_of("cc", "-O2", "-pthread", "-o", args.reference, HERE / "reference.c")
        if not args.binary:
            args.binary = Path(folder, "latencydemo")
            output_of("go", "build", "-o", args.binary, "./latencydemo")
        with redis(folder) as port:
            return 0 if report([run_pair(args, port, number + 1) for number in range(args.pairs)]) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except FileNotFoundError as missing:
        fail(f"{missing.filename} is missing; this task needs cc, redis-server, and go or --binary")
    except KeyboardInterrupt:
        sys.exit(130)
