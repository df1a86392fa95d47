"""Runs the ledger's backend under kills: backend_faults.py QUORATE BACKEND store|sql."""

import http.client
import json
import random
import signal
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Any

from fault_cluster import API_PORT, NODES, TIMEOUT_SECONDS, Cluster, require, wait_until
from server import postgres_server

RACERS = 50


def post(path: str, fields: Any, key: str = "", cookie: str = "") -> tuple[int, Any, str]:
    """Retries at random processes. Returns the final status, the body, and the new cookie."""
    headers = {"Idempotency-Key": key, "Content-Type": "application/json", "Cookie": cookie, "Prefer": "wait=50"}
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        try:
            with closing(http.client.HTTPConnection("127.0.0.1", API_PORT + random.choice(NODES), timeout=60)) as link:
                link.request("POST", path, json.dumps(fields), headers)
                response = link.getresponse()
                if response.status < 503:
                    return response.status, json.load(response), response.getheader("Set-Cookie", "").split(";")[0]
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(0.1)
    raise TimeoutError(f"{path} keeps failing")


def items(cluster: Cluster, entity_set: str, kind: str = "states") -> list[Any]:
    return list(cluster.command("entity", "ls", entity_set, kind, "--limit", "0")["items"])


def race_for_a_name(cluster: Cluster) -> Any:
    """The paused names hold each sign-up between its question and its reply, until a process is killed."""
    def sign_up(racer: int) -> tuple[int, Any, str]:
        return post("/sign_up", {"name": "ada", "password": f"password {racer}"}, f"racer {racer}")

    cluster.command("entity", "pause", "names")
    with ThreadPoolExecutor(RACERS) as pool:
        racing = [pool.submit(sign_up, racer) for racer in range(RACERS)]
        wait_until(lambda: len(items(cluster, "users", "questions")) == RACERS, "all racers have asked")
        victim = random.choice(NODES)
        cluster.stop(victim, signal.SIGKILL)
        cluster.command("entity", "resume", "names")
        outcomes = [each.result() for each in racing]
        cluster.start(victim)
    statuses = Counter(status for status, _, _ in outcomes)
    require(statuses == {200: 1, 409: RACERS - 1}, f"the racers got {statuses}")
    winner = next(racer for racer, outcome in enumerate(outcomes) if outcome[0] == 200)
    require(sign_up(winner) == outcomes[winner], "a retry gets another reply")
    require([x["key"] for x in items(cluster, "users")] == [outcomes[winner][1]["id"]], "a loser is left")
    return post("/log_in", {"name": "ada", "password": f"password {winner}"})


def check_index(cluster: Cluster, user: str, cookie: str) -> None:
    listed: list[tuple[str, int]] = []
    cursor = ""
    while cursor or not listed:
        page = post("/list_accounts", {"cursor": cursor, "limit": 7}, cookie=cookie)[1]
        require(bool(page["balances"]), "a page is empty")
        listed += [(key, int(balance)) for key, balance in page["balances"]]
        cursor = page["next"]
    scanned = [(x["key"], int(x["fields"]["balance"])) for x in items(cluster, "accounts") if x["key"].startswith(user)]
    require(listed == sorted(scanned, key=lambda x: (x[1], x[0]), reverse=True), f"{listed} isn't {scanned}")


def change_accounts(cluster: Cluster, user: str, cookie: str) -> None:
    def deposit(number: int) -> int:
        return post(f"/accounts/{user}/{number % 30}/deposit", {"amount": number}, f"deposit {number}", cookie)[0]

    with ThreadPoolExecutor(4) as pool:
        deposits = pool.map(deposit, range(1, 600))
        cluster.kill()
        require(set(deposits) == {200}, "a deposit has failed")
    check_index(cluster, user, cookie)
    lines = cluster.directory / "accounts.jsonl"
    lines.write_text("".join(json.dumps({"key": f"{owner}/imported {number}", "state": {"balance": number}}) + "\n"
                             for number in range(20) for owner in (user, "another")))
    cluster.command("entity", "import", "accounts", str(lines))
    for name in ("3", "imported 4"):
        cluster.command("entity", "rm", "accounts", f"{user}/{name}")
    cluster.kill()
    require(len(items(cluster, "accounts")) == 30 + 40 - 2, "an account is missing")
    check_index(cluster, user, cookie)


def main() -> None:
    quorate, program, storage = sys.argv[1:]
    with ExitStack() as stack:
        url = stack.enter_context(postgres_server()).url() if storage == "sql" else "off"
        cluster = stack.enter_context(Cluster(quorate, program))
        cluster.arguments = ["--postgres", url]
        cluster.start(*NODES)
        _, profile, cookie = race_for_a_name(cluster)
        change_accounts(cluster, profile["id"], cookie)
        cluster.command("entity", "rm", "users", profile["id"])
        wait_until(lambda: not items(cluster, "names"), "the removed user's name is free")


if __name__ == "__main__":
    main()
