#!/usr/bin/env python3
"""Compares three synced processes of durable entities with a PostgreSQL of equal durability: two standbys and `ANY 1`,
behind an HTTP service in Node. The systems alternate in short rounds, of which the first warms up. PostgreSQL gets the
best of several numbers of connections for each load. Needs wrk, PostgreSQL with pgbench, and npm."""

import argparse
import shutil
import subprocess
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any, Callable

from postgres import Postgres
from processes import API_PORT, Cluster, Launcher, post, wrk

POOL_SIZES = {7695: 4, 7696: 16, 7697: 32}  # By the port of a service. PostgreSQL's default limit is 100 connections.
READS: dict[str, Any] = {"connections": 8, "path": "/counters/%d/peek", "body": "{}"}
LOADS: dict[str, dict[str, Any]] = {
    "writes, 64 in flight": {},
    "writes to one key, 64 in flight": {"entities": 1},
    "writes, 1 in flight": {"connections": 1},
    "reads, 8 in flight": READS,
    "stale reads, 8 in flight": READS | {"prefer": "allow-stale"},
}


def start_services(launcher: Launcher, database: Postgres) -> None:
    packages = launcher.directory
    shutil.copytree(Path(__file__).with_name("peers"), packages, dirs_exist_ok=True)
    subprocess.check_output(["npm", "install", "--prefix", packages, "--ignore-scripts", "--no-audit", "--no-fund",
                             "--loglevel=error"])
    for port, size in POOL_SIZES.items():
        launcher.start_process(f"pool{size}", ["node", packages / "postgres.mjs", database.url, str(port), str(size)])
        post(port, "/counters/1/peek", {})


def compare(name: str, own: Callable[[], float], others: list[Callable[[], float]], rounds: int) -> None:
    figures = [[measure() for measure in (own, *others)] for _ in range(rounds + 1)][1:]
    own_rates, *other_rates = zip(*figures)
    best = max(other_rates, key=median)
    ratios = [x / y for x, y in zip(own_rates, best)]
    print(f"{name}: {median(own_rates):.0f} against {median(best):.0f} per second; "
          f"ratio {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the service that main.cpp builds")
    parser.add_argument("--seconds", type=int, default=2, help="the duration of a measurement; default: %(default)s")
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    arguments = parser.parse_args()

    def rate(port: int, load: dict[str, Any]) -> float:
        return wrk(port, arguments.seconds, **load).rate

    with Cluster(arguments.program) as cluster, Postgres(2) as database, Launcher() as launcher:
        start_services(launcher, database)
        own = partial(rate, API_PORT + cluster.follower)
        for name, load in LOADS.items():
            compare(name, partial(own, load), [partial(rate, x, load) for x in POOL_SIZES], arguments.rounds)
        compare("writes, 64 in flight, against pgbench", partial(own, {}),
                [partial(database.pgbench, arguments.seconds, x) for x in (16, 32, 44)], arguments.rounds)


if __name__ == "__main__":
    main()
