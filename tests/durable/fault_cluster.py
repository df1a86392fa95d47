"""Runs three processes of an example with durable entities, and kills, pauses and restarts them under load."""

import argparse
import http.client
import itertools
import json
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Callable, Optional, Sequence
from urllib.parse import quote

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
import observing  # noqa: E402
from launching import Launcher, Process, freeze, member_arguments  # noqa: E402

NODES = (1, 2, 3)
NODE_PORT, API_PORT, MONITOR_PORT, QUEUE_PORT = 7640, 7650, 7660, 7670
PORTS = {"api": API_PORT, "http": MONITOR_PORT, "queue_http": QUEUE_PORT}
LEASE_SECONDS = 2
TIMEOUT_SECONDS = 180

wait_until = partial(observing.wait_until, interval=0.2, timeout=TIMEOUT_SECONDS)


class AuditError(Exception):
    pass


def require(holds: bool, problem: str) -> None:
    if not holds:
        raise AuditError(problem)


def fetch(port: int, path: str, body: Optional[str] = None, key: str = "") -> tuple[int, str]:
    """Returns the status and the body; the status is 503 without a response."""
    headers = {"Idempotency-Key": key, "Content-Type": "application/json"}
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=2)) as connection:
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 503, str(error)


def request(entity_set: str, entity: str, message: str, fields: Any, key: str = "") -> Any:
    """Retries at random processes. Returns the reply, or None if the entity refuses the message."""
    path = f"/{entity_set}/{quote(entity, safe='')}/{message}"
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        status, body = fetch(API_PORT + random.choice(NODES), path, json.dumps(fields), key)
        if status in (200, 409):
            return json.loads(body) if status == 200 else None
        require(status in (503, 504) and time.monotonic() < deadline, f"{path} fails with {status}: {body}")
        time.sleep(0.05)


class Cluster(Launcher):
    def __init__(self, quorate: str, program: str) -> None:
        super().__init__()
        self.quorate, self.program = quorate, program
        self.arguments: Sequence[str] = ()  # Further options of each process.

    def process(self, node: int) -> Process:
        return self.processes[f"n{node}"]

    def spawn(self, *nodes: int) -> None:
        for node in nodes:  # Release 0.4.0 lacks the name --process-ttl.
            member = member_arguments(node, NODES, NODE_PORT, self.directory, **PORTS)
            self.start_process(f"n{node}", [self.program, *member, f"--process-ttl={LEASE_SECONDS}s", *self.arguments])

    def start(self, *nodes: int) -> None:
        self.spawn(*nodes)
        wait_until(lambda: all(self.serves(node) for node in nodes), f"the processes {nodes} serve")

    def serves(self, node: int) -> bool:
        self.process(node).require_running()
        return fetch(API_PORT + node, "/")[0] in (200, 404)

    def stop(self, node: int, signal_number: int) -> None:
        self.process(node).stop(signal_number)

    def restart(self, node: int) -> None:
        self.stop(node, signal.SIGTERM)
        self.start(node)

    def kill(self) -> None:
        victims = random.sample(NODES, random.choice((1, 1, 1, 2, 3)))
        for node in victims:
            self.stop(node, signal.SIGKILL)
        time.sleep(random.uniform(0, 1.5 * LEASE_SECONDS))
        self.start(*victims)

    def kill_all(self) -> None:
        for node in NODES:
            self.stop(node, signal.SIGKILL)

    def replace_directories(self, source: Optional[Path]) -> None:
        for node in NODES:
            shutil.rmtree(self.directory / f"n{node}")
            if source:
                shutil.copytree(source / f"n{node}", self.directory / f"n{node}")

    def restore(self, backup: Path, *options: str) -> None:
        """Replaces the cluster by one that is restored from the backup, and spawns its processes."""
        self.kill_all()
        self.replace_directories(None)
        members = ",".join(f"n{node}=127.0.0.1:{NODE_PORT + node}" for node in NODES)
        for node in NODES:
            subprocess.run([self.quorate, "backup", "restore", backup, *options, "--name", f"n{node}", "--data-dir",
                            self.directory / f"n{node}", "--initial-nodes", members], check=True)
        self.spawn(*NODES)

    def freeze(self, node: int) -> None:
        freeze(self.process(node).pid)

    def pause(self) -> None:
        process = self.process(random.choice(NODES))
        process.send_signal(signal.SIGSTOP)
        time.sleep(random.uniform(0.5, 2.5) * LEASE_SECONDS)
        process.send_signal(signal.SIGCONT)

    def rolling_restart(self) -> None:
        for node in NODES:
            self.restart(node)

    def try_command(self, *arguments: str) -> tuple[int, str]:
        """Returns the exit code, and both output streams."""
        done = subprocess.run([self.quorate, *arguments, "--address", f"127.0.0.1:{NODE_PORT + 1}"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return done.returncode, done.stdout

    def command(self, *arguments: str) -> Any:
        addresses = ",".join(f"127.0.0.1:{NODE_PORT + node}" for node in NODES)
        return json.loads(subprocess.check_output(
            [self.quorate, *arguments, "--json", "--address", addresses, "--timeout", f"{TIMEOUT_SECONDS}s"]))


def run_under_faults(faults: list[Callable[[], None]], seconds: float,
                     run_client: Callable[[int, threading.Event], None], progress: Callable[[], int]) -> Counter[str]:
    """Runs six clients, and injects the faults in turn, each after 150 more orders. Returns their counts."""
    counts: Counter[str] = Counter()
    stop = threading.Event()
    with ThreadPoolExecutor(6) as pool:
        clients = [pool.submit(run_client, client, stop) for client in range(6)]
        try:
            deadline = time.monotonic() + seconds
            for fault in itertools.cycle(faults):
                goal = progress() + 150
                wait_until(lambda: progress() >= goal or any(x.done() for x in clients), "orders are booked")
                if (counts.total() >= len(faults) and time.monotonic() > deadline) or any(x.done() for x in clients):
                    break
                fault()
                counts[fault.__name__] += 1
        finally:
            stop.set()
        for client in clients:
            client.result()
    return counts


def deploy_under_load(cluster: Cluster, level: int, run_client: Callable[[int, threading.Event], None],
                      progress: Callable[[], int]) -> None:
    """Restarts one process at a time, with load before and after each, and waits for the feature level."""
    nodes = iter(NODES)

    def restart_next() -> None:
        cluster.restart(next(nodes))

    run_under_faults([restart_next] * len(NODES), 0, run_client, progress)
    wait_until(lambda: cluster.command("status")["feature_level"] == level, f"the feature level is {level}")


def main(description: str, run: Callable[[Cluster, float, float], object], default_pause: float,
         options: Sequence[str] = ()) -> None:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("quorate")
    parser.add_argument("program")
    parser.add_argument("--seconds", type=float, default=60, help="the duration; each fault occurs at least once")
    parser.add_argument("--pause", type=float, default=default_pause, help="the mean seconds between a client's orders")
    arguments = parser.parse_args()
    with Cluster(arguments.quorate, arguments.program) as cluster:
        cluster.arguments = options
        cluster.start(*NODES)
        run(cluster, arguments.seconds, arguments.pause)
