"""Upgrades examples/saga with PostgreSQL from 0.6.0, and lets it evict the expiries of its orders.

Usage: reminders_upgrade.py QUORATE SAGA RELEASE, where RELEASE is the output of `scripts/build-release 0.6.0`.
"""

import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from fault_cluster import NODE_PORT, NODES, Cluster, request, require, wait_until
from server import Postgres, postgres_server

QUORATE, NEW_SAGA, RELEASE = sys.argv[1:]
OLD_QUORATE, OLD_SAGA = f"{RELEASE}/quorate", f"{RELEASE}/saga"
ORDERS = [f"order-{number}" for number in range(200)]


def output_of(program: str, *arguments: str) -> str:
    return subprocess.run([program, *arguments, "--address", f"127.0.0.1:{NODE_PORT + 1}"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False).stdout


def await_eviction(cluster: Cluster, reminder_lists: int) -> None:
    def is_evicted() -> bool:
        orders = cluster.command("entity", "ls")["sets"][0]
        return bool(orders["has_database"] and (orders["entities"], orders["with_reminders"]) == (0, reminder_lists))
    wait_until(is_evicted, f"the store has no orders, and {reminder_lists} expiries")


def run(cluster: Cluster, server: Postgres) -> None:
    database = ("--postgres", server.url())
    cluster.arguments = [*database, "--evict-after", "1s"]
    cluster.start(*NODES)
    for order in ORDERS:  # A cancelled order expires after 30 days.
        request("orders", order, "cancel", {})
    await_eviction(cluster, len(ORDERS))

    cluster.program = NEW_SAGA
    cluster.restart(1)
    require("level 8" in output_of(QUORATE, "entity", "evict-reminders", "--all", *database), "0.6.0 is ignored")
    cluster.restart(2)
    cluster.restart(3)
    wait_until(lambda: cluster.command("status")["feature_level"] == 8, "the feature level is 8")
    request("orders", "after-the-upgrade", "cancel", {})
    await_eviction(cluster, len(ORDERS) + 1)

    server.sql("DROP INDEX IF EXISTS quorate_reminders_by_time")
    done = cluster.command("entity", "evict-reminders", "--all", *database)
    require(done["sets"][0]["states"] == len(ORDERS) + 1, f"not all orders are rewritten: {done}")
    await_eviction(cluster, 0)
    require("_expiry" in output_of(QUORATE, "entity", "show", "orders", ORDERS[0], *database), "an expiry is lost")
    cluster.command("entity", "reconcile", "--all", *database)
    require("detached" not in output_of(OLD_QUORATE, "entity", "detach", "orders", *database), "0.6.0 has detached")

    cluster.stop(3, signal.SIGTERM)
    worker = subprocess.run(
        [OLD_SAGA, "--name", "old", "--listen", f"127.0.0.1:{NODE_PORT + 4}", "--http", "off", "--api", "off",
         "--seeds", f"127.0.0.1:{NODE_PORT + 1}", "--data-dir", cluster.directory / "old", *database],
        stderr=subprocess.PIPE, text=True, timeout=120, check=False)
    require(worker.returncode != 0 and "database.phase" in worker.stderr, f"0.6.0 isn't refused: {worker.stderr}")

    cluster.command("entity", "detach", "--all", *database)
    orders = cluster.command("entity", "ls")["sets"][0]
    require(orders["entities"] == orders["with_reminders"] == len(ORDERS) + 1, f"the detachment lacks keys: {orders}")


with postgres_server() as postgres, tempfile.TemporaryDirectory() as directory:
    with Cluster(QUORATE, OLD_SAGA, Path(directory)) as processes:
        run(processes, postgres)
