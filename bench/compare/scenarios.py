"""What is measured, and what each figure includes."""
import os
import time
from typing import NamedTuple

from peers.etcd_protocol import LoadedLikeEtcd
from peers.system import System

MORE, LESS = "more", "less"


class Figure(NamedTuple):
    key: str
    unit: str
    better: str


class Scenario(NamedTuple):
    name: str
    group: str  # Scenarios of one group share a fresh cluster.
    figures: tuple  # The first is the one that is drawn.
    repeats: bool  # Whether a noisy cell can be measured again on the same cluster.
    includes: str


class Cell(NamedTuple):
    """How a scenario is measured now."""

    seconds: float
    warmup: float
    peak: float  # Puts a second that this system has reached in this round.


_PER_SECOND = Figure("ops_per_second", "a second", MORE)
_P50 = Figure("p50_us", "us p50", LESS)
_P99 = Figure("p99_us", "us p99", LESS)
_TOOK = Figure("took_ms", "ms", LESS)
_GAP = Figure("gap_ms", "ms gap", LESS)
_LOAD = (_PER_SECOND, _P50, _P99)
_LATENCY_FIRST = (_P50, _P99, _PER_SECOND)

PEAK_CLIENTS = 256
FILLED_PUTS = 100_000
LISTED_KEYS = 1_000_000

_PUT = "each put is answered when a majority of three has it synced to disk"
_GET = (
    "each read sees all writes that were answered before it (for ZooKeeper, sync with a getData "
    "behind it comes nearest)"
)
_BUSY = "while a busy loop for each processor competes with servers and client"

ALL = (
    Scenario(
        "start",
        "start",
        (Figure("first_write_ms", "ms", LESS),),
        False,
        "from starting the first process, with empty directories, until three voters are there and "
        "a write is answered; for quorate this has the process of `quorate kv put` in it",
    ),
    Scenario("put-1", "load", _LATENCY_FIRST, True, f"1 client; {_PUT}"),
    Scenario("put-64", "load", _LOAD, True, f"64 clients; {_PUT}"),
    Scenario("put-256", "load", _LOAD, True, f"256 clients; {_PUT}"),
    Scenario("get-1", "load", _LATENCY_FIRST, True, f"1 client; {_GET}"),
    Scenario("get-64", "load", _LOAD, True, f"64 clients; {_GET}"),
    Scenario("busy-put-1", "load", _LATENCY_FIRST, True, f"as put-1, {_BUSY}"),
    Scenario("busy-get-1", "load", _LATENCY_FIRST, True, f"as get-1, {_BUSY}"),
    Scenario(
        "open-loop",
        "load",
        (_P99, _P50, _PER_SECOND, Figure("due_per_second", "due a second", MORE)),
        True,
        "puts that are due at half of what the same system reached in this round with 64 or 256 "
        "clients, 256 under way at most; latencies count from when they were due",
    ),
    Scenario(
        "txn-64",
        "protocol",
        _LOAD,
        True,
        "64 clients; each transaction looks whether a key is there and writes it, by etcd's protocol",
    ),
    Scenario(
        "cpu-64",
        "protocol",
        (Figure("put_cpu_us", "us per put", LESS), Figure("get_cpu_us", "us per read", LESS)),
        True,
        "CPU time of all three servers for one operation of 64 clients, by etcd's protocol",
    ),
    Scenario(
        "watch-100",
        "protocol",
        (
            Figure("events_per_second", "events a second", MORE),
            Figure("event_p50_us", "us p50 to an event", LESS),
            _PER_SECOND,
        ),
        True,
        "100 watchers of all keys, each with a stream of its own, hear of the puts of 64 clients, by "
        "etcd's protocol",
    ),
    Scenario(
        "pages-64",
        "pages",
        (
            _P50,
            Figure("put_p99_us", "us p99 of puts", LESS),
            Figure("puts", "puts", MORE),
            Figure("failed_puts", "failed puts", LESS),
            Figure("elections", "elections", LESS),
        ),
        False,
        f"one client reads a page of 10 keys with its count, out of {LISTED_KEYS:,}; then one "
        "writer runs next to 64 such readers, by etcd's protocol",
    ),
    Scenario(
        "failover",
        "failover",
        (Figure("gap_ms", "ms", LESS),),
        True,
        "the leader's process is killed (SIGKILL) under one writer: the longest time between two "
        "of its answered writes, with each system's default timers",
    ),
    Scenario(
        "grow",
        "grow",
        (_TOOK, _GAP),
        False,
        "from one member to three, to five, to three, to one, all servers started meanwhile, under "
        "one writer: how long that took, and the longest time between two of its answered writes; "
        "quorate is told how many are wanted, etcd is told each member",
    ),
    Scenario(
        "new-member",
        "new-member",
        (_TOOK, _GAP),
        False,
        f"a fourth server is started and becomes a voter, after {FILLED_PUTS:,} puts, each of "
        "another key; the same two figures",
    ),
    Scenario(
        "idle-cpu",
        "resources",
        (Figure("cpu_percent", "% of a core", LESS),),
        True,
        "processor time of a server that nobody asks anything, the mean of three",
    ),
    Scenario(
        "rss",
        "resources",
        (Figure("filled_mb", "MB filled", LESS), Figure("idle_mb", "MB idle", LESS)),
        False,
        "resident memory of a server, the mean of three: after the start, and after "
        f"{FILLED_PUTS:,} puts, each of another key",
    ),
)

