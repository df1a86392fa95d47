"""Short tests of real nodes with damaged files, interrupted backups and little memory: limits_test.py BUILD TEST."""

import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterable

from cluster import HTTP_PORT, MIB, Caps, Cluster, Launcher, Process, fetch, retry, wait_until
from limit_phases import Limits
from workload import with_prefix


class SingleNode(unittest.TestCase):
    def setUp(self) -> None:
        self.launcher = self.enterContext(Launcher())
        self.cluster = Cluster(Path(sys.argv[1]), self.launcher.directory, Caps(256 * MIB, 0), False, size=1)
        self.node = self.cluster.members[0]
        self.addCleanup(self.node.kill)
        self.node.start()
        self.client = Limits(self.cluster, "", 0, MIB)
        self.put_mebibytes(12)

    def put_mebibytes(self, count: int) -> None:
        for number in range(count):
            retry(lambda: self.client.put(self.client.prefix + b"%d" % number, self.client.value(MIB)), "writing")

    def take_snapshot(self) -> None:
        self.client.write_one_key("writing")
        saved = self.cluster.command("backup", "save", os.devnull)
        self.assertTrue(saved.ok, saved.body)
        self.client.write_one_key("writing after the snapshot")

    def start_stalled_backup(self) -> Process:
        command = [self.cluster.quorate, "backup", "save", "-", "--address", self.cluster.addresses]
        backup = self.launcher.start_process("backup", command, stdout=subprocess.PIPE)
        self.assertTrue(backup.stdout and backup.stdout.read(MIB))
        return backup

    def a_backup_follows_a_killed_backup(self) -> None:
        self.start_stalled_backup().kill()
        self.take_snapshot()

    def a_backup_survives_a_paused_pipe(self) -> None:
        backup = self.start_stalled_backup()
        time.sleep(32)  # Longer than the node keeps a download without requests.
        self.assertGreater(len(backup.communicate()[0]), 10 * MIB)
        self.assertEqual(backup.returncode, 0)

    def the_unused_snapshot_file_may_be_deleted(self) -> None:
        self.take_snapshot()
        self.take_snapshot()
        time.sleep(1)  # The node releases the older file in a tick.
        older, _ = sorted(self.node.disk.glob("image-*"))
        older.unlink()
        self.take_snapshot()

    def damage_snapshot(self) -> None:
        with open(max(self.node.disk.glob("image-*")), "r+b") as image:
            image.seek(9 * MIB + MIB // 2)
            image.write(b"damage")

    def the_replacement_of_a_damaged_snapshot_is_logged(self) -> None:
        backup = self.start_stalled_backup()
        self.damage_snapshot()
        backup.communicate()
        self.assertNotEqual(backup.returncode, 0)
        wait_until(lambda: "event=storage_damaged" in self.node.log.read_text(), "the damage is logged")

    def a_damaged_snapshot_is_diagnosed(self) -> None:
        self.put_mebibytes(48)  # The snapshot replaces the start of this log.
        self.take_snapshot()
        self.node.kill()
        self.damage_snapshot()
        report = subprocess.run([self.cluster.quorate, "recover", "inspect", self.node.disk], capture_output=True)
        self.assertIn(b"the snapshot file fails its checksum", report.stdout)
        self.node.start()
        wait_until(lambda: "quorate_halted 1" in fetch(HTTP_PORT + 1, "/metrics").body["message"], "the metrics say so")
        wait_until(self.is_idle, "the threads are idle")

    def is_idle(self) -> bool:
        def used_ticks() -> int:
            fields = Path(f"/proc/{self.node.process and self.node.process.pid}/stat").read_text().split()
            return int(fields[13]) + int(fields[14])
        before = used_ticks()
        time.sleep(1)
        return used_ticks() - before < os.sysconf("SC_CLK_TCK") / 10

    def a_revision_beyond_the_event_budget_reaches_all_watchers(self) -> None:
        self.put_mebibytes(70)
        streams = [self.client.watch(self.node, prev_kv=True) for _ in range(2)]
        self.client.clean_up()
        with ThreadPoolExecutor() as pool:
            self.assertEqual([line.count(b"prev_kv") for line in pool.map(next, streams)], [70, 70])

    def stalled_watchers_are_closed_until_the_event_budget_suffices(self) -> None:
        streams = [self.client.watch(self.node) for _ in range(20)]
        self.put_mebibytes(16)
        time.sleep(18)  # Between the timeout for a stalled stream, and the kernel's timeout for its connection.

        def count_events(stream: Iterable[bytes]) -> int:
            count = 0
            for line in stream:
                count += line.count(b'"kv"')
                if count >= 16 or b"too many unsent responses" in line:
                    return count
            raise AssertionError("a stream has ended without its error")
        counts = [count_events(stream) for stream in streams]
        self.assertLess(min(counts), 16)
        self.assertGreaterEqual(max(counts), 16)

    def a_range_that_cannot_fit_is_refused(self) -> None:
        self.put_mebibytes(160)
        self.node.kill()
        self.node.command = ["prlimit", f"--data={768 * MIB}", *self.node.command[2:]]
        self.node.start()
        everything = with_prefix(self.client.prefix)
        retry(lambda: self.client.etcd("kv/range", **everything, limit=8), "reading a page")
        self.assertIn("Read it in pages", self.client.etcd("kv/range", **everything).body.get("message", ""))
        self.client.write_one_key("writing after the refusal")


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(SingleNode(sys.argv[2])).wasSuccessful())
