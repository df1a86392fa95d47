"""Tells an overloaded machine from a node that blocks its own heartbeats, by the kernel's scheduler statistics."""

import os
import time
from collections import deque
from dataclasses import dataclass
from pathlib import Path

CONSENSUS_THREAD = "caf.multiplexer"
LOOKBACK_SECONDS = 6  # An election follows its cause by up to two election timeouts, and is seen a little later.
BLOCKING_CPU_SECONDS = 0.8  # Most of the election timeout.
STARVED_SECONDS = 0.2  # The rest of the election timeout.


@dataclass
class ThreadTimes:
    """A thread's totals at the last sample, and its share of them since it last slept."""

    running: float
    waiting: float
    busy_running: float = 0
    busy_waiting: float = 0


@dataclass
class Sample:
    at: float
    elapsed: float
    overslept: float  # How late the soak's own sampling thread woke up.
    cluster_cpu: float
    longest_run: float  # The most CPU time that a consensus thread has used without sleeping.
    longest_wait: float  # The longest time that such a thread has waited for a processor without sleeping.


class OverloadDetector:
    def __init__(self) -> None:
        self.threads: dict[Path, ThreadTimes] = {}
        self.process_cpu: dict[int, float] = {}
        self.samples: deque[Sample] = deque(maxlen=200)

    def sample(self, pids: list[int], at: float, elapsed: float, overslept: float) -> None:
        sample = Sample(at, elapsed, overslept, 0, 0, 0)
        for pid in pids:
            try:
                self.sample_process(pid, sample)
            except OSError:
                pass  # The process or one of its threads has just exited.
        self.samples.append(sample)

    def sample_process(self, pid: int, sample: Sample) -> None:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        cpu = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
        sample.cluster_cpu += cpu - self.process_cpu.get(pid, cpu)
        self.process_cpu[pid] = cpu
        for task in self.consensus_threads(pid):
            running, waiting = (int(field) / 1e9 for field in (task / "schedstat").read_text().split()[:2])
            before, now = self.threads.get(task), ThreadTimes(running, waiting)
            if before:
                now.busy_running, now.busy_waiting = running - before.running, waiting - before.waiting
                # The kernel adds a wait to the total only when the wait ends, so a runnable thread counts as busy.
                is_runnable = (task / "stat").read_text().rpartition(")")[2].split()[0] == "R"
                sample.longest_run = max(sample.longest_run, before.busy_running + now.busy_running)
                sample.longest_wait = max(sample.longest_wait, before.busy_waiting + now.busy_waiting)
                if is_runnable:
                    now.busy_running += before.busy_running
                    now.busy_waiting += before.busy_waiting
                else:
                    now.busy_running = now.busy_waiting = 0
            self.threads[task] = now

    def consensus_threads(self, pid: int) -> list[Path]:
        """Returns the threads with that name. Threads that the consensus thread has started inherit its name."""
        return [task for task in Path(f"/proc/{pid}/task").iterdir()
                if task in self.threads or (task / "comm").read_text().strip() == CONSENSUS_THREAD]

    def is_computing(self, since: float) -> bool:
        """Returns whether a consensus thread was busy at the last sample, or that sample is too old to tell."""
        last = self.samples[-1] if self.samples else None
        return not last or last.at < since or last.longest_run + last.longest_wait >= STARVED_SECONDS

    def judge(self, seen_at: float) -> tuple[bool, str]:
        """Returns whether overload explains the election seen at the monotonic time `seen_at`, and the evidence."""
        # On a busy machine, a long computation may still be in progress, and hasn't had much CPU time yet.
        while time.monotonic() < seen_at + LOOKBACK_SECONDS and self.is_computing(seen_at):
            time.sleep(0.2)
        recent = [sample for sample in list(self.samples) if sample.at > seen_at - LOOKBACK_SECONDS]
        if not recent:
            return True, f"the soak itself hasn't run for {LOOKBACK_SECONDS} s"
        run, wait = max(each.longest_run for each in recent), max(each.longest_wait for each in recent)
        overslept = max(each.overslept for each in recent)
        share = sum(each.cluster_cpu for each in recent) / sum(each.elapsed for each in recent) / len(
            os.sched_getaffinity(0))
        # A cluster that uses most of the machine starves its own threads, which is no excuse.
        is_overload = run < BLOCKING_CPU_SECONDS and max(wait, overslept) >= STARVED_SECONDS and share < 0.7
        return is_overload, (
            f"a consensus thread ran for {run:.1f} s and waited {wait:.1f} s for a processor without sleeping, "
            f"the soak woke up {overslept:.1f} s late, and the cluster used {share:.0%} of the processors")