BY_NAME = {scenario.name: scenario for scenario in ALL}
GROUPS = tuple(dict.fromkeys(scenario.group for scenario in ALL))


def _load(system, name, cell):
    operation, clients = name.split("-")
    return system.load(operation, int(clients), cell.seconds, cell.warmup)


def _beside_busy_loops(system: System, name: str, cell: Cell) -> dict[str, float]:
    stage = system.stage
    loop = ["sh", "-c", "while :; do :; done"]
    loops = [stage.start(loop, stage.directory / "busy.log") for _ in os.sched_getaffinity(0)]
    try:
        return _load(system, name.removeprefix("busy-"), cell)
    finally:
        for each in loops:
            stage.end(each)


def _open_loop(system, _, cell):
    peak = cell.peak
    if not peak:
        peak = system.load("put", PEAK_CLIENTS, cell.seconds, cell.warmup)["ops_per_second"]
    rate = max(1.0, peak / 2)
    figures = system.load("put", PEAK_CLIENTS, cell.seconds, cell.warmup, rate)
    # Who answers fewer than are due piles them up, and its latencies only tell for how long.
    return {**figures, "due_per_second": rate}


def _watch(system, name, cell):
    return system.watch(int(name.split("-")[1]), cell.seconds, cell.warmup)


def _cpu_per_operation(system: LoadedLikeEtcd, name: str, cell: Cell) -> dict[str, float]:
    clients = int(name.split("-")[1])
    return {
        f"{operation}_cpu_us": system.server_cpu_us(operation, clients, cell.seconds)
        for operation in ("put", "get")
    }


def _pages(system: LoadedLikeEtcd, name: str, cell: Cell) -> dict[str, float]:
    system.fill(LISTED_KEYS, batch=100)
    time.sleep(5)  # Lets the snapshots that the fill has triggered finish.
    return system.measure_pages(int(name.split("-")[1]), cell.seconds, cell.warmup)


def _memory(system, *_):
    idle = system.resident_mb()
    system.fill(FILLED_PUTS)
    time.sleep(2)
    return {"idle_mb": idle, "filled_mb": system.resident_mb()}


def _new_member(system, *_):
    system.fill(FILLED_PUTS)
    return system.new_member()


def _idle_cpu(system, _, cell):
    return {"cpu_percent": system.idle_cpu_percent(2.5 * cell.seconds)}


def measure(scenario, system, cell):
    """The figures of one cell; not for `start`, whose figure starting the system gives."""
    special = {
        "busy-put-1": _beside_busy_loops,
        "busy-get-1": _beside_busy_loops,
        "open-loop": _open_loop,
        "cpu-64": _cpu_per_operation,
        "watch-100": _watch,
        "pages-64": _pages,
        "failover": lambda system, *_: system.failover(),
        "grow": lambda system, *_: system.grow(),
        "new-member": _new_member,
        "idle-cpu": _idle_cpu,
        "rss": _memory,
    }
    return special.get(scenario.name, _load)(system, scenario.name, cell)
