"""Kills, pauses and restarts three processes of examples/ledger under load, and then audits the ledger."""

import itertools
import random
import threading
from typing import Any, Callable, Sequence

from fault_cluster import MONITOR_PORT, Cluster, fetch, main, request, require, run_under_faults, wait_until
from ledger_audit import Order, audit

ACCOUNTS = [f"a{number}" for number in range(12)]


def book(account: str, message: str, fields: Any, key: str = "") -> Any:
    """Returns the account, or None if the ledger refuses the order."""
    reply = request("accounts", account, message, fields, key)
    return reply and {**reply, "entry": int(reply["entry"]), "balance": int(reply["balance"])}


def message_for(order: Order) -> tuple[str, Any]:
    """Returns the name and the fields of a message. A quarter of the orders take the route of release 0.5.0."""
    amount, name = {"amount": order.amount}, {"name": order.name}
    reservation = {**amount, **name, "expires_in": random.randint(1, 3000)}
    if random.random() < 0.25:
        return "order", {"kind": order.action, **reservation}
    fields = {"deposit": amount, "transfer": {**amount, "to": order.name}, "reserve": reservation, "capture": name}
    return order.action, fields[order.action]


def is_settled(cluster: Cluster) -> bool:
    counts = cluster.command("entity", "ls")["sets"][0]
    require(counts["dead_letters"] == 0, "there are dead letters")
    return bool(counts["messages"] == counts["with_reminders"] == 0)


def run_client(client: int, orders: dict[str, Order], stop: threading.Event, pause: float) -> None:
    reservations: list[Order] = []
    for number in itertools.count():
        if stop.wait(random.uniform(0, 2 * pause)):
            return
        key = f"c{client}-{number}"
        action = random.choice(("deposit", "transfer", "transfer", "reserve"))
        name = {"transfer": random.choice(ACCOUNTS), "reserve": key}.get(action, "")
        order = Order(random.choice(ACCOUNTS), action, random.randint(1, 60 if action == "deposit" else 200), name)
        if reservations and random.random() < 0.15:
            reservation = reservations.pop()
            order = Order(reservation.account, "capture", 0, reservation.name)
        message, fields = message_for(order)
        order.reply = book(order.account, message, fields, key)
        orders[key] = order
        if order.action == "reserve" and order.reply:
            reservations.append(order)
        if random.random() < 0.1:
            require(book(order.account, message, fields, key) == order.reply, f"a retry of {key} gets another reply")
        if random.random() < 0.1 and order.reply:
            require(book(order.account, "show", {})["entry"] >= order.reply["entry"], f"a read after {key} is stale")


def run(cluster: Cluster, seconds: float, pause: float, more_faults: Sequence[Callable[[], None]] = (),
        is_database_settled: Callable[[], bool] = lambda: True) -> int:
    """Returns the sum of the balances."""
    orders: dict[str, Order] = {}
    faults = run_under_faults([cluster.rolling_restart, cluster.pause, cluster.kill, *more_faults], seconds,
                              lambda client, stop: run_client(client, orders, stop, pause), lambda: len(orders))
    wait_until(lambda: is_database_settled() and is_settled(cluster), "all transfers and reminders are delivered")
    wait_until(lambda: 'quorate_durable_commits_total{shards="accounts"}' in fetch(MONITOR_PORT + 1, "/metrics")[1],
               "the metrics show the accounts")
    accounts = {account: book(account, "show", {}) for account in ACCOUNTS}
    journal = {job["name"]: job["value"] for job in cluster.command("queue", "ls", "journal")["jobs"]}
    total = audit(orders, journal, accounts)
    print(f"{len(orders)} orders, {len(journal)} journal entries and the sum {total} are right after {dict(faults)}")
    return total


if __name__ == "__main__":
    main(__doc__, run, default_pause=0.02)
