"""The workloads of keys, transactions and leases."""

from cluster import ETCD_PORT, MIB, Failure, Json, retry
from workload import ETCD_PAYLOAD_MAX, Workload, checksum, encode, with_prefix

TXN_STEPS_MAX = 128


def put_step(key: bytes, value: bytes) -> Json:
    return {"request_put": {"key": encode(key), "value": encode(value)}}


class Keys(Workload):
    """Fills the store with keys and values of all sizes."""

    def prepare(self) -> None:
        lengths = [self.size(ETCD_PAYLOAD_MAX) if self.chance(0.1) else 0 for _ in range(400)]
        self.keys = [(self.prefix + b"%d/" % number).ljust(length, b"k") for number, length in enumerate(lengths)]

    def step(self) -> None:
        key = self.random.choice(self.keys)
        if self.chance(0.8):
            self.put(key, self.value(self.size(ETCD_PAYLOAD_MAX - len(key))), prev_kv=self.chance(0.2))
        elif self.chance(0.5):
            self.check_key(key, self.etcd("kv/range", key=encode(key)))
        elif self.chance(0.9):
            self.writes.add(key, None, self.etcd("kv/deleterange", key=encode(key), prev_kv=self.chance(0.5)).ok)
        else:
            self.etcd("kv/range", **with_prefix(self.prefix), limit=20, serializable=self.chance(0.5))


class Rewrites(Workload):
    """Rewrites one large value, which grows the log but not the data. A full store accepts such writes."""

    def prepare(self) -> None:
        self.value_bytes = self.random.choice((200_000, MIB, ETCD_PAYLOAD_MAX - 100))

    def step(self) -> None:
        self.put(self.prefix, self.value(self.value_bytes))


class Transactions(Workload):
    """Writes many keys at once, and sends transactions whose writes enlarge their own reads."""

    def step(self) -> None:
        if self.chance(0.75):
            self.write_batch()
        else:
            self.random.choice((self.read_after_delete, self.read_after_put, self.read_kept_value))()

    def write_batch(self) -> None:
        numbers = self.random.sample(range(300), self.random.choice((2, 10, TXN_STEPS_MAX)))
        values = {self.prefix + b"batch/%d" % number: self.value(self.size(ETCD_PAYLOAD_MAX // len(numbers) - 100))
                  for number in numbers}
        response = self.etcd("kv/txn", success=[put_step(key, value) for key, value in values.items()])
        for key, value in values.items():
            self.writes.add(key, checksum(value), response.ok)

    def write_and_read(self, write: Json, read: Json) -> None:
        reads = [{"request_range": read}] * self.random.choice((4, TXN_STEPS_MAX - 1))
        self.etcd("kv/txn", success=[write, *reads])

    def read_after_delete(self) -> None:
        """The delete moves large values within the limit of the reads."""
        prefix = self.prefix + b"page/"
        for number in range(8):
            if prefix + b"large%d" % number not in self.writes.acknowledged:
                self.put(prefix + b"large%d" % number, self.value(1_000_000))
        self.etcd("kv/txn", success=[put_step(prefix + b"empty%d" % number, b"") for number in range(8)])
        self.write_and_read({"request_delete_range": with_prefix(prefix + b"empty")},
                            {**with_prefix(prefix), "limit": 8})

    def read_after_put(self) -> None:
        key = self.prefix + b"put"
        self.write_and_read(put_step(key, self.value(self.size(MIB))), {"key": encode(key)})

    def read_kept_value(self) -> None:
        """The put moves a large value within the revision filter of the reads."""
        key = self.prefix + b"kept"
        response = self.etcd("kv/put", key=encode(key), value=encode(self.value(MIB)))
        if response.ok:
            self.write_and_read({"request_put": {"key": encode(key), "ignore_value": True}},
                                {"key": encode(key), "min_mod_revision": int(response.body["header"]["revision"]) + 1})


class Pages(Workload):
    """Adds many small keys, and reads small pages of them, each of which comes with the count of its range."""

    def prepare(self) -> None:
        self.acknowledged_keys = self.next_key = 0

    def step(self) -> None:
        page = {**with_prefix(self.prefix), "limit": 10}
        if self.chance(0.9):
            for _ in range(4):
                self.add_keys()
        elif self.chance(0.4):
            self.etcd("kv/txn", success=[{"request_range": page}] * TXN_STEPS_MAX)
        elif self.chance(0.6):
            self.post_concurrently(ETCD_PORT + self.random.randint(1, 3), "/v3/kv/range", page, clients=64)
        else:
            self.etcd("kv/range", **page, sort_target="MOD", sort_order="DESCEND")

    def add_keys(self) -> None:
        numbers = range(self.next_key, self.next_key + TXN_STEPS_MAX)
        self.next_key = numbers.stop
        if self.etcd("kv/txn", success=[put_step(self.prefix + b"%x" % number, b"") for number in numbers]).ok:
            self.acknowledged_keys += len(numbers)

    def verify(self) -> None:
        response = retry(lambda: self.etcd("kv/range", **with_prefix(self.prefix), count_only=True), "counting keys")
        found = int(response.body.get("count", 0))
        if found < self.acknowledged_keys:
            raise Failure(f"acknowledged writes are lost: {found} of {self.acknowledged_keys} small keys exist")


class Swaps(Workload):
    """Fails compare-and-swaps of a large value. The session of each command retains the reply with that value."""

    def step(self) -> None:
        key = self.prefix + b"value"
        if key not in self.writes.acknowledged or self.chance(0.05):
            value = self.value(self.random.choice((500_000, 1_000_000, 2 * MIB)))
            response = self.count(self.cluster.command("kv", "put", key.decode(), "-", stdin=value))
            self.writes.add(key, checksum(value), response.ok)
        elif self.count(self.cluster.command("kv", "put", key.decode(), "other", "--cas", "absent")).ok:
            raise Failure(f"an acknowledged write is lost: {key!r} is absent")


class Leases(Workload):
    """Attaches keys to leases that expire, or are revoked and granted again."""

    def prepare(self) -> None:
        self.used_ids = [self.round_number * 1_000_000 + number for number in range(1, 9)]
        self.keys_by_lease: dict[int, set[bytes]] = {lease: set() for lease in self.used_ids}

    def step(self) -> None:
        lease = self.random.choice(list(self.keys_by_lease))
        value = self.value(self.size(MIB))
        if self.chance(0.3):
            granted = self.etcd("lease/grant", TTL=self.random.randint(2, 5))
            if granted.ok:
                key = self.prefix + granted.body["ID"].encode()
                self.etcd("kv/put", key=encode(key), value=encode(value), lease=granted.body["ID"])
        elif self.chance(0.95):
            if not self.keys_by_lease[lease]:
                self.etcd("lease/grant", ID=lease, TTL=3600)
            key = self.prefix + b"%d/%d" % (lease, self.random.randrange(50))
            if self.put(key, value, lease=lease).ok:
                self.keys_by_lease[lease].add(key)
        else:
            self.revoke(lease)

    def revoke(self, lease: int) -> None:
        response = self.etcd("lease/revoke", ID=lease)
        for key in self.keys_by_lease.pop(lease):
            self.writes.add(key, None, response.ok)
        if not response.ok:  # The revocation may still take effect, so the id can't be used again.
            lease = self.used_ids[-1] + 1
            self.used_ids.append(lease)
        self.keys_by_lease[lease] = set()

    def clean_up(self) -> None:
        for lease in self.used_ids:
            self.etcd("lease/revoke", ID=lease)
        super().clean_up()
