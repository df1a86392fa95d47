"""What all workloads share: random sizes, requests, and the record of acknowledged writes."""

import base64
import json
import random
import zlib
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from typing import Generic, Hashable, Optional, TypeVar

from cluster import ETCD_PORT, MIB, Cluster, Failure, Json, Response, fetch, retry

ETCD_PAYLOAD_MAX = 3 * MIB // 2 - 200  # The rest of a request's 1.5 MiB is for its encoding.
NOISE = random.Random(0).randbytes(4 * MIB)  # The storage can't compress it.
Key = TypeVar("Key", bound=Hashable)


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def with_prefix(prefix: bytes) -> Json:
    return {"key": encode(prefix), "range_end": encode(prefix[:-1] + bytes([prefix[-1] + 1]))}


def checksum(value: bytes) -> int:
    return len(value) << 32 | zlib.crc32(value)


class WriteRecord(Generic[Key]):
    """The values that each key may have; None stands for an absent key.

    A write that wasn't acknowledged may take effect at any later time.
    """

    def __init__(self) -> None:
        self.acknowledged: dict[Key, Optional[int]] = {}
        self.in_doubt: defaultdict[Key, set[Optional[int]]] = defaultdict(set)

    def add(self, key: Key, value: Optional[int], is_acknowledged: bool) -> None:
        if is_acknowledged:
            self.acknowledged[key] = value
        else:
            self.in_doubt[key].add(value)

    def check(self, key: Key, found: Optional[int]) -> None:
        expected = self.acknowledged.get(key)
        if found != expected and found not in self.in_doubt[key]:
            raise Failure(f"an acknowledged write is lost: {key!r:.80} has {found} instead of {expected}")


class Workload:
    """One client for one round. Only one thread uses it at a time."""

    def __init__(self, cluster: Cluster, seed: str, round_number: int, value_bytes_max: int) -> None:
        self.cluster, self.round_number, self.value_bytes_max = cluster, round_number, value_bytes_max
        self.name = type(self).__name__.lower()
        self.random = random.Random(f"{seed}/{round_number}/{self.name}")
        self.prefix = f"soak/{round_number}/{self.name}/".encode()
        self.writes: WriteRecord[bytes] = WriteRecord()
        self.outcomes: Counter[str] = Counter()
        self.transferred_bytes = 0
        self.prepare()

    def prepare(self) -> None:
        """Initializes the state of a subclass."""

    def step(self) -> None:
        """Sends one or a few requests, any of which may be refused."""
        raise NotImplementedError

    def verify(self) -> None:
        """Checks that no acknowledged write is lost."""
        for key in self.writes.acknowledged:
            self.check_key(key, retry(lambda: self.etcd("kv/range", key=encode(key)), "reading a key"))

    def clean_up(self) -> None:
        """Deletes the workload's data."""
        retry(lambda: self.etcd("kv/deleterange", **with_prefix(self.prefix)), "emptying the store")

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def size(self, legal_max: int) -> int:
        """Returns a size of any magnitude, and often the largest size."""
        largest = min(legal_max, self.value_bytes_max)
        if self.chance(0.3):
            return self.random.choice((largest, self.random.randint(0, largest)))
        return int((largest + 1) ** self.random.random()) - 1

    def value(self, size: int) -> bytes:
        size = min(size, self.value_bytes_max)
        start = self.random.randrange(len(NOISE) - size)
        return NOISE[start:start + size]

    def count(self, response: Response) -> Response:
        self.outcomes[response.outcome] += 1
        self.transferred_bytes += response.transferred_bytes
        return response

    def post(self, first_port: int, path: str, request: Json) -> Response:
        port = first_port + self.random.choice(self.cluster.members).number
        return self.count(fetch(port, path, json.dumps(request).encode()))

    def post_concurrently(self, port: int, path: str, request: Json, clients: int) -> None:
        """Sends the same request to one port from many connections."""
        body = json.dumps(request).encode()
        with ThreadPoolExecutor(clients) as pool:
            for response in pool.map(lambda _: fetch(port, path, body), range(clients)):
                self.count(response)

    def etcd(self, path: str, **request: object) -> Response:
        return self.post(ETCD_PORT, "/v3/" + path, request)

    def put(self, key: bytes, value: bytes, **options: object) -> Response:
        response = self.etcd("kv/put", key=encode(key), value=encode(value), **options)
        self.writes.add(key, checksum(value), response.ok)
        return response

    def check_key(self, key: bytes, response: Response) -> None:
        if response.ok:
            entries = response.body.get("kvs")
            self.writes.check(key, checksum(base64.b64decode(entries[0].get("value", ""))) if entries else None)
