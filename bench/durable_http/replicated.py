#!/usr/bin/env python3
"""Compares three synced processes of durable entities with their alternatives, and prints each ratio with its target.
Rates are compared with a PostgreSQL of equal durability: two standbys and `ANY 1`, which gets the best of several
numbers of connections. CPU times are compared with Node, or with the service without a feature. The two sides
alternate in short rounds, of which the first warms up. Needs wrk, PostgreSQL with pgbench, protoc, Node and npm."""

import argparse
import json
import os
import shutil
import socket
import ssl
import subprocess
import time
from collections import deque
from contextlib import ExitStack
from fnmatch import fnmatch
from functools import cached_property, partial
from itertools import cycle
from pathlib import Path
from statistics import median
from typing import Any, Callable, Iterable, NamedTuple

from postgres import Postgres
from processes import (API_PORT, Cluster, Launcher, Process, allow_many_files, connect, cpu_seconds, fetch, open_stream,
                       post, read, write_post, wrk)

HERE = Path(__file__).resolve().parent
POOL_SIZES = {7695: 4, 7696: 16, 7697: 32}  # By the port of a service. PostgreSQL's default limit is 100 connections.
MEMORY_PORT = 7698
READS: dict[str, Any] = {"connections": 8, "path": "/counters/%d/peek", "body": "{}"}
ADD_ONE = b'{"amount":1}'

Side = Callable[[], float]  # Measures one round.


def build_service(prefix: Path, directory: Path) -> Path:
    """Uses the README's line, with protobuf added."""
    found = [*prefix.glob("lib*/pkgconfig/quorate-service.pc"), *prefix.glob("lib/*/pkgconfig/quorate-service.pc")]
    if not found:
        raise SystemExit(f"{prefix} has no quorate-service.pc; name the prefix of `cmake --install`.")
    for name, path in (("PKG_CONFIG_PATH", found[0].parent), ("LD_LIBRARY_PATH", found[0].parents[1])):
        os.environ[name] = os.pathsep.join(filter(None, [str(path.resolve()), os.environ.get(name)]))
    flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "quorate-service", "quorate-protobuf"],
                                    text=True).split()
    subprocess.check_call(["protoc", f"-I{HERE}", f"--cpp_out={directory}", HERE / "document.proto"])
    subprocess.check_call(["g++", "-std=c++23", "-O2", "-Werror=return-type", "-DWITH_PROTOBUF", f"-I{directory}",
                           HERE / "main.cpp", directory / "document.pb.cc", "-o", directory / "durable_http", *flags,
                           "-ljemalloc"])
    return directory / "durable_http"


