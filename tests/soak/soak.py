"""Runs three members with capped memory and small disks under load and kills.

docs/internals/testing.md says what fails it. The seed decides the requests and the victims, but not their timing.
"""

import argparse
import base64
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter, defaultdict
from pathlib import Path
from typing import Callable

from cluster import HTTP_PORT, MIB, RECOVERY_SECONDS, Caps, Cluster, Failure, Launcher, Node, Response, fetch, retry
from limit_phases import Limits
from monitor import Monitor
from service_workloads import Entities, Jobs
from store_workloads import Keys, Leases, Pages, Rewrites, Swaps, Transactions
from workload import Workload, encode

WORKLOADS = {kind.__name__.lower(): kind
             for kind in (Keys, Rewrites, Transactions, Pages, Swaps, Leases, Jobs, Entities)}
EMPTY_STORE_BYTES_MAX = 256 << 10  # The internal keys of shards and members stay.
IN_NAMESPACE = "QUORATE_SOAK_HAS_MOUNT_NAMESPACE"


class Soak:
    def __init__(self, cluster: Cluster, arguments: argparse.Namespace) -> None:
        self.cluster, self.arguments = cluster, arguments
        self.monitor = Monitor(cluster)
        self.random = random.Random(arguments.seed)
        self.outcomes: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self.workloads: list[Workload] = []
        self.finished = threading.Event()
        self.failures: list[Exception] = []
        self.started_at = time.monotonic()

    def log(self, text: str) -> None:
        print(f"{time.monotonic() - self.started_at:5.0f} s  {text}", flush=True)

    def spawn(self, function: Callable[..., None], *arguments: object) -> threading.Thread:
        """Starts a thread whose failure finishes the soak."""
        def run() -> None:
            try:
                function(*arguments)
            except Exception as failure:
                self.failures.append(failure)
                self.finished.set()
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def run(self) -> None:
        for node in self.cluster.nodes:
            node.start()
            self.spawn(self.monitor.watch_status, node, self.finished)
        self.spawn(self.monitor.watch_resources, self.finished)
        self.spawn(self.run_rounds)
        self.finished.wait()
        if self.failures:
            raise self.failures[0]

    def run_rounds(self) -> None:
        self.await_recovery()
        deadline = time.monotonic() + self.arguments.seconds
        number = 0
        while (left := deadline - time.monotonic()) > 0:
            number += 1
            self.run_round(number, min(self.arguments.round_seconds, max(left, 10)))
        for name in self.arguments.workloads[:number]:
            if not self.outcomes[name]["ok"]:
                raise Failure(f"no request of the workload {name} has succeeded")
        self.finished.set()

    def run_round(self, number: int, seconds: float) -> None:
        """One workload has the empty store to itself, then the others join, and then some processes are killed."""
        names = self.arguments.workloads
        first = (number - 1) % len(names)
        self.log(f"round {number} starts with {names[first]}")
        self.workloads = [WORKLOADS[name](self.cluster, self.arguments.seed, number, self.arguments.value_bytes_max)
                          for name in names[first:] + names[:first]]
        for workload in self.workloads:
            workload.step()  # Creates the values that a workload rewrites or compares, before the store is full.
        stop = threading.Event()
        clients: list[threading.Thread] = []
        clients.append(self.spawn(self.run_client, self.workloads[0], clients, stop))
        time.sleep(0.4 * seconds)
        clients += [self.spawn(self.run_client, workload, clients, stop) for workload in self.workloads[1:]]
        time.sleep(0.35 * seconds)
        self.kill_and_restart(self.draw_victims())
        time.sleep(0.15 * seconds)
        stop.set()
        for client in clients:
            client.join()
        self.log(f"the data uses {self.metric('memory_bytes') // MIB} MiB; {self.monitor.summary()}")
        workloads = self.collect_outcomes()
        for workload in workloads:
            workload.verify()
            workload.clean_up()
        self.empty_store(workloads)
        self.write_again(number)
        self.run_limit_phase(number)

    def run_limit_phase(self, number: int) -> None:
        limits = Limits(self.cluster, self.arguments.seed, number, MIB)
        member = self.random.choice(self.cluster.members)
        if number % 3 == 1:
            self.log("changing the value sizes")
            limits.change_value_sizes()
        elif number % 3 == 2 and member.disk.is_mount():
            self.log("filling and emptying the disks")
            self.monitor.expect_term(None)  # Each leader with a low disk hands over.
            limits.fill_and_empty_disks()
            self.await_recovery()
        else:
            self.log(f"stalling watchers at {member.name}")
            with member.busy_port():
                limits.stall_watchers(member, 200)
            self.kill_and_restart([member])

    def collect_outcomes(self) -> list[Workload]:
        """Ends the counting for the round's workloads, and returns them."""
        workloads, self.workloads = self.workloads, []
        for workload in workloads:
            self.outcomes[workload.name].update(dict(workload.outcomes))
        return workloads

    def run_client(self, workload: Workload, clients: list[threading.Thread], stop: threading.Event) -> None:
        """The clients share the byte rate, and together send at most 50 steps per second."""
        pause = 0.0
        while not stop.wait(pause) and not self.finished.is_set():
            started_at, bytes_before = time.monotonic(), workload.transferred_bytes
            workload.step()
            seconds = max(0.02, (workload.transferred_bytes - bytes_before) / (self.arguments.rate * MIB))
            pause = max(0.01, min(5, seconds * max(1, len(clients))) - (time.monotonic() - started_at))

    def draw_victims(self) -> list[Node]:
        victims = self.random.sample(self.cluster.members, self.random.choice((1, 1, 2, 3)))
        if self.random.random() < 0.3:
            victims += self.cluster.nodes[len(self.cluster.members):]
        return victims

    def kill_and_restart(self, victims: list[Node]) -> None:
        self.log(f"killing {', '.join(victim.name for victim in victims)}")
        self.monitor.expect_term(None)
        for victim in victims:
            victim.kill()
        self.cluster.inspect_stopped(victims[0])
        if self.finished.wait(self.random.uniform(0, 6)):
            raise Failure("the soak has finished")
        for victim in victims:
            victim.start()
        self.await_recovery()

    def await_recovery(self) -> None:
        deadline = time.monotonic() + RECOVERY_SECONDS
        while not (leader := self.cluster.agreed_status()):
            if time.monotonic() > deadline:
                progress = {member.name: status and {name: status[name] for name in ("leader", "applied", "waits_for")}
                            for member in self.cluster.members for status in [member.status()]}
                raise Failure(f"the members haven't all started and caught up after {RECOVERY_SECONDS} s: {progress}")
        self.monitor.expect_term(leader["term"])

    def metric(self, name: str) -> int:
        text = retry(lambda: fetch(HTTP_PORT + 1, "/metrics"), "reading the metrics").body["message"]
        values = [line.split()[1] for line in text.splitlines() if line.startswith(f"quorate_{name} ")]
        return int(float(values[0])) if values else sys.maxsize

    def empty_store(self, workloads: list[Workload]) -> None:
        """Repeats the cleanup, because claims and stored replies have to expire first."""
        def attempt() -> Response:
            for workload in workloads:
                workload.clean_up()
            time.sleep(1)
            left = self.metric("kv_bytes")
            if left <= EMPTY_STORE_BYTES_MAX:
                return Response(200, {})
            entries = workloads[0].etcd("kv/range", key=encode(b"\0"), range_end=encode(b"\0"), keys_only=True,
                                        limit=5000).body.get("kvs", [])
            folders = Counter(b"/".join(base64.b64decode(entry["key"]).split(b"/")[:5])[:50] for entry in entries)
            return Response(500, {"bytes left": left, "keys": folders.most_common(8)})
        retry(attempt, "emptying the store")

    def write_again(self, round_number: int) -> None:
        """Writes data that accounts for half of the memory limit."""
        writer = Workload(self.cluster, self.arguments.seed, round_number, MIB)
        for number in range(self.cluster.caps.memory_limit // 2 // MIB):
            key, value = writer.prefix + b"%d" % number, writer.value(MIB)
            retry(lambda: writer.put(key, value), "writing to the emptied store")
        writer.clean_up()

    def report(self) -> None:
        self.collect_outcomes()
        for name, outcomes in self.outcomes.items():
            print(f"{name}: {dict(outcomes.most_common())}")
        self.log(self.monitor.summary())


def enter_mount_namespace() -> bool:
    """Executes the soak again in a mount namespace. Returns False if the system allows none."""
    if IN_NAMESPACE in os.environ:
        return True
    for unshare in (["unshare", "--mount"], ["unshare", "--map-root-user", "--mount"]):
        probe = [*unshare, "mount", "-t", "tmpfs", "tmpfs", tempfile.gettempdir()]
        if subprocess.run(probe, capture_output=True).returncode == 0:
            os.execvpe("unshare", [*unshare, sys.executable, "-B", *sys.argv], {**os.environ, IN_NAMESPACE: "1"})
    return False


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("build", type=Path, help="a build directory with the targets quorate_app and soak_entity_host")
    parser.add_argument("--seconds", type=float, default=1200, help="no round starts after this time")
    parser.add_argument("--round-seconds", type=float, default=50, help="the duration of a round's load")
    parser.add_argument("--seed", default=str(random.randrange(1 << 32)), help="random by default")
    parser.add_argument("--workloads", nargs="+", choices=list(WORKLOADS), default=list(WORKLOADS),
                        help="in the order in which they start rounds")
    parser.add_argument("--value-bytes-max", type=int, default=2 * MIB, help="caps the sizes of keys and values")
    parser.add_argument("--rate", type=float, default=8, help="MiB per second of requests and responses")
    parser.add_argument("--memory-limit", type=int, default=64, help="in MiB")
    parser.add_argument("--disk", type=int, help="in MiB; by default 8 memory limits plus 512, as the manual asks")
    arguments = parser.parse_args()
    arguments.disk = arguments.disk or 8 * arguments.memory_limit + 512
    return arguments


def main() -> None:
    arguments = parse_arguments()
    can_mount = enter_mount_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("The soak was terminated."))  # Runs the cleanup.
    caps = Caps(arguments.memory_limit * MIB, arguments.disk * MIB)
    print(f"seed {arguments.seed}, memory cap {caps.memory // MIB} MiB, disks of {arguments.disk} MiB")
    if not can_mount:
        print("This system allows no mounts, so the directories are measured, and the nodes never see a low disk.")
    with Launcher() as launcher:
        cluster = Cluster(arguments.build.resolve(), launcher.directory, caps, "entities" in arguments.workloads)
        for member in cluster.members:
            member.disk.mkdir(mode=0o700)
            if can_mount:
                subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={caps.disk},mode=700", "tmpfs", member.disk],
                               check=True)
                launcher.callback(subprocess.call, ["umount", "--lazy", member.disk])
        for node in cluster.nodes:
            launcher.callback(node.kill)
        soak = Soak(cluster, arguments)
        launcher.callback(soak.finished.set)
        try:
            soak.run()
        except Failure as failure:
            launcher.print_logs()
            for node in cluster.nodes:
                metrics = fetch(HTTP_PORT + node.number, "/metrics", timeout=2).body.get("message", "").splitlines()
                sizes = [line for line in metrics if line.startswith(("quorate_memory_bytes", "quorate_kv_bytes"))]
                print(node.name, sizes)
            sys.exit(f"FAILED with --seed {arguments.seed}: {failure}")
        finally:
            soak.report()


if __name__ == "__main__":
    main()
