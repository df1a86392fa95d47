"""Upgrades a loaded examples/saga with PostgreSQL from 0.5.0, rolls it back at feature level 6, and upgrades it again.

Usage: saga_upgrade.py QUORATE SAGA RELEASE, where RELEASE is the output directory of `scripts/build-release 0.5.0`.
"""

import sys
import tempfile
from pathlib import Path
from typing import Any

from fault_cluster import NODES, Cluster, require, run_under_faults, wait_until
from saga_faults import Shop
from server import Postgres, postgres_server

QUORATE, NEW_SAGA, RELEASE = sys.argv[1:]
OLD_SAGA = f"{RELEASE}/saga"
FINISHED_ORDERS = ("SELECT count(*) FROM quorate_entities WHERE entity_set = 'orders' "
                   "AND state->>'status' NOT IN ('reserving', 'paying')")


class UpgradedShop(Shop):
    """Keeps the payment workers of 0.5.0, whose idempotency key is the order's key."""

    worker = Path(RELEASE, "source/examples/saga/payments.py")
    # A new host repeats the idempotent refund of an order that an old host has abandoned.
    unconfirmed_counts = [*Shop.unconfirmed_counts, (0, 2), (1, 2)]

    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        super().__init__(cluster, pause=0.1)
        self.server = server

    def payment_id(self, key: str, order: Any) -> str:
        return key

    def select(self, program: str, *options: str) -> None:
        self.cluster.program = program
        self.cluster.arguments = ["--postgres", self.server.url(), "--evict-after", "1s", *options]

    def deploy(self, program: str, *options: str, level: int) -> None:
        """Replaces one process at a time, with load before and after each, and then audits all orders."""
        self.select(program, *options)
        nodes = iter(NODES)

        def restart_next() -> None:
            self.cluster.restart(next(nodes))

        run_under_faults([restart_next] * len(NODES), 0, self.run_client, lambda: len(self.placed) + len(self.restocks))
        wait_until(lambda: self.cluster.command("status")["feature_level"] == level, f"the feature level is {level}")
        self.await_finished_orders()
        wait_until(lambda: self.server.sql(FINISHED_ORDERS) == str(len(self.placed)), "PostgreSQL has all orders")
        print(f"{program} at level {level}: {self.audit()}", flush=True)


def run(shop: UpgradedShop) -> None:
    shop.select(OLD_SAGA)
    shop.cluster.start(*NODES)
    shop.open()
    shop.deploy(NEW_SAGA, "--feature-level=6", level=6)

    shop.restock_share = 1  # No new orders, because 0.5.0 can't handle the reply to the new saga's named question.
    shop.deploy(OLD_SAGA, level=6)

    shop.restock_share = Shop.restock_share
    shop.deploy(NEW_SAGA, level=8)
    require(shop.server.sql("SELECT count(*) FROM quorate_superseded") != "0", "no evicted entity was changed")
    for entity_set in ("orders", "stock"):  # The command fails if the database and the store disagree.
        shop.cluster.command("entity", "reconcile", entity_set, "--postgres", shop.server.url())


with postgres_server() as postgres, tempfile.TemporaryDirectory() as directory:
    with Cluster(QUORATE, OLD_SAGA, Path(directory)) as processes:
        run(UpgradedShop(processes, postgres))
