#!/usr/bin/env python3
"""Measures what the saga's callers notice of crashes and deployments (docs/internals/benchmarks.md)."""

import argparse
import json
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

from deployment import Deployment, enter_private_network, report_violations, run_isolated
from events import events_of
from measurement import measure

LAYOUTS = ("embedded", "workers")
RUNS = {f"{layout}/{event.name}": event for layout in LAYOUTS for event in events_of(layout)}
COLUMNS = ("Event", "Requests", "Failed: keyed, unkeyed", "Longest pause", "Target", "Pauses",
           "At the victim: failed, pause", "Median, p99", "Shard moves", "Not ready", "`status --check-all`")


def parse_arguments() -> argparse.Namespace:
    names = ", ".join(sorted({x.name for x in RUNS.values()}))
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"events: {names}")
    parser.add_argument("quorate", help="the path of the command")
    parser.add_argument("saga", help="the path of the example")
    parser.add_argument("--layout", choices=LAYOUTS, help="default: both")
    parser.add_argument("--events", default="*", help="names or patterns, such as 'kill-*,scale'; default: all")
    parser.add_argument("--seconds", type=float, default=12, help="the duration of a fault; default: %(default)s")
    parser.add_argument("--rate", type=float, default=60, help="requests per second; default: %(default)s")
    parser.add_argument("--streams", type=int, default=1000, help="streams that stay open; default: %(default)s")
    parser.add_argument("--jobs", type=int, default=2, help="events that run side by side; default: %(default)s")
    parser.add_argument("--saga-options", default="", help="further options, as in --saga-options='--log-level debug'")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write all figures to this file")
    parser.add_argument("--logs", type=Path, metavar="DIRECTORY", help="keep the logs in DIRECTORY/LAYOUT/EVENT")
    parser.add_argument("--child", nargs=2, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if min(arguments.seconds, arguments.rate, arguments.jobs) <= 0:
        parser.error("--seconds, --rate and --jobs must be positive")
    for program in (arguments.quorate, arguments.saga, "haproxy"):
        if not shutil.which(program):
            parser.error(f"{program} isn't executable; build or install it")
    selected = set()
    for pattern in arguments.events.split(","):
        matches = {x for x in RUNS if fnmatch(x, f"{arguments.layout or '*'}/{pattern}")}
        if not matches:
            parser.error(f"no event of the selected layouts matches '{pattern}'; --help lists the events")
        selected |= matches
    arguments.runs = [x for x in RUNS if x in selected]
    return arguments


def child_main(arguments: argparse.Namespace, name: str, directory: str) -> None:
    enter_private_network()
    logs = Path(directory, "logs")
    saga = [arguments.saga, *arguments.saga_options.split()]
    deployment = Deployment(arguments.quorate, saga, name.split("/")[0], Path(directory), logs)
    print(json.dumps(measure(deployment, RUNS[name], arguments.seconds, arguments.rate, arguments.streams)))


def cells(result: dict[str, Any]) -> list[str]:
    if "others" not in result:
        return [result["event"], "the run failed"]
    others, victim, target = result["others"], result["at_victim"], result["target_s"]
    states = {name: sorted({x for _, x in changes} - {"ready"}) for name, changes in result["readiness"].items()}
    findings = {finding for _, x in result["health"] for finding in x.split(", ")} - {"good"}
    victim_failed = victim["failed_keyed"] + victim["failed_unkeyed"]
    return [
        result["event"] + (f" ({', '.join(result['victims'])})" if result["victims"] else ""),
        str(others["requests"] + victim["requests"]),
        f"{others['failed_keyed']}, {others['failed_unkeyed']}",
        f"{others['longest_pause_s']:.2f} s",
        f"{target} s{', **missed**' if others['longest_pause_s'] > target else ''}" if target else "",
        str(len(others["pauses_s"])),
        f"{victim_failed} of {victim['requests']}, {victim['longest_pause_s']:.1f} s" if victim["requests"] else "",
        f"{others['median_ms']}, {others['p99_ms']:.0f} ms",
        "" if result["shard_moves"] is None else str(result["shard_moves"]),
        ", ".join(f"{name} {'/'.join(x)}" for name, x in states.items() if x),
        ", ".join(sorted(findings)) or "good",
    ]


def main() -> int:
    arguments = parse_arguments()
    if arguments.child:
        child_main(arguments, *arguments.child)
        return 0
    print("|", " | ".join(COLUMNS), "|\n|" + "---|" * len(COLUMNS), flush=True)
    results = []
    for alone in (False, True):
        with ThreadPoolExecutor(1 if alone else arguments.jobs) as pool:
            names = [x for x in arguments.runs if RUNS[x].runs_alone == alone]
            for result in pool.map(lambda name: run_isolated(name, arguments.logs), names):
                print("|", " | ".join(cells(result)), "|", flush=True)
                results.append(result)
                if arguments.json:
                    arguments.json.write_text(json.dumps(results, indent=1) + "\n")
    return report_violations(results)


if __name__ == "__main__":
    sys.exit(main())
