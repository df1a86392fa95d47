#!/usr/bin/env python3
"""Measures waiting, idle streams and rows on three synced processes of the benchmark `durable_http`. Needs wrk."""

import argparse
import json
import resource
import socket
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from processes import (API_PORT, LOG_BYTES, NODES, Cluster, allow_many_files, connect, metric, open_stream, read,
                       wait_until, write_post, wrk)

ROW_TEXT = "x" * 100


def measure_wake_up(seconds: float) -> str:
    """Alternates between changes that a stream follows and changes without a waiter, on the same entities."""
    ordinary: list[float] = []
    woken: list[float] = []
    end = time.monotonic() + 2 * seconds
    with connect(API_PORT + 1) as requests:
        def time_change(key: str, receiver: socket.socket, expected: bytes) -> float:
            time.sleep(0.002)  # The stream's next read reaches the owner.
            start = time.perf_counter()
            write_post(requests, f"/counters/{key}/add", b'{"amount":1}')
            read(receiver, expected)
            return time.perf_counter() - start

        while time.monotonic() < end:
            key = f"woken{len(woken)}"
            ordinary += [time_change(key, requests, b"HTTP/1.1 200") for _ in range(11)][1:]
            with open_stream(API_PORT + 1, key, cursor=11) as stream:
                for _ in range(10):
                    woken.append(time_change(key, stream, b"data:"))
                    read(requests)
    return (f"from a change's request to a stream's event: p50 {median(woken) * 1e6:.0f} us; "
            f"an ordinary request {median(ordinary) * 1e6:.0f} us, ratio {median(woken) / median(ordinary):.2f}")


def measure_idle_streams(pids: list[int], seconds: int, count: int) -> str:
    def rates_after_pause() -> list[float]:
        """A pause slows the next run, so that run doesn't count. After it, the streams send comments."""
        time.sleep(15)
        return [wrk(API_PORT + 1, seconds).rate for _ in range(3)][1:]

    def resident_kb() -> list[int]:
        return [int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * resource.getpagesize() // 1024 for pid in pids]

    def waiting() -> float:
        return sum(metric(node, "durable_waiting_requests") for node in NODES)

    alone: list[float] = []
    beside: list[float] = []
    grown_kb = []
    for _ in range(4):
        with ExitStack() as streams:
            before = resident_kb()
            for number in range(count):
                streams.enter_context(open_stream(API_PORT + 1, f"idle{number}"))
            wait_until(lambda: waiting() == count, "all streams wait", 0.2)
            grown_kb.append([now - then for now, then in zip(resident_kb(), before)])
            beside += rates_after_pause()
        wait_until(lambda: waiting() == 0, "all streams have ended", 0.2)
        alone += rates_after_pause()
    return (f"{count} idle streams on as many entities: {grown_kb[0][0] / count:.1f} KB each in their process, "
            f"{sum(grown_kb[0]) / count:.1f} KB in all three; other requests {median(beside):.0f} per second, "
            f"{median(alone):.0f} without the streams, ratio {median(beside) / median(alone):.2f}")


def measure_rows(cluster: Cluster, seconds: float) -> str:
    def cpu_seconds() -> float:
        return sum(cluster.thread_seconds().values())

    def cost_of_appending(key: str) -> tuple[float, float]:
        """Returns the CPU microseconds of all processes and the log bytes of one process, per request."""
        cpu, log, count = cpu_seconds(), metric(1, LOG_BYTES), 0
        end = time.monotonic() + seconds / 2
        while time.monotonic() < end:
            append(key, 1)
            count += 1
        return (cpu_seconds() - cpu) * 1e6 / count, (metric(1, LOG_BYTES) - log) / count

    def append(key: str, count: int) -> None:
        write_post(requests, f"/logs/{key}/append", json.dumps({"text": ROW_TEXT, "count": count}).encode())
        read(requests)

    with connect(API_PORT + 1) as requests:
        for _ in range(50_000_000 // len(ROW_TEXT) // 500):
            append("large", 500)
        rounds = [(*cost_of_appending("large"), *cost_of_appending(f"new{number:02}")) for number in range(7)]
    large_us, large_bytes, empty_us, empty_bytes = (median(x[i] for x in rounds) for i in range(4))
    return (f"appending 100 bytes to 500,000 such rows: {large_us:.0f} us of CPU and {large_bytes:.0f} log bytes; "
            f"to a new entity {empty_us:.0f} us and {empty_bytes:.0f} bytes, "
            f"ratios {large_us / empty_us:.2f} and {large_bytes / empty_bytes:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the path of durable_http")
    parser.add_argument("--seconds", type=int, default=5, help="the duration of a measurement; default: %(default)s")
    parser.add_argument("--streams", type=int, default=10_000, help="default: %(default)s")
    arguments = parser.parse_args()
    allow_many_files()
    with Cluster(arguments.program) as cluster:
        pids = [process.pid for process in cluster.processes.values()]
        print(measure_wake_up(arguments.seconds), flush=True)
        print(measure_idle_streams(pids, arguments.seconds, arguments.streams), flush=True)
        print(measure_rows(cluster, arguments.seconds))


if __name__ == "__main__":
    main()