def make_order(size: int) -> tuple[dict[str, Any], int]:
    """Returns an order of about `size` bytes of compact JSON, in sections of 50 lines, and its total quantity."""
    lines: list[dict[str, Any]] = [
        {"article": f"A-{100_000 + x}", "description": f"The article number {x:05}", "quantity": 1 + x % 9}
        for x in range(size // 77)]
    sections = [{"lines": lines[x:x + 50]} for x in range(0, len(lines), 50)]
    return {"sections": sections}, sum(x["quantity"] for x in lines)


def send_requests(connections: list[socket.socket], paths: Iterable[str], body: bytes, seconds: float) -> int:
    """Keeps a request in flight on each connection, and returns their number. Unlike wrk, it can show a certificate,
    and it leaves neither handshakes nor unfinished requests in a round's CPU time."""
    next_paths, waiting, count = cycle(paths), deque(connections), 0
    end = time.monotonic() + seconds
    for connection in connections:
        write_post(connection, next(next_paths), body)
    while waiting:
        read(connection := waiting.popleft())
        count += 1
        if time.monotonic() < end:
            write_post(connection, next(next_paths), body)
            waiting.append(connection)
    return count


def send_events(writer: socket.socket, followers: list[socket.socket], seconds: float) -> int:
    """Returns the number of received events. Each change waits until all followers have the previous one."""
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        write_post(writer, "/counters/followed/add", ADD_ONE)
        read(writer)
        for follower in followers:
            read(follower, b"data:")
        count += len(followers)
        time.sleep(0.01)  # The streams wait again.
    return count


class Systems(ExitStack):
    """Starts the systems of one row when they are first used. Each public method returns the service's side, followed
    by the variants of the other side."""

    def __init__(self, program: Path, command: Path, packages: Path, seconds: int) -> None:
        super().__init__()
        self.program, self.command, self.packages, self.seconds = program, command, packages, seconds
        self.launcher: Launcher = self.enter_context(Launcher())

    @cached_property
    def _cluster(self) -> Cluster:
        return self.enter_context(Cluster(self.program))

    @cached_property
    def _node(self) -> Process:
        process = self.launcher.start_process("memory", ["node", HERE / "peers/memory.mjs", str(MEMORY_PORT)])
        post(MEMORY_PORT, "/counters/1/add", {"amount": 1})
        return process

    def _rate(self, port: int, load: dict[str, Any]) -> Side:
        return lambda: wrk(port, self.seconds, **load).rate

    def _cpu_us(self, processes: Iterable[Process], run: Callable[[float], int]) -> Side:
        def measure() -> float:
            before = cpu_seconds(processes)
            count = run(self.seconds)
            time.sleep(0.1)  # Work that follows the last reply counts too.
            return (cpu_seconds(processes) - before) * 1e6 / count
        return measure

    def _requests(self, port: int, in_flight: int, path: str, entities: int, body: bytes = ADD_ONE,
                  tls: ssl.SSLContext | None = None) -> Callable[[float], int]:
        connections = [self.enter_context(connect(port, tls)) for _ in range(in_flight)]
        return partial(send_requests, connections, [path % x for x in range(entities)], body)

    def against_pgbench(self) -> list[Side]:
        database = self.enter_context(Postgres(2))
        return [self._rate(self._cluster.port, {}), *(partial(database.pgbench, self.seconds, x) for x in (16, 32, 44))]

    def against_postgres(self, **load: Any) -> list[Side]:
        if not self.packages.exists():
            shutil.copytree(HERE / "peers", self.packages)
            subprocess.check_output(["npm", "install", "--prefix", self.packages, "--ignore-scripts", "--no-audit",
                                     "--no-fund", "--loglevel=error"])
        database, launcher = self.enter_context(Postgres(2)), self.enter_context(Launcher())
        for port, size in POOL_SIZES.items():
            launcher.start_process(f"pool{size}",
                                   ["node", self.packages / "postgres.mjs", database.url, str(port), str(size)])
            post(port, "/counters/1/peek", {})
        return [self._rate(x, load) for x in (self._cluster.port, *POOL_SIZES)]

    def streams(self, count: int) -> list[Side]:
        def side(processes: Iterable[Process], ports: list[int]) -> Side:
            followers = [self.enter_context(open_stream(ports[x % len(ports)], "followed")) for x in range(count)]
            return self._cpu_us(processes, partial(send_events, self.enter_context(connect(ports[0])), followers))

        return [side(self._cluster.processes.values(), [API_PORT + x for x in self._cluster.nodes]),
                side([self._node], [MEMORY_PORT])]

    def json_requests(self, size: int, in_flight: int) -> list[Side]:
        order, quantity = make_order(size)
        body = json.dumps(order, separators=(",", ":")).encode()

        def side(processes: Iterable[Process], port: int) -> Side:
            if (reply := fetch(port, "/counters/1/total", order).strip()) != str(quantity):
                raise RuntimeError(f"the port {port} replies {reply!r} instead of {quantity}")
            return self._cpu_us(processes, self._requests(port, in_flight, "/counters/%d/total", 1_000, body))

        return [side(self._cluster.processes.values(), self._cluster.port), side([self._node], MEMORY_PORT)]

    def large_states(self, size: int) -> list[Side]:
        cluster = self.enter_context(Cluster(self.program, 3, DOCUMENTS="1"))
        entities = 30  # A write costs less if the leader owns the entity, so both sets need many owners.

        def side(name: str) -> Side:
            for number in range(entities):
                post(cluster.port, f"/{name}/{number}/fill", {"bytes": size})
            writes = self._requests(cluster.port, 8, f"/{name}/%d/add", entities)
            return self._cpu_us(cluster.processes.values(), writes)

        return [side("protobufs"), side("structs")]

    def mutual_tls(self) -> list[Side]:
        at = self.launcher.directory
        for each in ("ca --cluster quorate", "client caller", *(f"node n{x} --host 127.0.0.1" for x in (4, 5, 6))):
            subprocess.check_output([self.command, "cert", *each.split()], cwd=at)
        tls = ssl.create_default_context(cafile=at / "ca.pem")
        tls.load_cert_chain(at / "caller.pem", at / "caller.key")
        secured = self.enter_context(Cluster(self.program, slot=1, certificates=str(at)))
        return [self._cpu_us(x.processes.values(), self._requests(x.port, 64, "/counters/%d/add", 1_000, tls=context))
                for x, context in ((secured, tls), (self._cluster, None))]


class Row(NamedTuple):
    title: str
    sides: Callable[[Systems], list[Side]]
    target: float | None = None


RATES = {
    "pgbench": Row("writes, 64 in flight, against pgbench", Systems.against_pgbench, 1.4),
    "writes": Row("writes, 64 in flight", Systems.against_postgres),
    "one-key": Row("writes to one key, 64 in flight", lambda x: x.against_postgres(entities=1)),
    "lone-write": Row("writes, 1 in flight", lambda x: x.against_postgres(connections=1), 1.0),
    "reads": Row("reads, 8 in flight", lambda x: x.against_postgres(**READS), 1.2),
    "stale-reads": Row("stale reads, 8 in flight", lambda x: x.against_postgres(**READS, prefer="allow-stale")),
}
CPU_TIMES = {
    "cpu-stream": Row("a stream's event, 1,000 followers, against Node", lambda x: x.streams(1_000), 1.2),
    "cpu-json-19kb": Row("a JSON request of 19 KB, against Node", lambda x: x.json_requests(19_000, 32), 1.0),
    "cpu-json-970kb": Row("a JSON request of 970 KB, against Node", lambda x: x.json_requests(970_000, 8), 1.0),
    "cpu-protobuf": Row("a change of a protobuf state of 500 KB, against a struct", lambda x: x.large_states(500_000),
                        1.4),
    "cpu-tls": Row("a write with mutual TLS, against none", Systems.mutual_tls, 1.25),
}


def compare(row: Row, sides: list[Side], rounds: int, is_rate: bool) -> str:
    own, *others = zip(*[[measure() for measure in sides] for _ in range(rounds + 1)][1:])
    best = (max if is_rate else min)(others, key=median)
    ratios = [x / y for x, y in zip(own, best)]
    ratio = round(median(ratios), 2)
    line = (f"{row.title}: {median(own):.1f} against {median(best):.1f} {'per second' if is_rate else 'us of CPU'}; "
            f"ratio {ratio:.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
    if row.target is None:
        return line
    is_met = ratio >= row.target if is_rate else ratio <= row.target
    return f"{line}; target at {'least' if is_rate else 'most'} {row.target}: {'met' if is_met else 'MISSED'}"


def main() -> None:
    rows = RATES | CPU_TIMES
    parser = argparse.ArgumentParser(description=__doc__)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--prefix", type=Path, help="an installation of quorate, against which the service is built")
    source.add_argument("--build", type=Path, help="a build directory, whose service is used as it is")
    parser.add_argument("--only", default="*", help=f"patterns with commas: {', '.join(rows)}")
    parser.add_argument("--seconds", type=int, help="the duration of a measurement; default: 2 for rates, else 1")
    parser.add_argument("--rounds", type=int, help="default: 3 for rates, else 7")
    arguments = parser.parse_args()
    selected = [name for name in rows if any(fnmatch(name, x) for x in arguments.only.split(","))]
    if not selected:
        parser.error(f"--only matches none of {', '.join(rows)}")
    allow_many_files()
    with Launcher() as scratch:
        if arguments.prefix:
            program, command = build_service(arguments.prefix, scratch.directory), arguments.prefix / "bin/quorate"
        else:
            program, command = arguments.build / "bench/durable_http", arguments.build / "apps/quorate/quorate"
        for name in selected:
            is_rate = name in RATES
            seconds, rounds = arguments.seconds or (2 if is_rate else 1), arguments.rounds or (3 if is_rate else 7)
            with Systems(program, command.resolve(), scratch.directory / "peers", seconds) as systems:
                print(compare(rows[name], rows[name].sides(systems), rounds, is_rate), flush=True)


if __name__ == "__main__":
    main()
