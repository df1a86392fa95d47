"""Watches the processes for exhausted caps, exits, halts and elections."""

import os
import re
import shutil
import threading
import time
from collections import Counter
from datetime import datetime
from pathlib import Path
from typing import Optional

from cluster import MIB, Cluster, Failure, Node
from overload import LOOKBACK_SECONDS, OverloadDetector

SAMPLE_SECONDS = 0.2
DISK_FULL_BYTES = 2 * MIB  # Less than the largest value.
DISK_EVENT = re.compile(r"^time=(\S+)Z level=\w+ event=disk room=", re.MULTILINE)


def directory_bytes(directory: Path) -> int:
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            try:
                total += os.stat(os.path.join(folder, name)).st_blocks * 512
            except FileNotFoundError:
                pass
    return total


class Monitor:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.overload = OverloadDetector()
        self.peak_memory: Counter[str] = Counter()
        self.peak_disk: Counter[str] = Counter()
        self.peak_file_pages: Counter[int] = Counter()
        self.excused_elections = 0
        self.lock = threading.Lock()
        self.expected_term: Optional[int] = None  # None during a fault, until the cluster has recovered.

    def expect_term(self, term: Optional[int]) -> None:
        with self.lock:
            self.expected_term = term

    def watch_resources(self, stop: threading.Event) -> None:
        last_sample = asleep_since = time.monotonic()
        while not stop.wait(SAMPLE_SECONDS):
            now = time.monotonic()
            pids = [process.pid for member in self.cluster.members if (process := member.process)]
            self.overload.sample(pids, now, now - last_sample, now - asleep_since - SAMPLE_SECONDS)
            for node in self.cluster.nodes:
                self.check_process(node)
            for member in self.cluster.members:
                self.check_disk(member)
            last_sample, asleep_since = now, time.monotonic()

    def check_process(self, node: Node) -> None:
        cap = self.cluster.caps.memory + node.update_port_allowance()
        process = node.process
        if not process:
            return
        if process.poll() is not None and node.process is process:
            raise Failure(f"{node.name} has exited with {process.returncode}")
        try:
            lines = Path(f"/proc/{process.pid}/status").read_text().splitlines()
        except OSError:
            return
        sizes = {line.split(":")[0]: int(line.split()[1]) << 10 for line in lines if line.endswith(" kB")}
        # The high-water mark includes peaks between samples. Mapped files don't count, because they can be evicted.
        self.peak_file_pages[process.pid] = max(self.peak_file_pages[process.pid], sizes.get("RssFile", 0))
        peak = max(sizes.get("RssAnon", 0), sizes.get("VmHWM", 0) - self.peak_file_pages[process.pid])
        self.peak_memory[node.name] = max(self.peak_memory[node.name], peak)
        if peak > cap:
            raise Failure(f"{node.name} has used {peak // MIB} MiB of memory; the cap is {cap // MIB} MiB")

    def check_disk(self, member: Node) -> None:
        used = shutil.disk_usage(member.disk).used if member.disk.is_mount() else directory_bytes(member.disk)
        self.peak_disk[member.name] = max(self.peak_disk[member.name], used)
        if used > self.cluster.caps.disk - DISK_FULL_BYTES:
            raise Failure(f"{member.name} has filled its disk of {self.cluster.caps.disk // MIB} MiB")

    def watch_status(self, node: Node, stop: threading.Event) -> None:
        while not stop.wait(0.5):
            status = node.status()
            if status and status["halted"]:
                raise Failure(f"{node.name} has halted: {status['halted']}")
            if status:
                self.check_term(status["term"] or 0)

    def check_term(self, term: int) -> None:
        with self.lock:
            if self.expected_term is None or term <= self.expected_term:
                return
            self.expected_term = term
            seen_at = time.monotonic()
            # The load that fills a disk also looks like overload, so the disks are checked first.
            if self.has_recent_disk_event():
                print(f"A low disk explains the leadership transfer to term {term}.", flush=True)
                return
            is_overload, evidence = self.overload.judge(seen_at)
            if not is_overload:
                raise Failure(f"an election without a fault has started term {term}: {evidence}")
            print(f"The machine is overloaded, which explains the election of term {term}: {evidence}", flush=True)
            self.excused_elections += 1

    def has_recent_disk_event(self) -> bool:
        """Returns whether a disk has just become low, or has recovered, so that its member can take over."""
        since = time.time() - LOOKBACK_SECONDS
        time.sleep(1)  # The log line may follow the transfer.
        return any(datetime.fromisoformat(f"{logged_at}+00:00").timestamp() >= since
                   for member in self.cluster.members
                   for logged_at in DISK_EVENT.findall(member.log.read_text(errors="replace")))

    def summary(self) -> str:
        return (f"peak memory {max(self.peak_memory.values(), default=0) // MIB} MiB, "
                f"of recover inspect {self.cluster.peak_inspect_memory // MIB} MiB, "
                f"peak disk {max(self.peak_disk.values(), default=0) // MIB} MiB, "
                f"{self.excused_elections} elections by overload")
