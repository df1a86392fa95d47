"""Generates the requests of a seed. There are few keys, so that requests overlap."""

import random
from dataclasses import dataclass, field
from typing import Callable

from servers import Json, encode

DIRECTORIES = (b"a/", b"b/", b"c/", b"\xff/")
NAMES = (b"", b"0", b"0\0", b"1", b"10", b"2", b"x", b"\x80", b"\xff")
VALUES = (b"", b"\0", b"v", b"w", b"vv", b"\xfe", b"long" * 20)
LEASE_IDS = (1, 2, 3, 7, 2**63 - 1, -5)
# No lease expires during a seed, and the TTLs are far enough apart to tell which grant a remaining TTL belongs to.
LEASE_TTLS = (10_000, 50_000, 1_000_000)


@dataclass
class StoreState:
    """The state of the store according to etcd's responses."""

    revision: int = 1
    compacted: int = 0
    leases: set[int] = field(default_factory=set)


class RandomRequests:
    def __init__(self, generator: random.Random, state: StoreState) -> None:
        self.random, self.state = generator, state
        self.invalid_share = 0.0

    def next(self) -> tuple[str, Json]:
        """Returns a path of the gateway and a request."""
        self.invalid_share = 0.25 if self.chance(0.08) else 0.0
        kinds: list[tuple[str, Callable[[], Json], int]] = [
            ("kv/put", self.put, 24), ("kv/range", self.range, 24), ("kv/deleterange", self.delete, 3),
            ("kv/txn", self.txn, 36), ("kv/txn", self.wide_txn, 2), ("kv/compaction", self.compaction, 1),
            ("lease/grant", self.grant, 4), ("lease/revoke", lambda: {"ID": self.lease()}, 2),
            ("lease/timetolive", lambda: {"ID": self.lease(), "keys": self.chance(0.7)}, 3),
            ("lease/keepalive", lambda: {"ID": self.lease()}, 1), ("lease/leases", dict, 1)]
        path, generate, _ = self.random.choices(kinds, [weight for _, _, weight in kinds])[0]
        return path, generate()

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def flags(self, **probabilities: float) -> Json:
        return {name: True for name, probability in probabilities.items() if self.chance(probability)}

    def key(self) -> str:
        if self.chance(self.invalid_share):
            return ""
        return encode(self.random.choice(DIRECTORIES) + self.random.choice(NAMES))

    def directory(self) -> Json:
        prefix = self.random.choice(DIRECTORIES)
        return {"key": encode(prefix), "range_end": encode(prefix[:-1] + b"0")}

    def keys(self, single_share: float) -> Json:
        if self.chance(single_share):
            return {"key": self.key()}
        return self.random.choice((
            self.directory(), self.directory(), {"key": self.key(), "range_end": self.key()},
            {"key": self.key(), "range_end": encode(b"\0")}, {"key": encode(b"\0"), "range_end": encode(b"\0")}))

    def revision(self) -> int:
        """Returns a readable revision, or occasionally a revision at or beyond the bounds."""
        oldest, newest = self.state.compacted, self.state.revision
        if self.chance(0.15 + self.invalid_share):
            return self.random.choice((-1, 1, oldest - 1, oldest, oldest + 1, newest, newest + 1, newest + 9))
        return self.random.randint(max(oldest, newest - 60, 1), newest)

    def lease(self) -> int:
        if self.state.leases and not self.chance(0.15 + self.invalid_share):
            return self.random.choice(sorted(self.state.leases))
        return self.random.choice(LEASE_IDS)

    def grant(self) -> Json:
        ttl = 9_000_000_001 if self.chance(self.invalid_share) else self.random.choice(LEASE_TTLS)
        return {"ID": self.random.choice(LEASE_IDS), "TTL": ttl}

    def compaction(self) -> Json:
        return {"revision": self.revision(), "physical": True}

    def put(self) -> Json:
        request: Json = {"key": self.key(), **self.flags(prev_kv=0.4, ignore_value=0.07, ignore_lease=0.07)}
        if "ignore_value" not in request or self.chance(self.invalid_share):
            request["value"] = encode(self.random.choice(VALUES))
        if self.chance(self.invalid_share if "ignore_lease" in request else 0.2):
            request["lease"] = self.lease()
        return request

    def delete(self) -> Json:
        return {**self.keys(0.7), **self.flags(prev_kv=0.5)}

    def range(self) -> Json:
        request = {**self.keys(0.2), **self.flags(keys_only=0.2, count_only=0.1, serializable=0.15)}
        if self.chance(0.4):
            request["limit"] = self.random.choice((-1, 1, 1, 2, 3, 5, 13, 100))
        if self.chance(0.25):
            request["revision"] = self.revision()
        if self.chance(0.4):
            request["sort_order"] = self.random.choice(("NONE", "ASCEND", "DESCEND"))
            request["sort_target"] = self.random.choice(("KEY", "VERSION", "CREATE", "MOD", "VALUE"))
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self.chance(0.07):
                request[bound] = self.revision()
        if request.get("sort_target") == "VALUE" and "keys_only" in request:
            request.update(self.directory())  # Such a response doesn't show ties, so stay where etcd's sort is stable.
        return request

    def comparison(self) -> Json:
        target, operand, value = self.random.choice((
            ("VERSION", "version", self.random.randint(-1, 3)), ("CREATE", "create_revision", self.revision()),
            ("CREATE", "create_revision", 0), ("MOD", "mod_revision", self.revision()),
            ("VALUE", "value", encode(self.random.choice(VALUES))),
            ("LEASE", "lease", self.random.choice((0, self.lease())))))
        result = self.random.choice(("EQUAL", "NOT_EQUAL", "GREATER", "LESS"))
        return {**self.keys(0.75), "target": target, "result": result, operand: value}

    def operation(self, depth: int) -> Json:
        if self.chance(self.invalid_share / 4):
            return {}
        if depth < 3 and self.chance(0.2):
            return {"request_txn": self.txn(depth + 1)}
        name, generate = self.random.choices(
            (("request_put", self.put), ("request_range", self.range), ("request_delete_range", self.delete)),
            (4, 4, 1.5))[0]
        return {name: generate()}

    def txn(self, depth: int = 0) -> Json:
        return {
            "compare": [self.comparison() for _ in range(self.random.choice((0, 0, 1, 1, 2)))],
            "success": [self.operation(depth) for _ in range(self.random.randint(0, 5 - depth))],
            "failure": [self.operation(depth) for _ in range(self.random.randint(0, 2))]}

    def wide_txn(self) -> Json:
        """Returns a transaction near the limit of 128 operations, which includes those of enclosing transactions."""
        reads = [{"request_range": {"key": self.key()}}] * self.random.choice((124, 126, 127, 128))
        return {"success": [self.operation(0), *reads]}

    def watch(self) -> Json:
        request = {**self.keys(0.2), **self.flags(prev_kv=0.7, fragment=0.2)}
        if self.chance(0.7):
            request["start_revision"] = max(0, min(self.revision(), self.state.revision + 1))
        if self.chance(0.3):
            request["filters"] = [self.random.choice(("NOPUT", "NODELETE"))]
        return request

    def large_requests(self) -> list[tuple[str, Json]]:
        """Returns requests that exceed the size limits of requests, pages and responses, and then clean up."""
        keys = {"key": encode(b"large/"), "range_end": encode(b"large0")}
        puts = [{"key": encode(b"large/%d" % number), "value": encode(self.random.randbytes(size))}
                for number, size in enumerate([1_600_000] + [1_000_000] * 9)]
        return [
            *(("kv/put", put) for put in puts), ("kv/range", keys),
            ("kv/range", {**keys, "limit": 9, "sort_target": "MOD", "sort_order": "DESCEND"}),
            ("kv/txn", {"success": [{"request_range": {**keys, "limit": 2}}]}),
            ("kv/txn", {"success": [{"request_range": keys}]}), ("kv/deleterange", keys)]
