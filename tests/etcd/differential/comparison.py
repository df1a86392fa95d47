"""Runs one seed: sends the same requests to etcd and quorate, and compares the responses."""

import json
import random
import time
from collections import Counter
from dataclasses import dataclass
from typing import Any, Generator

import known_differences as known
from random_requests import RandomRequests, StoreState
from servers import TIMEOUT_SECONDS, Failure, Json, Server, encode, wait_until

ALL_KEYS = {"key": encode(b"\0"), "range_end": encode(b"\0")}
# The revision in these headers is the newest that the member happens to know.
MEMBER_LOCAL_HEADERS = ("lease/grant", "lease/timetolive", "lease/keepalive", "lease/leases", "watch")


def normalize(path: str, response: Json) -> Json:
    """Removes what identifies the server, and sorts the lists whose order etcd leaves open."""
    response = response.get("result", response)
    if "header" in response:
        response["header"] = {} if path in MEMBER_LOCAL_HEADERS else {"revision": response["header"].get("revision")}
    if "keys" in response:
        response["keys"].sort()
    if "leases" in response:
        response["leases"].sort(key=lambda lease: lease["ID"])
    return response


def first_difference(expected: Any, actual: Any, where: str = "response") -> str:
    if isinstance(expected, dict) and isinstance(actual, dict) and ("code" in expected) == ("code" in actual):
        name = max(name for name in {**expected, **actual} if expected.get(name) != actual.get(name))
        return first_difference(expected.get(name), actual.get(name), f"{where}.{name}")
    if isinstance(expected, list) and isinstance(actual, list):
        for index, (left, right) in enumerate(zip(expected + [None], actual + [None])):
            if left != right:
                return first_difference(left, right, f"{where}[{index}]")
    return f"at {where}\n  etcd:    {json.dumps(expected):.1500}\n  quorate: {json.dumps(actual):.1500}"


def require_equal(path: str, request: Json, expected: Any, actual: Any) -> None:
    if expected != actual:
        raise Failure(f"/v3/{path} {json.dumps(request):.8000}\ndiffers {first_difference(expected, actual)}")


@dataclass
class OpenWatch:
    request: Json
    streams: list[Generator[Json, None, None]]  # etcd's, then quorate's.


def read_events(stream: Generator[Json, None, None], last_revision: int) -> list[Json]:
    """Returns the events up to the revision, or the cancellation. The servers may group events differently."""
    events: list[Json] = []
    while not events or int(events[-1]["kv"]["mod_revision"]) < last_revision:
        response = normalize("watch", next(stream))
        if "canceled" in response or "error" in response:
            return events + [response]
        events += response.get("events", [])
    return [event for event in events if int(event["kv"]["mod_revision"]) <= last_revision]


