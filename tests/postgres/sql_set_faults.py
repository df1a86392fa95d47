"""Runs examples/saga or examples/ledger with its sets in SQL, under load. Kills its processes and PostgreSQL,
restores an older dump, and fails over to a standby that lacks the latest changes. Then audits the service, and compares
the views with it. The saga then also continues from an older backup of the store."""

import argparse
import json
import random
import shutil
import signal
import time
from collections import Counter
from typing import Any, Callable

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

    def pause_postgres(self) -> None:
        self.server.signal(signal.SIGSTOP)
        time.sleep(random.uniform(0.5, 6))
        self.server.signal(signal.SIGCONT)

    def restore_database(self) -> None:
        """The hosts keep running during the restore."""
        server = self.server
        server.run("pg_dump", "-f", "dump.sql", server.url())
        dumped = int(server.sql(LAST_REVISION))
        wait_until(lambda: int(server.sql(LAST_REVISION)) > dumped + 10, "the dump is outdated")
        server.sql("DROP TABLE quorate_items CASCADE")
        server.run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", "dump.sql", server.url())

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
        return [self.fail_over, self.kill_postgres, self.restore_database, self.pause_postgres]


class SqlShop(Shop):
    def __init__(self, cluster: Cluster, sql: Callable[[str], str]) -> None:
        super().__init__(cluster, pause=0.1)
        self.sql = sql
        self.discarded_jobs: list[Any] = []  # The completed jobs that a restore of the store has discarded.

    def completed_jobs(self) -> list[Any]:
        return super().completed_jobs() + self.discarded_jobs

    def run_and_audit(self, faults: list[Callable[[], None]], seconds: float = 0) -> None:
        counts = run_under_faults(faults, seconds, self.run_client, lambda: len(self.placed))
        self.await_finished_orders()
        print(self.audit(), "after", dict(counts), flush=True)
        expected = Counter(request("orders", key, "show", {})["status"] for key in self.placed)
        found = json.loads(self.sql("SELECT json_object_agg(status, count) FROM (SELECT state->>'status' AS status, "
                                    "count(*) FROM quorate_entities WHERE entity_set = 'orders' GROUP BY 1) AS counts"))
        require(found == expected, f"the view has the orders {found}, not {expected}")
        sold = sum(request("stock", sku, "restock", {})["sold"] for sku in SKUS)
        viewed = self.sql("SELECT sum((state->'sold')::int) FROM quorate_entities WHERE entity_set = 'stock'")
        require(viewed == str(sold), "the view has another stock")
        require(self.sql("SELECT count(*) FROM quorate_rows") == "0", "reservations are left")


def restore_the_store_alone(shop: SqlShop, url: str) -> None:
    """No work is pending in the backup or at the restore, so the adoption loses only completed jobs."""
    cluster, backup = shop.cluster, shop.cluster.directory / "backup"
    cluster.command("backup", "save", str(backup))
    saved = {job["name"] for job in shop.completed_jobs()}
    shop.run_and_audit([cluster.kill])
    shop.discarded_jobs = [job for job in shop.completed_jobs() if job["name"] not in saved]
    written = shop.sql(LAST_REVISION)
    cluster.restore(backup)
    wait_until(lambda: "entity adopt" in cluster.try_command("entity", "reconcile", "--all", "--postgres", url)[1],
               "the newer database is refused")
    require(shop.sql(LAST_REVISION) == written and not any(map(cluster.serves, NODES)), "a host uses the database")
    cluster.command("entity", "adopt", "--all", "--postgres", url, "--accept-loss")
    cluster.command("backup", "resume")


def run_saga(cluster: Cluster, database: DatabaseFaults, seconds: float) -> None:
    shop = SqlShop(cluster, database.server.sql)
    shop.open()
    shop.run_and_audit([cluster.kill, *database.all(), cluster.pause], seconds)
    restore_the_store_alone(shop, database.server.url())
    shop.run_and_audit([cluster.pause])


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
    with postgres_server() as server, Cluster(arguments.quorate, arguments.program) as cluster:
        cluster.arguments = ["--postgres", start_pgbouncer(cluster, server) if arguments.pgbouncer else server.url()]
        cluster.start(*NODES)
        examples[arguments.example](cluster, DatabaseFaults(server, arguments.lag), arguments.seconds)
        require(not any(x["entities"] for x in cluster.command("entity", "ls")["sets"]), "the store has states")


if __name__ == "__main__":
    main()
