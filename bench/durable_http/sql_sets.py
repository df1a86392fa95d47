#!/usr/bin/env python3
"""Compares a set in SQL with a set in the store: the CPU time of a request in three synced processes and PostgreSQL
together, and the rate. The two sides alternate in rounds, of which the first warms up. Needs wrk and PostgreSQL."""

import argparse
import os
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from typing import Any, Iterator, NamedTuple

from postgres import LOGIN, Postgres
from processes import Cluster, cpu_seconds, wait_until, wrk

LOADS: dict[str, dict[str, Any]] = {
    "writes": {},
    "writes during a dump": {},
    "writes with idempotency keys": {"has_keys": True},
    "writes, 512 in flight": {"connections": 512},
    "lone writes": {"connections": 1},
}

# A write costs more once the journal is pruned, which then starts after about 16,000 writes.
LIMIT: dict[str, Any] = {"QUORATE_MEMORY_LIMIT": "128MiB"}
WARM_UP_REQUESTS = 20_000


class Round(NamedTuple):
    hosts_us: float
    database_us: float
    rate: float

    @property
    def cpu_us(self) -> float:
        return self.hosts_us + self.database_us


def database_seconds(database: Postgres) -> float:
    """Includes the server's processes that have ended."""
    server = Path(database.directory, "pg0/postmaster.pid").read_text().split()[0]
    ticks = 0
    for pid in [server, *Path(f"/proc/{server}/task/{server}/children").read_text().split()]:
        try:
            ticks += sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return ticks / os.sysconf("SC_CLK_TCK")


@contextmanager
def open_snapshot(database: Postgres) -> Iterator[None]:
    """Keeps a snapshot, as a dump does, so that no old version of a row can be removed."""
    with subprocess.Popen([database.programs / "psql", "-Xq", *LOGIN, "postgres"], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, text=True) as session:
        assert session.stdin is not None
        print("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1;", file=session.stdin, flush=True)
        wait_until(lambda: "idle in" in database.sql("SELECT state FROM pg_stat_activity"), "the snapshot is open")
        yield


def measure(cluster: Cluster, database: Postgres | None, seconds: int, load: dict[str, Any]) -> Round:
    def used() -> tuple[float, float]:
        return cpu_seconds(cluster.processes.values()), database_seconds(database) if database else 0

    before = used()
    run = wrk(cluster.port, seconds, **load)
    hosts_us, database_us = ((end - start) * 1e6 / run.operations for start, end in zip(before, used()))
    return Round(hosts_us, database_us, run.rate)


def compare(program: Path, name: str, rounds: int, seconds: int) -> None:
    with ExitStack() as systems:
        database = systems.enter_context(Postgres(0))
        in_store = systems.enter_context(Cluster(program, **LIMIT))
        in_sql = systems.enter_context(Cluster(program, slot=1, POSTGRES_URL=database.url,
                                               **LIMIT))
        sent = 0.0
        while sent < WARM_UP_REQUESTS:
            sent += wrk(in_sql.port, seconds).operations
        if "dump" in name:
            systems.enter_context(open_snapshot(database))
        pairs = [(measure(in_store, None, seconds, LOADS[name]), measure(in_sql, database, seconds, LOADS[name]))
                 for _ in range(rounds + 1)][1:]
    store, sql = (Round._make(median(column) for column in zip(*side)) for side in zip(*pairs))
    ratios = [x.cpu_us / base.cpu_us for base, x in pairs]
    print(f"| {name} | {store.cpu_us:.0f} | {sql.hosts_us:.0f} + {sql.database_us:.0f} | {median(ratios):.2f} "
          f"({', '.join(f'{x:.2f}' for x in ratios)}) | {store.rate:,.0f} | {sql.rate:,.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="bench/durable_http of an optimized build with PostgreSQL")
    parser.add_argument("loads", nargs="*", default=list(LOADS), help=f"of: {'; '.join(LOADS)}")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=3, help="of each side in a round")
    arguments = parser.parse_args()
    print("| Load | µs in the store | µs in SQL: hosts + database | Ratio (rounds) | Rate in the store | Rate in SQL |")
    print("|---|---:|---:|---:|---:|---:|")
    for name in arguments.loads:
        compare(arguments.program, name, arguments.rounds, arguments.seconds)


if __name__ == "__main__":
    main()