class Comparison:
    def __init__(self, seed: int, etcd: Server, members: list[Server]) -> None:
        self.random = random.Random(seed)
        self.etcd, self.members = etcd, members
        self.state = StoreState()
        self.requests = RandomRequests(self.random, self.state)
        self.watches: list[OpenWatch] = []
        self.lease_renewed_at: dict[int, float] = {}
        self.counts: Counter[str] = Counter()
        self.tolerated: Counter[str] = Counter()

    def run(self, request_count: int, with_large_requests: bool) -> None:
        for server in (self.etcd, *self.members):
            wait_until(server.is_ready, f"{server.name} serves")
        restart_at = self.random.randrange(request_count // 4, request_count)
        for number in range(request_count):
            if number == restart_at:
                self.restart_members()
            if self.requests.chance(0.03):
                self.open_watch()
            if self.requests.chance(0.02):
                self.finish_watches()
            self.compare(*self.requests.next())
        self.finish_watches()
        for path, request in self.requests.large_requests() if with_large_requests else []:
            self.compare(path, request)
        self.compare_final_state()

    def compare(self, path: str, request: Json) -> None:
        if path == "kv/compaction":
            self.finish_watches()  # Otherwise the compaction would race with their delivery.
        self.compare_at(self.random.choice(self.members), path, request)

    def compare_at(self, member: Server, path: str, request: Json) -> None:
        self.counts[path] += 1
        sent_at = time.monotonic()
        actual = normalize(path, member.call(path, request))
        if known.is_put_after_delete(request, actual):
            self.tolerated[known.PUT_AFTER_DELETE] += 1
            return
        etcd_request = known.with_quorates_lease_order(request, self.leases_of)
        if etcd_request != request:
            self.tolerated[known.NEGATIVE_LEASE] += 1
        expected = normalize(path, self.etcd.call(path, etcd_request))
        if expected != actual and (equivalent := known.without_negative_revisions(etcd_request, expected)):
            self.tolerated[known.NEGATIVE_REVISION] += 1
            expected = normalize(path, self.etcd.call(path, equivalent))
        if path == "lease/timetolive" and request["ID"] in self.state.leases and "grantedTTL" in actual:
            self.check_remaining_ttl(request, expected, actual)
        # A follower may serve a serializable read before it has applied the last write.
        while not self.matches(path, request, expected, actual):
            if not self.may_be_stale(path, request) or time.monotonic() > sent_at + TIMEOUT_SECONDS / 4:
                require_equal(path, request, expected, actual)
            time.sleep(0.05)
            actual = normalize(path, member.call(path, request))
        if "code" not in expected:
            self.record(path, request, expected, sent_at)

    def leases_of(self, comparison: Json) -> list[int]:
        """Returns the lease id of each key in the comparison's range, according to etcd."""
        keys = {name: comparison[name] for name in ("key", "range_end") if name in comparison}
        return [int(entry.get("lease", 0)) for entry in self.etcd.call("kv/range", keys).get("kvs", [])]

    def may_be_stale(self, path: str, request: Json) -> bool:
        steps = request.get("success", []) + request.get("failure", [])
        reads = [request] if path == "kv/range" else [step.get("request_range", {}) for step in steps]
        return len(self.members) > 1 and bool(reads) and all("serializable" in read for read in reads)

    def matches(self, path: str, request: Json, expected: Json, actual: Json) -> bool:
        if expected == actual:
            return True
        if "code" in actual:
            rule = known.rule_for_error(path, request, expected, actual, self.state)
        else:
            is_tie = known.adopt_tie_order(path, request, expected, actual) and expected == actual
            rule = known.SORT_TIES if is_tie else None
        if rule:
            self.tolerated[rule] += 1
        return rule is not None

    def check_remaining_ttl(self, request: Json, expected: Json, actual: Json) -> None:
        """Accepts any remaining TTL that the time since the last renewal explains."""
        elapsed = time.monotonic() - self.lease_renewed_at[request["ID"]]
        granted = int(expected["grantedTTL"])
        if granted - elapsed - 2 <= int(actual.get("TTL", 0)) <= granted + 2:
            actual["TTL"] = expected["TTL"]

    def record(self, path: str, request: Json, response: Json, sent_at: float) -> None:
        self.state.revision = int(response["header"].get("revision", self.state.revision))
        if path == "kv/compaction":
            self.state.compacted = request["revision"]
        elif path == "lease/revoke":
            self.state.leases.remove(request["ID"])
        elif path in ("lease/grant", "lease/keepalive") and "TTL" in response:
            self.state.leases.add(request["ID"])
            self.lease_renewed_at[request["ID"]] = sent_at

    def open_watch(self) -> None:
        self.counts["watch"] += 1
        request = self.requests.watch()
        request["key"] = request["key"] or encode(b"\0")
        member = self.random.choice(self.members)
        wait_until(lambda: self.has_caught_up(member), f"{member.name} has caught up")
        streams = [server.stream("watch", {"create_request": request}) for server in (self.etcd, member)]
        expected, actual = (normalize("watch", next(stream)) for stream in streams)
        require_equal("watch", request, expected, actual)
        if "canceled" not in expected:
            self.watches.append(OpenWatch(request, streams))

    def has_caught_up(self, member: Server) -> bool:
        """Returns whether the member has applied the last write and the last compaction."""
        read = {"key": encode(b"any"), "serializable": True}
        if self.state.compacted > 1 and "code" not in member.call(
                "kv/range", {**read, "revision": self.state.compacted - 1}):
            return False
        return int(member.call("kv/range", read)["header"]["revision"]) == self.state.revision

    def finish_watches(self) -> None:
        """Ends each watch with an event that passes its filter, and compares all events up to that event."""
        while self.watches:
            watch = self.watches.pop()
            last_key = {"key": watch.request["key"]}
            self.compare("kv/put", last_key)
            if watch.request.get("filters") == ["NOPUT"]:
                self.compare("kv/deleterange", last_key)
            expected, actual = (read_events(stream, self.state.revision) for stream in watch.streams)
            self.counts["events"] += len(expected)
            if known.adopt_events_at_compaction(expected, actual, self.state.compacted, self.exists_at_compaction):
                self.tolerated[known.WATCH_AT_COMPACTION] += 1
            if known.adopt_previous_in_txn(expected, actual, watch.request.get("filters", [])):
                self.tolerated[known.PREVIOUS_IN_TXN] += 1
            require_equal("watch", watch.request, expected, actual)
            for stream in watch.streams:
                stream.close()

    def exists_at_compaction(self, key: str) -> bool:
        return "kvs" in self.etcd.call("kv/range", {"key": key, "revision": self.state.compacted})

    def restart_members(self) -> None:
        self.finish_watches()
        victims = self.random.sample(self.members, self.random.choice((1, len(self.members))))
        for member in victims:
            member.process.kill()
        for member in victims:
            member.start()
        for member in self.members:
            wait_until(member.is_ready, f"{member.name} serves after the restart")

    def compare_final_state(self) -> None:
        for member in self.members:
            self.compare_at(member, "kv/range", {**ALL_KEYS, "serializable": True})
            self.compare_at(member, "kv/range", {**ALL_KEYS, "revision": max(self.state.compacted, 1)})
        self.compare("lease/leases", {})
        for lease in sorted(self.state.leases):
            self.compare("lease/timetolive", {"ID": lease, "keys": True})
