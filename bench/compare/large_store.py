#!/usr/bin/env python3
"""Measures a member's peak memory while a large store is snapshotted, transferred, reloaded, backed up and restored."""
import argparse
import contextlib
import pathlib
import re
import sys
import threading
import time
from typing import Callable, Iterator

sys.dont_write_bytecode = True  # The modules are in the source tree.

from peers.etcd_protocol import QuorateLikeEtcd  # noqa: E402
from peers.load import figures_of  # noqa: E402
from peers.quorate import page_text  # noqa: E402
from peers.system import PROJECT  # noqa: E402
from stage import Failure, Stage, wait_for  # noqa: E402

TIMEOUT_SECONDS = 1200
KEYS_PER_TRANSACTION = 50


def anonymous_mb(pid: int | None) -> float:
    """Returns 0 if the process isn't running."""
    try:
        found = re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    except OSError:
        return 0
    return int(found[1]) * 1024 / 1e6 if found else 0


@contextlib.contextmanager
def phase(name: str, pid: Callable[[], int | None]) -> Iterator[None]:
    """Prints the duration of the block, and the peak memory of a process meanwhile."""
    samples = [0.0]
    done = threading.Event()

    def sample() -> None:
        while not done.wait(0.03):
            samples.append(anonymous_mb(pid()))

    sampler = threading.Thread(target=sample)
    began = time.monotonic()
    sampler.start()
    try:
        yield
    finally:
        done.set()
        sampler.join()
    print(f"{name:<16}{max(samples):9.0f} MB{time.monotonic() - began:9.1f} s", flush=True)


class LargeStore(QuorateLikeEtcd):
    """Three members, and the operations that move all of their data."""

    def more_options(self, which: int) -> list[str]:
        # The entry count corresponds to the default with single puts.
        return [*super().more_options(which), "--history-on-disk", "0s", "--snapshot-entries", "200"]

    def pid(self, which: int) -> int | None:
        server = self.servers[which] if which < len(self.servers) else None
        return server.pid if server else None

    def metric(self, which: int, name: str) -> float:
        """Returns 0 if the server doesn't answer."""
        self.check_alive()
        text = page_text(self.pages[which], "/metrics") or ""
        found = re.search(rf"^quorate_{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE)
        return float(found[1]) if found else 0

    def write_all_keys(self, keys: int, value_bytes: int) -> None:
        words = [self._etcd_load, "fill", "--endpoints", self.endpoints[self.wait_for_leader()], "--clients", 16]
        words += ["--keys", keys, "--batch", KEYS_PER_TRANSACTION, "--value-bytes", value_bytes]
        figures_of("etcd_load", self.stage.run(words, TIMEOUT_SECONDS), ("errors",))  # Raises if a write failed.

    def write_until_snapshot(self, which: int, keys: int, value_bytes: int) -> None:
        """A snapshot is due at a log of twice its size. It includes the history, so a small store needs more writes."""
        def has_snapshot() -> bool:
            if self.metric(which, "snapshot_index"):
                return True
            self.write_all_keys(keys, value_bytes)
            return False

        wait_for("a snapshot", has_snapshot, TIMEOUT_SECONDS)

    def wait_until_caught_up(self, which: int) -> None:
        committed = wait_for("a leader's answer", lambda: self.metric(self.wait_for_leader(), "commit_index"))
        wait_for("catching up", lambda: self.metric(which, "applied_index") >= committed, TIMEOUT_SECONDS, 0.1)

    def kill(self, which: int) -> None:
        self.stage.end(self.servers[which])
        self.servers[which] = None

    def measure(self, keys: int, value_bytes: int) -> None:
        self.write_all_keys(keys, value_bytes)
        leader = self.wait_for_leader()
        follower = (leader + 1) % len(self.servers)
        with phase("idle", lambda: self.pid(leader)):
            time.sleep(1)
        self.kill(follower)
        with phase("snapshots", lambda: self.pid(leader)):
            for _ in range(4):
                self.write_all_keys(keys, value_bytes)
        self.write_until_snapshot(leader, keys, value_bytes)
        with phase("late follower", lambda: self.pid(follower)):
            self.start_server(follower)
            self.wait_until_caught_up(follower)
        self.kill(follower)
        with phase("restart", lambda: self.pid(follower)):
            self.start_server(follower)
            self.wait_until_caught_up(follower)
        backup = self.stage.directory / "backup"
        with phase("backup", lambda: self.pid(leader)):
            self.stage.run([self._quorate, "backup", "save", backup, "--from", self._addresses[leader],
                            "--address", self._addresses[leader]], TIMEOUT_SECONDS)
        added = len(self.servers)
        with phase("new member", lambda: self.pid(added)):
            self.take_in(1)
            self.wait_until_caught_up(added)
        self.stop()
        restore = self.stage.begin([self._quorate, "backup", "restore", backup, "--name", "restored",
                                    "--data-dir", self.stage.directory / "restored"])
        with phase("restore", lambda: restore.pid):
            self.stage.result(restore, TIMEOUT_SECONDS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000, help=f"a multiple of {KEYS_PER_TRANSACTION}")
    parser.add_argument("--value-bytes", type=int, default=200, help="the size of each value")
    parser.add_argument("--binaries", type=pathlib.Path, default=PROJECT / "build/release", help="the build directory")
    parser.add_argument("--directory", type=pathlib.Path, default=PROJECT / "build", help="the parent of the data")
    options = parser.parse_args()
    try:
        with Stage(options.directory) as stage:
            cluster = LargeStore(stage, options.binaries)
            cluster.prepare()
            cluster.start()
            cluster.measure(options.keys, options.value_bytes)
    except Failure as failure:
        sys.exit(f"large_store: {failure}")


if __name__ == "__main__":
    main()
