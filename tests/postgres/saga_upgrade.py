"""Converts the sets of a loaded examples/saga from the tables of 0.7.0, with the steps of the changelog.

Usage: saga_upgrade.py QUORATE SAGA RELEASE, where RELEASE is the output of `scripts/build-release 0.7.0`.
"""

import signal
import sys
from pathlib import Path

from fault_cluster import NODES, Cluster, require, run_under_faults, wait_until
from server import Postgres, postgres_server
from sql_set_faults import SqlShop

QUORATE, NEW_SAGA, RELEASE = sys.argv[1:]
OLD_SAGA = f"{RELEASE}/saga"
OLD_LEVEL, NEW_LEVEL = 8, 9


class UpgradedShop(SqlShop):
    """Keeps the release's payment workers."""

    worker = Path(RELEASE, "source/examples/saga/payments.py")


def run(cluster: Cluster, server: Postgres) -> None:
    def has_evicted_orders() -> bool:
        resident = next(x["entities"] for x in cluster.command("entity", "ls")["sets"] if x["name"] == "orders")
        return bool(resident < len(shop.placed) / 2)

    def convert() -> None:
        """The clients and the workers keep retrying meanwhile."""
        wait_until(has_evicted_orders, "orders are evicted")
        cluster.command("entity", "attach", "--all", "--postgres", server.url(), "--dry-run")
        for node in NODES:
            cluster.stop(node, signal.SIGTERM)
        cluster.program, cluster.arguments = NEW_SAGA, ["--postgres", server.url(), f"--feature-level={OLD_LEVEL}"]
        cluster.spawn(*NODES)
        moved = cluster.command("entity", "attach", "--all", "--postgres", server.url())["sets"]
        require({x["set"] for x in moved if x["states"]} == {"orders", "stock"}, f"the command has moved {moved}")

    cluster.arguments = ["--postgres", server.url(), "--evict-after", "1s"]
    cluster.start(*NODES)
    shop = UpgradedShop(cluster, server.sql)
    shop.open()
    run_under_faults([cluster.kill], 0, shop.run_client, lambda: len(shop.placed))
    shop.run_and_audit([convert, cluster.kill])
    cluster.arguments = ["--postgres", server.url()]
    server.sql("DROP TABLE quorate_states, quorate_superseded, quorate_partitions, quorate_exports, quorate_format")
    shop.run_and_audit([cluster.rolling_restart])
    wait_until(lambda: cluster.command("status")["feature_level"] == NEW_LEVEL, "the feature level has risen")


with postgres_server() as postgres, Cluster(QUORATE, OLD_SAGA) as processes:
    run(processes, postgres)
