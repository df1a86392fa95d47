"""Replays the ledger's journal on a model, and compares it with the clients' records and the final accounts.

It shares no code with the ledger.
"""

from collections import defaultdict, deque
from dataclasses import dataclass
from typing import Any

from fault_cluster import require


@dataclass
class Order:
    account: str
    action: str
    amount: int
    name: str
    reply: Any = None  # The account after the order; None if the ledger refused the order.


def audit(orders: dict[str, Order], journal: dict[str, str], accounts: dict[str, Any]) -> int:
    """Returns the sum of the balances. `orders` is indexed by idempotency key, and `journal` by ACCOUNT/ENTRY."""
    unbooked = {key: order for key, order in orders.items() if order.reply}
    in_transit: dict[tuple[str, str], deque[int]] = defaultdict(deque)
    for order in sorted(unbooked.values(), key=lambda x: x.reply["entry"]):
        if order.action == "transfer":
            in_transit[order.account, order.name].append(order.amount)
    expected_sum = 0
    for account, final in accounts.items():
        balance = 0
        reserved: dict[str, int] = {}
        for entry in range(1, final["entry"] + 1):
            label = f"{account}/{entry}"
            require(label in journal, f"{label} is missing from the journal")
            booked_balance, key, name = journal[label].split(" ")
            if key:
                require(key in unbooked, f"{label} books a refused or already booked order")
                order = unbooked.pop(key)
                if order.action == "deposit":
                    balance += order.amount
                    expected_sum += order.amount
                elif order.action == "capture":
                    require(order.name in reserved, f"{label} captures no reservation")
                    expected_sum -= reserved.pop(order.name)
                else:
                    balance -= order.amount
                    if order.action == "reserve":
                        reserved[order.name] = order.amount
                state = {"entry": entry, "balance": balance, "reserved": reserved}
                require(order.account == account and order.reply == state, f"{label} is {state}, but got {order}")
            elif name in accounts:
                require(bool(in_transit[name, account]), f"{label} credits a transfer that wasn't sent")
                balance += in_transit[name, account].popleft()
            else:
                require(name in reserved, f"{label} releases no reservation")
                balance += reserved.pop(name)
            require(0 <= balance == int(booked_balance), f"{label} has the balance {booked_balance}, not {balance}")
        require(not reserved and not final["reserved"], f"{account} has reservations that never expired")
        require(balance == final["balance"], f"{account} differs from its journal")
    require(not unbooked, f"confirmed orders are lost: {list(unbooked)[:10]}")
    require(not any(in_transit.values()), "transfers never arrived")
    require(len(journal) == sum(x["entry"] for x in accounts.values()), "the journal has surplus entries")
    require(expected_sum == sum(x["balance"] for x in accounts.values()), "the sum of the balances is wrong")
    return expected_sum
