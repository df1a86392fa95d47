"""The saga's payment worker: payments.py DATABASE URL..., with the nodes' --queue-http URLs.

A table in SQLite stands in for the payment provider. A job may run twice, and a refund may overtake its charge, so the
payment's id is the idempotency key of both.
"""

import json
import random
import sqlite3
import sys
import time
from http.client import HTTPException
from typing import Any
from urllib.request import Request, urlopen

CARD_LIMIT_CENTS = 100_000


def post(path: str, traceparent: str = "", **fields: Any) -> Any:
    url = f"{random.choice(sys.argv[2:])}/v1/{path}"
    headers = {"Content-Type": "application/json", **({"traceparent": traceparent} if traceparent else {})}
    with urlopen(Request(url, json.dumps(fields).encode(), headers), timeout=10) as reply:
        return json.load(reply)


def run(provider: sqlite3.Connection, job: dict[str, Any]) -> None:
    order, cents = job["value"]["order"], job["value"].get("cents", 0)
    payment = job["value"].get("payment") or order  # The jobs of release 0.5.0 have no payment id.
    if traceparent := job.get("traceparent", ""):  # VERSION-TRACE-SPAN-FLAGS
        print(f"event=job name={json.dumps(job['name'])} trace_id={traceparent.split('-')[1]}", file=sys.stderr)
    if job["name"].startswith("refund/"):
        provider.execute("REPLACE INTO charges VALUES (?, 0)", [payment])
    elif cents > CARD_LIMIT_CENTS:
        post("refuse", traceparent, claim=job["claim"], reason="The card was declined.")
        return
    else:
        provider.execute("INSERT OR IGNORE INTO charges VALUES (?, ?)", [payment, cents])
    post("complete", traceparent, claim=job["claim"], result=f"receipt for {order}")


def main() -> None:
    provider = sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None)
    provider.execute("CREATE TABLE IF NOT EXISTS charges (payment TEXT PRIMARY KEY, cents INTEGER)")
    while True:
        try:
            if job := post("claim", queue="payments", wait_ms=5_000, ttl_ms=5_000, parse_json=True)["job"]:
                run(provider, job)
        except (OSError, HTTPException) as failure:  # An unfinished job runs again when its claim expires.
            print(failure, file=sys.stderr)
            time.sleep(0.2)


if __name__ == "__main__":
    main()
