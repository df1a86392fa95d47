"""Upgrades a loaded examples/saga with PostgreSQL, rolls it back at the release's feature level, and upgrades it again.

Usage: saga_upgrade.py QUORATE SAGA RELEASE, where RELEASE is the output of `scripts/build-release` for 0.5.0 or 0.6.0.
"""

import sys
import tempfile
from pathlib import Path
from typing import Any

from fault_cluster import NODES, Cluster, deploy_under_load, require, wait_until
from saga_faults import Shop
from server import Postgres, postgres_server

QUORATE, NEW_SAGA, RELEASE = sys.argv[1:]
OLD_SAGA = f"{RELEASE}/saga"
FINISHED_ORDERS = ("SELECT count(*) FROM quorate_entities WHERE entity_set = 'orders' "
                   "AND state->>'status' NOT IN ('reserving', 'paying')")


class UpgradedShop(Shop):
    """Keeps the release's payment workers."""

    worker = Path(RELEASE, "source/examples/saga/payments.py")
    old_level = 7
    restock_share_in_rollback = Shop.restock_share

    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        super().__init__(cluster, pause=0.1)
        self.server = server

    def select(self, program: str, *options: str) -> None:
        self.cluster.program = program
        self.cluster.arguments = ["--postgres", self.server.url(), "--evict-after", "1s", *options]

    def deploy(self, program: str, *options: str, level: int) -> None:
        """Replaces all processes, and then audits all orders."""
        self.select(program, *options)
        deploy_under_load(self.cluster, level, self.run_client, lambda: len(self.placed) + len(self.restocks))
        self.await_finished_orders()
        wait_until(lambda: self.server.sql(FINISHED_ORDERS) == str(len(self.placed)), "PostgreSQL has all orders")
        print(f"{program} at level {level}: {self.audit()}", flush=True)


class ShopOfRelease5(UpgradedShop):
    old_level = 6
    restock_share_in_rollback = 1  # No new orders, because 0.5.0 can't handle the reply to a named question.
    # A new host repeats the idempotent refund of an order that an old host has abandoned.
    unconfirmed_counts = [*Shop.unconfirmed_counts, (0, 2), (1, 2)]

    def payment_id(self, key: str, order: Any) -> str:
        return key


SHOPS = {"0.5.0": ShopOfRelease5, "0.6.0": UpgradedShop}


def run(shop: UpgradedShop) -> None:
    shop.select(OLD_SAGA)
    shop.cluster.start(*NODES)
    shop.open()
    shop.deploy(NEW_SAGA, f"--feature-level={shop.old_level}", level=shop.old_level)

    shop.restock_share = shop.restock_share_in_rollback
    shop.deploy(OLD_SAGA, level=shop.old_level)

    shop.restock_share = Shop.restock_share
    shop.deploy(NEW_SAGA, level=8)
    require(shop.server.sql("SELECT count(*) FROM quorate_superseded") != "0", "no evicted entity was changed")
    for entity_set in ("orders", "stock"):  # The command fails if the database and the store disagree.
        shop.cluster.command("entity", "reconcile", entity_set, "--postgres", shop.server.url())


with postgres_server() as postgres, tempfile.TemporaryDirectory() as directory:
    with Cluster(QUORATE, OLD_SAGA, Path(directory)) as processes:
        run(SHOPS[Path(RELEASE).name](processes, postgres))
