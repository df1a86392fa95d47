"""Runs examples/saga or examples/ledger with its sets in SQL, under load. Kills its processes and PostgreSQL, and fails
over to a standby that lacks the latest changes. Then audits the service, and compares the views with it."""

import argparse
import json
import os
import random
import shutil
import time
from collections import Counter
from typing import Callable

import ledger_faults
from fault_cluster import NODES, Cluster, request, require, run_under_faults, wait_until
from operations import SUM, start_pgbouncer
from saga_faults import SKUS, Shop
from server import Postgres, postgres_server

LAST_REVISION = "SELECT coalesce(max(revision), 0) FROM quorate_items"


class DatabaseFaults:
    def __init__(self, server: Postgres, lag_seconds: float) -> None:
        self.server, self.lag_seconds = server, lag_seconds

    def kill_postgres(self) -> None:
        self.server.kill()
        time.sleep(random.uniform(0, 3))
        self.server.start()

    def fail_over(self) -> None:
        """The standby has a slot, but receives nothing after its base backup. It takes over the primary's port."""
        server = self.server
        standby = server.directory / "standby"
        server.run("pg_basebackup", "-D", str(standby), "-R", "-C", "-S", "standby", "-c", "fast", "--no-sync",
                   "-d", server.url())
        copied = int(server.sql(LAST_REVISION))
        time.sleep(self.lag_seconds)
        wait_until(lambda: int(server.sql(LAST_REVISION)) > copied, "the standby lags")
        written = int(server.sql(LAST_REVISION))
        server.stop()
        shutil.rmtree(server.data)
        standby.rename(server.data)
        server.start("primary_conninfo=")
        require(int(server.sql(LAST_REVISION)) < written, "the standby lacks nothing")
        server.sql("SELECT pg_promote()")

    def all(self) -> list[Callable[[], None]]:
        return [self.fail_over, self.kill_postgres]


def run_saga(cluster: Cluster, database: DatabaseFaults, seconds: float) -> None:
    shop = Shop(cluster, 0.1)
    shop.open()
    faults = run_under_faults([cluster.kill, *database.all(), cluster.pause], seconds, shop.run_client,
                              lambda: len(shop.placed))
    shop.await_finished_orders()
    print(shop.audit(), "after", dict(faults))
    sql = database.server.sql
    expected = Counter(request("orders", key, "show", {})["status"] for key in shop.placed)
    found = json.loads(sql("SELECT json_object_agg(status, count) FROM (SELECT state->>'status' AS status, count(*) "
                           "FROM quorate_entities WHERE entity_set = 'orders' GROUP BY 1) AS counts"))
    require(found == expected, f"the view has the orders {found}, not {expected}")
    sold = sum(request("stock", sku, "restock", {})["sold"] for sku in SKUS)
    require(sql("SELECT sum((state->'sold')::int) FROM quorate_entities WHERE entity_set = 'stock'") == str(sold),
            "the view has another stock")
    require(sql("SELECT count(*) FROM quorate_rows") == "0", "reservations are left")


def run_ledger(cluster: Cluster, database: DatabaseFaults, seconds: float) -> None:
    sql = database.server.sql
    total = ledger_faults.run(cluster, seconds, 0.02, database.all(),
                              lambda: sql("SELECT count(*) FROM quorate_items WHERE kind = 'm'") == "0")
    require(sql(SUM) == str(total), f"the sum in the view is {sql(SUM)}, not {total}")


def main() -> None:
    examples = {"saga": run_saga, "ledger": run_ledger}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("quorate")
    parser.add_argument("program")
    parser.add_argument("example", choices=examples)
    parser.add_argument("--seconds", type=float, default=0, help="the duration; each fault occurs at least once")
    parser.add_argument("--lag", type=float, default=2, help="the seconds by which the standby lags")
    parser.add_argument("--pgbouncer", action="store_true")
    arguments = parser.parse_args()
    os.environ["QUORATE_INTERNAL_SQL_STORAGE"] = "1"
    with postgres_server() as server, Cluster(arguments.quorate, arguments.program) as cluster:
        cluster.arguments = ["--postgres", start_pgbouncer(cluster, server) if arguments.pgbouncer else server.url()]
        cluster.start(*NODES)
        examples[arguments.example](cluster, DatabaseFaults(server, arguments.lag), arguments.seconds)
        require(not any(x["entities"] for x in cluster.command("entity", "ls")["sets"]), "the store has states")


if __name__ == "__main__":
    main()
