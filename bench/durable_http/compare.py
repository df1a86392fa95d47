#!/usr/bin/env python3
"""Compares three synced processes of durable entities with a Restate server and one PostgreSQL. The systems alternate,
and each figure is the median of the rounds. Needs wrk, PostgreSQL with pgbench, npm, and network namespaces."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from postgres import Postgres
from processes import API_PORT, Cluster, Launcher, post, wrk

HERE = Path(__file__).resolve().parent
RESTATE_PORT, RESTATE_ADMIN_PORT = 8080, 9070
PEER_CLIENTS = (16, 64)


def measure_quorate(build: Path, seconds: int) -> dict[str, float]:
    with Cluster(build / "bench/durable_http") as cluster:
        port = API_PORT + cluster.follower
        wrk(port, 1)
        rates = {"requests at the leader, 64": wrk(API_PORT + cluster.leader, seconds).rate,
                 "requests, 64": wrk(port, seconds).rate,
                 "requests with keys, 64": wrk(port, seconds, has_keys=True).rate}
    with Cluster(build / "examples/saga", 2) as cluster:
        cluster.saga_load(build, 1, 64)
        return rates | {"sagas, 64": cluster.saga_load(build, seconds, 64).rate}


def measure_restate(packages: Path, seconds: int) -> dict[str, float]:
    """Restate gets a partition per processor, because its default is meant for larger machines."""
    server = next(packages.glob("node_modules/@restatedev/restate-server-linux-*/bin/restate-server"))
    settings = {"RESTATE_LOG_FILTER": "error", "RESTATE_DEFAULT_NUM_PARTITIONS": str(os.cpu_count())}
    with Launcher() as launcher:
        launcher.start_process("service", ["node", packages / "restate.mjs"],
                               env=os.environ | {"RESTATE_LOGGING": "ERROR"})
        launcher.start_process("restate", [server], cwd=launcher.directory, env=os.environ | settings)
        post(RESTATE_ADMIN_PORT, "/deployments", {"uri": "http://127.0.0.1:9080"})
        post(RESTATE_PORT, "/counters/1/add", {"amount": 1})
        wrk(RESTATE_PORT, seconds)
        rates = {f"Restate's requests, {x}": wrk(RESTATE_PORT, seconds, x).rate for x in PEER_CLIENTS}
        for clients in PEER_CLIENTS:
            rates[f"Restate's sagas, {clients}"] = wrk(RESTATE_PORT, seconds, clients, entities=0,
                                                       path=f"/orders/{clients}-%d/place",
                                                       body='{"article":"%d","cents":100}').rate
    return rates


def measure_postgres(seconds: int) -> dict[str, float]:
    with Postgres(standbys=0) as server:
        return {f"PostgreSQL's updates, {x}": server.pgbench(seconds, x) for x in PEER_CLIENTS}


def run_isolated() -> int:
    """Restate listens on all addresses and reports to its vendor, so everything runs in a network namespace."""
    isolated = HERE.parents[1] / "tests/isolated"
    if subprocess.call([isolated, "--available"]) != 0:
        sys.exit("No network namespace can be created.")
    with tempfile.TemporaryDirectory() as packages:
        shutil.copytree(HERE / "peers", packages, dirs_exist_ok=True)
        subprocess.check_output(["npm", "install", "--prefix", packages, "--ignore-scripts", "--no-audit", "--no-fund",
                                 "--loglevel=error", "@restatedev/restate-server@1.8.1"])
        return subprocess.call([isolated, sys.executable, *sys.argv, "--packages", packages])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory, such as build/release")
    parser.add_argument("--seconds", type=int, default=4, help="the duration of a measurement; default: %(default)s")
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    parser.add_argument("--packages", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.packages:
        sys.exit(run_isolated())
    seconds = arguments.seconds
    rounds = [measure_postgres(seconds) | measure_quorate(arguments.build, seconds)
              | measure_restate(arguments.packages, seconds) for _ in range(arguments.rounds)]
    rates = {name: median(x[name] for x in rounds) for name in rounds[0]}
    for name, rate in rates.items():
        print(f"{name} in flight: {rate:.0f} per second ({', '.join(f'{x[name]:.0f}' for x in rounds)})")
    for own, other in (("requests", "PostgreSQL's updates"), ("requests", "Restate's requests"),
                       ("requests with keys", "requests"), ("sagas", "Restate's sagas")):
        best = max(rate for name, rate in rates.items() if name.startswith(f"{other},"))
        print(f"{own} against {other}: {rates[f'{own}, 64'] / best:.2f}")


if __name__ == "__main__":
    main()
