"""Kills, pauses and restarts three processes of examples/ledger under load, and then audits the ledger."""

import argparse
import http.client
import itertools
import json
import random
import signal
import subprocess
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any, Callable, Optional

from ledger_audit import AuditError, Order, audit, require

NODES = (1, 2, 3)
NODE_PORT, API_PORT, MONITOR_PORT = 7640, 7650, 7660
ACCOUNTS = [f"a{number}" for number in range(12)]
LEASE_SECONDS = 2
TIMEOUT_SECONDS = 180


def fetch(port: int, path: str, form: Optional[str] = None, key: str = "") -> tuple[int, str]:
    """Returns the status and the body; the status is 503 without a response."""
    headers = {"Idempotency-Key": key, "Content-Type": "application/x-www-form-urlencoded"} if form else {}
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=2)) as connection:
            connection.request("POST" if form else "GET", path, form, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 503, str(error)


def request(path: str, form: Optional[str] = None, key: str = "") -> Any:
    """Retries at random processes. Returns the account, or None if the ledger refuses the order."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        status, body = fetch(API_PORT + random.choice(NODES), "/accounts/" + path, form, key)
        if status in (200, 409):
            return json.loads(body) if status == 200 else None
        require(status == 503 and time.monotonic() < deadline, f"{path} fails with {status}: {body}")
        time.sleep(0.05)


def wait_until(holds: Callable[[], bool], goal: str) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        require(time.monotonic() < deadline, f"timed out waiting until {goal}")
        time.sleep(0.2)


class Cluster:
    def __init__(self, quorate: str, ledger: str, directory: Path) -> None:
        self.quorate, self.ledger, self.directory = quorate, ledger, directory
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, *nodes: int) -> None:
        initial = ",".join(f"n{node}=127.0.0.1:{NODE_PORT + node}" for node in NODES)
        for node in nodes:
            with open(self.directory / f"n{node}.log", "ab") as log:
                self.processes[node] = subprocess.Popen(
                    [self.ledger, "--name", f"n{node}", "--initial-nodes", initial, "--work-lease", f"{LEASE_SECONDS}s",
                     "--data-dir", str(self.directory / f"n{node}"), "--api", f"127.0.0.1:{API_PORT + node}",
                     "--http", f"127.0.0.1:{MONITOR_PORT + node}"], stderr=log)
        wait_until(lambda: all(self.serves(node) for node in nodes), f"the processes {nodes} serve")

    def serves(self, node: int) -> bool:
        require(self.processes[node].poll() is None, f"n{node} has exited by itself")
        return fetch(API_PORT + node, "/")[0] == 404

    def stop(self, node: int, signal_number: int) -> None:
        process = self.processes[node]
        process.send_signal(signal_number)
        code = process.wait(TIMEOUT_SECONDS)
        require(code == (0 if signal_number == signal.SIGTERM else -signal_number), f"n{node} exits with {code}")

    def kill(self) -> None:
        victims = random.sample(NODES, random.choice((1, 1, 1, 2, 3)))
        for node in victims:
            self.stop(node, signal.SIGKILL)
        time.sleep(random.uniform(0, 1.5 * LEASE_SECONDS))
        self.start(*victims)

    def pause(self) -> None:
        process = self.processes[random.choice(NODES)]
        process.send_signal(signal.SIGSTOP)
        time.sleep(random.uniform(0.5, 2.5) * LEASE_SECONDS)
        process.send_signal(signal.SIGCONT)

    def rolling_restart(self) -> None:
        for node in NODES:
            self.stop(node, signal.SIGTERM)
            self.start(node)

    def command(self, *arguments: str) -> Any:
        addresses = ",".join(f"127.0.0.1:{NODE_PORT + node}" for node in NODES)
        return json.loads(subprocess.check_output(
            [self.quorate, *arguments, "--json", "--address", addresses, "--timeout", f"{TIMEOUT_SECONDS}s"]))

    def is_settled(self) -> bool:
        counts = self.command("entity", "ls")["sets"][0]
        require(counts["dead_letters"] == 0, "there are dead letters")
        return counts["messages"] == counts["with_reminders"] == 0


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
        path = f"{order.account}/{order.action}"
        form = f"amount={order.amount}&name={order.name}&expires_ms={random.randint(1, 3000)}"
        order.reply = request(path, form, key)
        orders[key] = order
        if order.action == "reserve" and order.reply:
            reservations.append(order)
        if random.random() < 0.1:
            require(request(path, form, key) == order.reply, f"the repetition of {key} gets another reply")
        if random.random() < 0.1 and order.reply:
            require(request(order.account)["entry"] >= order.reply["entry"], f"a read after {key} is stale")


def run(cluster: Cluster, seconds: float, pause: float) -> None:
    cluster.start(*NODES)
    orders: dict[str, Order] = {}
    faults: Counter[str] = Counter()
    stop = threading.Event()
    with ThreadPoolExecutor(6) as pool:
        clients = [pool.submit(run_client, client, orders, stop, pause) for client in range(6)]
        try:
            deadline = time.monotonic() + seconds
            for fault in itertools.cycle((cluster.rolling_restart, cluster.pause, cluster.kill)):
                goal = len(orders) + 150
                wait_until(lambda: len(orders) >= goal or any(x.done() for x in clients), "orders are booked")
                if (len(faults) == 3 and time.monotonic() > deadline) or any(x.done() for x in clients):
                    break
                fault()
                faults[fault.__name__] += 1
        finally:
            stop.set()
        for client in clients:
            client.result()
    wait_until(cluster.is_settled, "all transfers and reminders are delivered")
    wait_until(lambda: 'quorate_durable_commits_total{shards="accounts"}' in fetch(MONITOR_PORT + 1, "/metrics")[1],
               "the metrics show the accounts")
    accounts = {account: request(account) for account in ACCOUNTS}
    journal = {job["name"]: job["value"] for job in cluster.command("queue", "ls", "journal")["jobs"]}
    total = audit(orders, journal, accounts)
    print(f"{len(orders)} orders, {len(journal)} journal entries and the sum {total} are right after {dict(faults)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("quorate")
    parser.add_argument("ledger")
    parser.add_argument("--seconds", type=float, default=60, help="the duration; each fault occurs at least once")
    parser.add_argument("--pause", type=float, default=0.02, help="the mean seconds between one client's orders")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(arguments.quorate, arguments.ledger, Path(directory))
        try:
            run(cluster, arguments.seconds, arguments.pause)
        except (AuditError, subprocess.SubprocessError):
            for log in sorted(Path(directory).glob("*.log")):
                print(log.name, *log.read_text(errors="replace").splitlines()[-30:], sep="\n")
            raise
        finally:
            for process in cluster.processes.values():
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
