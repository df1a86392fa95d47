"""Kills, pauses and restarts three processes of examples/saga and its payment workers under load, and then audits them.

The audit shares no code with the saga. It compares the clients' records with the orders, the stock, the completed jobs,
and the payment provider's database.
"""

import itertools
import json
import random
import sqlite3
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from fault_cluster import NODES, QUEUE_PORT, Cluster, fetch, main, request, require, run_under_faults, wait_until

SKUS = ("tea", "cups", "a/b", "café")
CARD_LIMIT_CENTS = 100_000
WORKER = Path(__file__).parents[2] / "examples/saga/payments.py"
WORKER_NAMES = ("worker1", "worker2")


class Shop:
    worker = WORKER
    restock_share = 0.25
    unconfirmed_counts = [(0, 0), (0, 1), (1, 1)]  # The possible charges and refunds of an unconfirmed order.

    def __init__(self, cluster: Cluster, pause: float) -> None:
        self.cluster, self.pause = cluster, pause
        self.database = cluster.directory / "payments.db"
        self.placed: dict[str, Any] = {}
        self.restocks: list[tuple[str, int]] = []
        self.cancellations: dict[str, str] = {}
        self.numbers = itertools.count()

    def start_worker(self, name: str) -> None:
        urls = [f"http://127.0.0.1:{QUEUE_PORT + node}" for node in NODES]
        self.cluster.start_process(name, [sys.executable, self.worker, self.database, *urls])

    def kill_worker(self) -> None:
        worker = self.cluster.processes[random.choice(WORKER_NAMES)]
        worker.require_running()
        worker.kill()
        self.start_worker(worker.name)

    def cancel_during_charge(self) -> None:
        """Acts as the only worker. The random orders rarely end while their charge runs."""
        def post(path: str, **fields: Any) -> Any:
            status, body = fetch(QUEUE_PORT + NODES[0], f"/v1/{path}", json.dumps(fields))
            return json.loads(body) if status == 200 else {}

        key, sku = "late", SKUS[0]
        request("stock", sku, "restock", {"count": 1}, key)
        self.restocks.append((sku, 1))
        self.placed[key] = {"wanted": {sku: 1}, "cents": 100, "timeout_ms": 86_400_000}
        request("orders", key, "place", self.placed[key], key)
        job = wait_until(lambda: post("claim", queue="payments", ttl_ms=10_000).get("job"), "the charge is claimed")
        self.cancellations[key] = request("orders", key, "cancel", {}, "cancel")
        # If this request fails, the claim expires, and a worker completes the charge.
        post("complete", claim=job["claim"], result=f"receipt for {key}")

    def open(self) -> None:
        self.cluster.command("queue", "settings", "payments", "--keep-done", "24h")
        self.cancel_during_charge()
        for name in WORKER_NAMES:
            self.start_worker(name)

    def run_client(self, client: int, stop: threading.Event) -> None:
        for number in self.numbers:
            if stop.wait(random.uniform(0, 2 * self.pause)):
                return
            key = f"c{client}-{number}"
            if random.random() < self.restock_share:
                sku, count = random.choice(SKUS), random.randint(1, 18)
                request("stock", sku, "restock", {"count": count}, key)
                self.restocks.append((sku, count))
                continue
            order = {"wanted": {sku: random.randint(1, 3) for sku in random.sample(SKUS, random.randint(1, 3))},
                     "cents": random.randint(1, CARD_LIMIT_CENTS * 11 // 10),
                     "timeout_ms": random.randint(1, 100) if random.random() < 0.15 else 86_400_000}
            require(request("orders", key, "place", order, key) == {}, f"{key} is refused")
            self.placed[key] = order
            if random.random() < 0.1:
                self.cancellations[key] = request("orders", key, "cancel", {}, "cancel")

    def backlog(self) -> int:
        return sum(x["ready"] for x in self.cluster.command("queue", "ls")["queues"])

    def is_settled(self) -> bool:
        sets = self.cluster.command("entity", "ls")["sets"]
        require(not any(x["dead_letters"] for x in sets), "there are dead letters")
        return not any(x["messages"] for x in sets) and not self.cluster.command("queue", "ls", "payments")["jobs"]

    def await_finished_orders(self) -> None:
        while (backlog := self.backlog()) > 0:  # On a slow machine, the workers fall minutes behind.
            wait_until(lambda: self.backlog() < backlog, "the workers make progress")
        # A message and a job can each cause the other, so one look at both could miss either.
        wait_until(lambda: all(self.is_settled() for _ in range(3)), "all orders have finished")

    def payment_id(self, key: str, order: Any) -> str:
        return order["payment"]

    def completed_jobs(self) -> list[Any]:
        return list(self.cluster.command("queue", "ls", "payments", "done")["jobs"])

    @staticmethod
    def count_by_order(done: list[Any], job_type: str) -> Counter[str]:
        """Counts the jobs of a type by order. The worker completes both charges and refunds with a receipt."""
        return Counter(job["result"].removeprefix("receipt for ") for job in done
                       if job["name"].startswith(f"{job_type}/") and not job.get("is_refused"))

    def audit(self) -> str:
        with ThreadPoolExecutor(4) as pool:
            orders = dict(zip(self.placed, pool.map(lambda key: request("orders", key, "show", {}), self.placed)))
        sold: Counter[str] = Counter()
        for key, order in orders.items():
            placed, status = self.placed[key], order["status"]
            require(status not in ("unknown", "reserving", "paying"), f"{key} is lost, or has lost a reply: {order}")
            require(order["wanted"] == placed["wanted"] and order["unreserved"] >= 0, f"{key} is {order}")
            require(self.cancellations.get(key, status) == status, f"{key} has changed after it had finished")
            if status == "confirmed":
                require(order["receipt"] == f"receipt for {key}", f"{key} has another order's receipt")
                sold.update(placed["wanted"])
        for sku in SKUS:
            total = sum(count for restocked, count in self.restocks if restocked == sku)
            expected = {"available": total - sold[sku], "sold": sold[sku], "held": {}}
            stock = request("stock", sku, "restock", {})
            require(stock == expected and stock["available"] >= 0, f"the stock of {sku} is {stock}, not {expected}")
        rows = sum(x["rows"] for x in self.cluster.command("entity", "ls")["sets"])
        require(rows == 0, f"{rows} reservations are left")
        with closing(sqlite3.connect(self.database)) as provider:
            charges = dict(provider.execute("SELECT * FROM charges WHERE cents != 0"))
        owed = {self.payment_id(key, order): self.placed[key]["cents"]
                for key, order in orders.items() if order["status"] == "confirmed"}
        require(charges == owed, f"these payments are wrong: {list(charges.items() ^ owed.items())[:10]}")
        done = self.completed_jobs()
        charged, refunded = self.count_by_order(done, "charge"), self.count_by_order(done, "refund")
        for key, order in orders.items():
            counts = charged[key], refunded[key]
            allowed = [(1, 0)] if order["status"] == "confirmed" else self.unconfirmed_counts
            require(counts in allowed, f"{key} is {order['status']}, but has completed {counts} charges and refunds")
        require(len(owed) > 0 and len(charged & refunded) > 0, "no order is confirmed, or no charge is refunded")
        statuses = dict(Counter(x["status"] for x in orders.values()))
        return f"{len(orders)} orders, {statuses}, with {len(charged & refunded)} refunded charges, are right"


def run(cluster: Cluster, seconds: float, pause: float) -> None:
    shop = Shop(cluster, pause)
    shop.open()
    faults = run_under_faults([cluster.rolling_restart, cluster.pause, cluster.kill, shop.kill_worker], seconds,
                              shop.run_client, lambda: len(shop.placed))
    shop.await_finished_orders()
    print(shop.audit(), "after", dict(faults))


if __name__ == "__main__":
    main(__doc__, run, default_pause=0.1)
