#!/usr/bin/env python3
"""Measures what callers notice while an overload or a disk fault lasts (docs/internals/benchmarks.md)."""

import argparse
import asyncio
import json
import math
import multiprocessing
import subprocess
import sys
import time
from fnmatch import fnmatch
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from deployment import Deployment, enter_private_network, report_violations, run_isolated, wait_until
from lasting_events import EVENTS, Run, place_order
from open_loop import Response, offer, percentile, post

COLUMNS = ("Event", "Result", "Requests", "Messages", "Orders", "Failed probes", "Elections", "Shard moves", "Health")
SLOW_DISK_SOURCE = Path(__file__).resolve().parents[2] / "tests/support/slow_disk.c"


async def send_request(number: int) -> Response:
    return await post(f"/stock/item{number % 29}/restock", f"Idempotency-Key: {number}", count=1)


async def send_message(number: int) -> Response:
    """Measures a message between two entities of the set `busy`."""
    sent = await post(f"/busy/sender{number}/forward", "Idempotency-Key: 1", receiver=f"receiver{number}")
    arrived = await post(f"/busy/receiver{number}/await_count", count=1) if sent.has_succeeded else sent
    arrived.sent = sent.sent
    return arrived


def run_probes(parent: Connection) -> None:
    """Runs in its own process, so that the event's callers don't delay it. Stops when the parent sends anything."""
    async def probe() -> list[list[Response]]:
        return await asyncio.gather(*(offer(rate, math.inf, call, parent.poll) for rate, call in [
            (20, send_request), (5, send_message), (2, lambda number: place_order(f"probe{number}"))]))

    parent.send(asyncio.run(probe()))


def start_deployment(arguments: argparse.Namespace, name: str, directory: Path) -> Deployment:
    layout = "workers" if name.endswith("workers") else "embedded"
    deployment = Deployment(arguments.quorate, [arguments.service], layout, directory, directory / "logs")
    deployment.set_count = 4
    subprocess.run(["cc", "-shared", "-fPIC", "-o", directory / "slow.so", SLOW_DISK_SOURCE, "-ldl"], check=True)
    for host in deployment.members:
        host.environment = {"LD_PRELOAD": f"{directory}/slow.so", "SLOW_DISK": f"{directory}/{host.name}.delay"}
    deployment.start()
    wait_until(lambda: asyncio.run(post("/stock/tea/restock", count=60_000)).has_succeeded, "haproxy serves")
    return deployment


def count_changes(deployment: Deployment) -> tuple[float, float]:
    """Returns the term, and the number of shards that the running hosts have acquired."""
    return (max(x.metric("quorate_term") for x in deployment.members),
            sum(x.metric("quorate_shards_acquired_total") for x in deployment.hosts))


async def watch_health(deployment: Deployment, stop: asyncio.Event) -> list[str]:
    findings: set[str] = set()
    while not stop.is_set():
        findings.update((await asyncio.to_thread(deployment.health)).split(", "))
        await asyncio.sleep(3)
    return sorted(findings - {"good"})


async def measure(deployment: Deployment, name: str, probes: Connection) -> dict[str, Any]:
    run, stop = Run(deployment), asyncio.Event()
    before = await asyncio.to_thread(count_changes, deployment)
    await asyncio.sleep(5)
    run.origin = time.monotonic()
    health = asyncio.ensure_future(watch_health(deployment, stop))
    result = await EVENTS[name](run)
    stop.set()
    probes.send("stop")
    figures = {}
    for kind, responses in zip(("requests", "messages", "orders"), await asyncio.to_thread(probes.recv)):
        during = [x for x in responses if x.done >= run.origin]
        settled = [x for x in during if x.sent >= run.origin + run.settled_after_s]
        figures[kind] = {"normal_ms": 1000 * percentile([x for x in responses if x.done < run.origin], 50),
                         "median_ms": 1000 * percentile(settled, 50), "longest_s": percentile(during, 100),
                         "failures": [x.text for x in during if not x.has_succeeded]}
    after = await asyncio.to_thread(count_changes, deployment)
    return {"result": result, "probes": figures, "elections": int(after[0] - before[0]),
            "shard_moves": None if deployment.workers else int(after[1] - before[1]), "health": await health,
            "other_failures": run.other_failures, "violations": run.violations}


def cells(result: dict[str, Any]) -> list[str]:
    if "probes" not in result:
        return [result["event"], "the run failed"]
    probes = result["probes"].values()
    return [result["event"], result["result"],
            *(f"{x['normal_ms']:.1f}, {x['median_ms']:.1f} ms, {x['longest_s']:.2f} s" for x in probes),
            ", ".join(str(len(x["failures"])) for x in probes), str(result["elections"]),
            "" if result["shard_moves"] is None else str(result["shard_moves"]), ", ".join(result["health"]) or "good"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"events: {', '.join(EVENTS)}")
    parser.add_argument("quorate", help="the path of the command")
    parser.add_argument("service", help="the path of the benchmark's overload_service")
    parser.add_argument("--events", default="*", help="names or patterns, such as 'slow-*,readers'; default: all")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write all figures to this file")
    parser.add_argument("--logs", type=Path, metavar="DIRECTORY", help="keep the logs in DIRECTORY/EVENT")
    parser.add_argument("--child", nargs=2, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.child:
        enter_private_network()
        name, directory = arguments.child
        deployment = start_deployment(arguments, name, Path(directory))
        probes, parent = multiprocessing.Pipe()
        multiprocessing.Process(target=run_probes, args=[parent], daemon=True).start()
        print(json.dumps(asyncio.run(measure(deployment, name, probes))))
        return 0
    names = [x for x in EVENTS if any(fnmatch(x, pattern) for pattern in arguments.events.split(","))]
    if not names:
        parser.error(f"no event matches '{arguments.events}'; --help lists the events")
    print("|", " | ".join(COLUMNS), "|\n|" + "---|" * len(COLUMNS), flush=True)
    results = []
    for name in names:
        results.append(run_isolated(name, arguments.logs))
        print("|", " | ".join(cells(results[-1])), "|", flush=True)
    if arguments.json:
        arguments.json.write_text(json.dumps(results, indent=1) + "\n")
    return report_violations(results)


if __name__ == "__main__":
    sys.exit(main())
