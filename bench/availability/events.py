"""The events, with their targets. Each event also undoes its fault, so the figures include the recovery."""

import os
import threading
import time
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timezone
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM
from typing import Callable, Iterator, Optional

from deployment import Deployment, Host, hosts
from figures import Outage
from relay import Relay


class Faults:
    def __init__(self, deployment: Deployment, seconds: float) -> None:
        self.deployment, self.seconds = deployment, seconds
        self.origin = time.monotonic()  # Pauses count from here.
        self.outages: list[Outage] = []
        self.shard_moves: Optional[int] = None

    def log(self, text: str) -> None:
        with open(self.deployment.logs / "events.log", "a") as log:
            print(datetime.now(timezone.utc).isoformat(timespec="milliseconds"), text, file=log)

    def insert_relay(self) -> None:
        self.relay = Relay(self.deployment.hosts)
        threading.Thread(target=self.relay.run, daemon=True).start()

    def hold(self) -> None:
        time.sleep(self.seconds)
        self.log("the fault ends")

    def stop(self, number: int, *victims: Host) -> None:
        for host in victims:
            self.log(f"{host.name} gets {number!r}")
            host.signal(number)
        for host in victims:
            host.await_exit(number)
            self.log(f"{host.name} has exited")

    @contextmanager
    def outage(self, *victims: Host) -> Iterator[None]:
        start = time.monotonic()
        yield
        self.outages += [Outage(x.name, start, time.monotonic()) for x in victims]

    @contextmanager
    def counting_moves(self) -> Iterator[None]:
        def acquired() -> int:
            return int(sum(x.metric("quorate_shards_acquired_total") for x in self.deployment.hosts))

        before = acquired()
        yield
        self.deployment.settle()
        self.shard_moves = acquired() - before

    def nothing(self) -> None:
        with self.counting_moves():
            self.hold()

    def rolling_restart(self) -> None:
        for host in self.deployment.hosts:
            self.log(f"{host.name} restarts")
            host.restart()

    def scale(self) -> None:
        self.deployment.extra.start()
        self.deployment.extra.wait_until_ready()
        self.deployment.settle()
        time.sleep(2)  # The new process gets its share of the load.
        self.stop(SIGTERM, self.deployment.extra)

    def blue_green(self, at_once: bool) -> None:
        """The old members never return, so their disks might as well be deleted."""
        old = self.deployment.members
        for host in self.deployment.unused:
            host.start()
        for host in self.deployment.unused:
            host.wait_until_ready()
        time.sleep(2)  # haproxy notices the new processes.
        self.deployment.adopt_unused_hosts()
        for victims in [old] if at_once else [[x] for x in old]:
            self.stop(SIGTERM, *victims)

    def kill(self, host: Host) -> None:
        with self.outage(host):
            self.stop(SIGKILL, host)
            self.hold()
        host.start()

    def restart(self, *victims: Host) -> None:
        with self.outage(*victims):
            self.stop(SIGKILL, *victims)
        for host in victims:
            host.start()

    def restart_all(self) -> None:
        self.restart(*self.deployment.hosts)
        self.log(f"{self.deployment.leader().name} leads")
        self.origin = time.monotonic()

    def freeze(self, host: Host) -> None:
        with self.outage(host):
            host.signal(SIGSTOP)
            self.hold()
        host.signal(SIGCONT)

    def power_off(self, host: Host) -> None:
        with self.outage(host):
            hosts.shell(f"ip link set {host.link} nomaster")  # First, so that no peer sees a connection close.
            self.stop(SIGKILL, host)
            self.hold()
        hosts.shell(f"ip link set {host.link} master hub")
        host.start()

    def cut(self, *pair: Host) -> None:
        with self.counting_moves():
            hosts.shell(";".join(f"bridge link set dev {x.link} isolated on" for x in pair))
            self.hold()
            hosts.shell(";".join(f"bridge link set dev {x.link} isolated off" for x in pair))

    def impair(self, delay: float = 0, loss: float = 0) -> None:
        with self.counting_moves():
            self.relay.delay, self.relay.loss = delay, loss
            self.hold()
            self.relay.delay, self.relay.loss = 0, 0

    def saturate_cpus(self) -> None:
        with self.counting_moves():
            loops = [self.deployment.network.start_process("busy", ["sh", "-c", "while :; do :; done"])
                     for _ in range(4 * len(os.sched_getaffinity(0)))]
            self.hold()
            for loop in loops:
                loop.kill()


@dataclass
class Event:
    kind: str
    inject: Callable[..., None]  # Takes the Faults, and a host for each role.
    roles: list[str]
    target_s: Optional[float] = None
    forbidden: tuple[str, ...] = ("failed_keyed",)  # The figures that must be 0, except at the failed process.
    needs_relay: bool = False
    runs_alone: bool = False

    @property
    def name(self) -> str:
        return "-".join([self.kind, *self.roles])


def events_of(layout: str) -> Iterator[Event]:
    has_workers = layout == "workers"
    any_failure = ("failed_keyed", "failed_unkeyed")
    yield Event("healthy", Faults.nothing, [], forbidden=any_failure)
    yield Event("rolling-restart", Faults.rolling_restart, [], forbidden=any_failure)
    yield Event("scale", Faults.scale, [], forbidden=any_failure)
    if not has_workers:
        yield Event("blue-green-in-turn", lambda x: x.blue_green(at_once=False), [], forbidden=any_failure)
        yield Event("blue-green-at-once", lambda x: x.blue_green(at_once=True), [], forbidden=any_failure)
    for role in ["leader", "follower"] + ["worker"] * has_workers:
        yield Event("kill", Faults.kill, [role], 1)
        yield Event("kill-restart", Faults.restart, [role], 1)
        yield Event("freeze", Faults.freeze, [role], 4)
        yield Event("power-off", Faults.power_off, [role], 2 if has_workers and role == "follower" else 4)
    owner = "worker" if has_workers else "follower"
    yield Event("cut", Faults.cut, [owner, owner], 5)
    yield Event("cut", Faults.cut, ["leader", owner], 5)
    yield Event("kill-restart-all", Faults.restart_all, [], 1, forbidden=())
    yield Event("noise-delay", lambda x: x.impair(delay=0.02), [], forbidden=(), needs_relay=True)
    yield Event("noise-loss", lambda x: x.impair(loss=0.01), [], forbidden=(), needs_relay=True)
    if not has_workers:
        yield Event("noise-cpu", Faults.saturate_cpus, [], forbidden=(), runs_alone=True)
