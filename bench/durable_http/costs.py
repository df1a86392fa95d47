#!/usr/bin/env python3
"""Measures what an operation costs on three synced processes. A workload's name ends with its operations in flight.
Similar workloads and all builds alternate in short rounds, because a machine's speed drifts. The first build provides
the load programs. Needs wrk."""

import argparse
import time
from contextlib import ExitStack
from fnmatch import fnmatch
from itertools import groupby, product
from pathlib import Path
from statistics import median
from typing import Callable, NamedTuple

from processes import API_PORT, LOG_BYTES, Cluster, Run, metric, metrics, post, wait_until, wrk

COUNTS = {"entries": "applied_index", "key writes": "kv_(?:puts|deletes)_total", "log bytes": LOG_BYTES,
          "syncs": "storage_syncs_total", "reads": "reads_total", "messages": "messages_sent_total"}
TITLES = ["per second", "p50 us", "CPU us", "busiest us", *COUNTS]


class Workload(NamedTuple):
    run: Callable[[Cluster, int], Run]
    program: str = "bench/durable_http"
    sets: int = 1
    call_history: str = ""

    @property
    def environment(self) -> dict[str, str]:
        history = {"QUORATE_CALL_HISTORY": self.call_history} if self.call_history else {}
        return {"IDLE_SETS": str(self.sets - 1)} | history


def relay_messages(cluster: Cluster, seconds: int, in_flight: int) -> Run:
    def changes() -> float:
        return sum(metric(node, "durable_changes_total") for node in cluster.nodes)

    before, end = changes(), time.time() + seconds
    post(API_PORT + cluster.leader, "/counters/1/relay", {"until_ms": int(end * 1000), "copies": in_flight})
    time.sleep(end - time.time())
    return Run(changes() - before, seconds)


def read_field(cluster: Cluster, seconds: int, state_bytes: int) -> Run:
    port, entities = API_PORT + cluster.follower, 60
    for number in range(entities):
        post(port, f"/counters/{number + 1}/fill", {"bytes": state_bytes})
    return wrk(port, seconds, 8, path="/counters/%d/peek", entities=entities, body="{}")


def workloads(tools: Path) -> dict[str, Workload]:
    return {
        "put-1": Workload(lambda x, seconds: x.kv_load(tools, seconds, 1)),
        "put-64": Workload(lambda x, seconds: x.kv_load(tools, seconds, 64)),
        "put-beside-20-sets-64": Workload(lambda x, seconds: x.kv_load(tools, seconds, 64), sets=20),
        "get-64": Workload(lambda x, seconds: x.kv_load(tools, seconds, 64, "--read-share=100", "--keys=100")),
        "request-1": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds, 1)),
        "request-8": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds, 8)),
        "request-64": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds)),
        "request-at-leader-64": Workload(lambda x, seconds: wrk(API_PORT + x.leader, seconds)),
        "request-with-key-64": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds, has_keys=True)),
        "request-history-64": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds), call_history="32MiB"),
        "request-19-sets-64": Workload(lambda x, seconds: wrk(API_PORT + x.follower, seconds, path="/SET/%d/add"),
                                       sets=20),
        "read-1kb-8": Workload(lambda x, seconds: read_field(x, seconds, 1_000)),
        "read-100kb-8": Workload(lambda x, seconds: read_field(x, seconds, 100_000)),
        "message-1": Workload(lambda x, seconds: relay_messages(x, seconds, 1)),
        "message-64": Workload(lambda x, seconds: relay_messages(x, seconds, 64)),
        "saga-1": Workload(lambda x, seconds: x.saga_load(tools, seconds, 1), "examples/saga", 2),
        "saga-64": Workload(lambda x, seconds: x.saga_load(tools, seconds, 64), "examples/saga", 2),
    }


def measure(workload: Workload, cluster: Cluster, seconds: int) -> list[float]:
    """Returns the figures of TITLES. The CPU time is that of the three processes, and the counts are the leader's."""
    earlier = metrics(cluster.leader)
    before = cluster.thread_seconds()
    run = workload.run(cluster, seconds)
    threads_us = [(now - before.get(x, 0)) * 1e6 / run.operations for x, now in cluster.thread_seconds().items()]
    later = metrics(cluster.leader)
    return [run.rate, run.p50_us, sum(threads_us), max(threads_us),
            *((later(name) - earlier(name)) / run.operations for name in COUNTS.values())]


def alternate(group: dict[str, Workload], builds: list[Path], seconds: int, rounds: int) -> None:
    """The first round warms up."""
    with ExitStack() as cleanup:
        clusters = {(name, build): cleanup.enter_context(
                        Cluster(build / workload.program, workload.sets, slot, **workload.environment))
                    for slot, ((name, workload), build) in enumerate(product(group.items(), builds))}
        figures = [[measure(group[name], cluster, seconds) for (name, _), cluster in clusters.items()]
                   for _ in range(rounds + 1)][1:]
    for (name, build), its_rounds in zip(clusters, zip(*figures)):
        medians = [median(column) for column in zip(*its_rounds)]
        print(f"{name:22}", *(f"{x:10.{0 if x >= 100 else 2}f}" for x in medians), build, flush=True)


def measure_restart(build: Path, tools: Path) -> str:
    with Cluster(build / "bench/durable_http") as cluster:
        node = cluster.follower
        while metric(node, LOG_BYTES) < 150e6:
            cluster.kv_load(tools, 1, 16, "--value-bytes=2000", "--keys=1000000")
        log_bytes, applied = metric(node, LOG_BYTES), metric(node, "applied_index")
        if metric(node, "snapshot_index"):
            raise RuntimeError("a snapshot has replaced a part of the log")
        cluster.processes[node].kill()
        start = time.monotonic()
        cluster.start(node)
        wait_until(lambda: metric(node, "applied_index") >= applied, "the log is applied")
        read_bytes = int(Path(f"/proc/{cluster.processes[node].pid}/io").read_text().split()[1])
        return (f"a restart with {log_bytes / 1e6:.0f} MB of log takes {time.monotonic() - start:.1f} s, "
                f"and reads {read_bytes / log_bytes:.1f} times the log")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", type=Path, nargs="+", help="build directories, such as build/release")
    parser.add_argument("--only", default="*", help=f"patterns with commas: {', '.join(workloads(Path()))}, restart")
    parser.add_argument("--seconds", type=int, default=1, help="the duration of a measurement; default: %(default)s")
    parser.add_argument("--rounds", type=int, default=9, help="figures are their medians; default: %(default)s")
    arguments = parser.parse_args()

    def is_selected(name: str) -> bool:
        return any(fnmatch(name, pattern) for pattern in arguments.only.split(","))

    builds = arguments.builds
    selected = [x for x in workloads(builds[0]).items() if is_selected(x[0])]
    print(" " * 22, *(f"{title:>10}" for title in TITLES))
    for _, group in groupby(selected, lambda x: (x[0].split("-")[0], x[0].split("-")[-1])):
        alternate(dict(group), builds, arguments.seconds, arguments.rounds)
    if is_selected("restart"):
        for build in builds:
            print(f"{build}: {measure_restart(build, builds[0])}")


if __name__ == "__main__":
    main()
