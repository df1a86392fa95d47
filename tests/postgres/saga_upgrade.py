"""Upgrades a loaded examples/saga with PostgreSQL, rolls it back at the release's feature level, and upgrades it again.

Usage: saga_upgrade.py QUORATE SAGA REBUILT RELEASE, where RELEASE is the output of `scripts/build-release 0.7.0`.

The release can't read the stock of SAGA, so the upgrade before the rollback uses REBUILT (tests/released/saga.cpp).
"""

import sys
from pathlib import Path

from fault_cluster import NODES, Cluster, deploy_under_load, require, wait_until
from saga_faults import Shop
from server import Postgres, postgres_server

QUORATE, NEW_SAGA, REBUILT_SAGA, RELEASE = sys.argv[1:]
OLD_SAGA = f"{RELEASE}/saga"
OLD_LEVEL, NEW_LEVEL = 8, 9
FINISHED_ORDERS = ("SELECT count(*) FROM quorate_entities WHERE entity_set = 'orders' "
                   "AND state->>'status' NOT IN ('reserving', 'paying')")


class UpgradedShop(Shop):
    """Keeps the release's payment workers."""

    worker = Path(RELEASE, "source/examples/saga/payments.py")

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


def run(shop: UpgradedShop) -> None:
    shop.select(OLD_SAGA)
    shop.cluster.start(*NODES)
    shop.open()
    shop.deploy(REBUILT_SAGA, f"--feature-level={OLD_LEVEL}", level=OLD_LEVEL)
    shop.deploy(OLD_SAGA, level=OLD_LEVEL)
    shop.deploy(NEW_SAGA, level=NEW_LEVEL)
    require(shop.server.sql("SELECT count(*) FROM quorate_superseded") != "0", "no evicted entity was changed")
    for entity_set in ("orders", "stock"):  # The command fails if the database and the store disagree.
        shop.cluster.command("entity", "reconcile", entity_set, "--postgres", shop.server.url())


with postgres_server() as postgres, Cluster(QUORATE, OLD_SAGA) as processes:
    run(UpgradedShop(processes, postgres))
