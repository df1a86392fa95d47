"""The phases between the soak's rounds, each of which takes the empty store to one limit."""

import http.client
import json
import os
import shutil
import socket
import time
from contextlib import ExitStack

from cluster import ETCD_PORT, MIB, RECOVERY_SECONDS, Failure, Json, Node, Response, retry
from store_workloads import TXN_STEPS_MAX, put_step
from workload import Workload, encode, with_prefix

DISK_RESERVE = 128 * MIB


def grow_ballast(member: Node) -> Response:
    """Succeeds when 80 MiB remain for the member. Until then, makes the disk low, so that the member drops its log."""
    usage = shutil.disk_usage(member.disk)
    wanted = usage.total - DISK_RESERVE - 80 * MIB
    with open(member.disk / "ballast", "ab") as file:
        size = min(wanted, file.tell() + usage.free - DISK_RESERVE + 8 * MIB)
        os.posix_fallocate(file.fileno(), 0, max(1, size))
    return Response(200 if size == wanted else 0, {"missing bytes": wanted - size})


class Limits(Workload):
    def transaction(self, steps: list[Json]) -> Response:
        return self.etcd("kv/txn", success=steps)

    def fill(self, value_bytes: int) -> list[bytes]:
        """Writes until the memory or the disks are full, and returns the keys."""
        keys: list[bytes] = []
        prefix = self.prefix + b"%d/" % self.random.getrandbits(32)
        deadline = time.monotonic() + 2 * RECOVERY_SECONDS
        while time.monotonic() < deadline:
            batch = [prefix + b"%06d" % (len(keys) + number)
                     for number in range(min(TXN_STEPS_MAX, MIB // value_bytes))]
            response = self.transaction([put_step(key, self.value(value_bytes)) for key in batch])
            if "space exceeded" in response.outcome:
                return keys
            keys += batch * response.ok
        raise Failure(f"the store isn't full after {len(keys)} values of {value_bytes} bytes")

    def write_one_key(self, goal: str) -> None:
        key = self.prefix + b"probe/%d" % self.random.getrandbits(32)
        retry(lambda: self.put(key, b"v"), goal)

    def change_value_sizes(self) -> None:
        """Each size has its own size class in the allocator, and the remaining values are spread over all pages."""
        for value_bytes in (3300, 1600, 2300, 1100, 6800, 4800, 20_000):
            self.write_one_key("writing after the deletions")
            deletions = [{"request_delete_range": {"key": encode(key)}}
                         for number, key in enumerate(self.fill(value_bytes)) if number % 8]
            for start in range(0, len(deletions), TXN_STEPS_MAX):
                retry(lambda: self.transaction(deletions[start:start + TXN_STEPS_MAX]), "deleting keys")
        self.clean_up()

    def fill_and_empty_disks(self) -> None:
        """Other files leave so little space that the disks are full before the memory."""
        with ExitStack() as cleanup:
            for member in self.cluster.members:
                cleanup.callback((member.disk / "ballast").unlink)
                retry(lambda: grow_ballast(member), "shrinking the log beside other files")
            self.write_one_key("writing beside other files")
            while self.fill(100_000):
                time.sleep(5)  # The members shrink their logs, which may make room for more data.
            if (refusal := self.cluster.command("kv", "put", "soak/probe", "v")).outcome != "500 storage_full":
                raise Failure(f"the disks aren't full: {refusal.body}")
            self.clean_up()
            self.write_one_key("writing to the emptied disks")
        self.clean_up()

    def watch(self, member: Node, **options: object) -> http.client.HTTPResponse:
        """Returns the stream after the watch has been created. The kernel buffers little of the stream."""
        with socket.socket() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
            connection.settimeout(RECOVERY_SECONDS)
            connection.connect(("127.0.0.1", ETCD_PORT + member.number))
            body = json.dumps({"create_request": {**with_prefix(self.prefix), **options}}).encode()
            connection.sendall(b"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b"
                               % (len(body), body))
            stream = http.client.HTTPResponse(connection)  # Keeps the socket open.
        stream.begin()
        stream.readline()
        return stream

    def stall_watchers(self, member: Node, count: int) -> None:
        """One watcher reads all events, while the other watchers read nothing."""
        with ExitStack() as cleanup:
            events, *_stalled = [cleanup.enter_context(self.watch(member)) for _ in range(count + 1)]
            for _ in range(16):
                steps = [put_step(self.prefix + b"%d" % number, self.value(100_000)) for number in range(8)]
                written = retry(lambda: self.transaction(steps), "writing beside stalled watchers").body["header"]
                seen = 0
                while seen < int(written["revision"]):
                    result = json.loads(events.readline() or "{}").get("result", {})
                    if "events" not in result:
                        raise Failure(f"a reading watcher has lost its watch: {result}")
                    seen = int(result["events"][-1]["kv"]["mod_revision"])
        self.clean_up()
