"""The workloads of jobs and durable entities."""

from cluster import MIB, QUEUE_PORT, Failure, Json, Response, retry
from workload import Workload, WriteRecord, encode, with_prefix

JOB_BYTES_MAX = MIB
ENTITY_BYTES_MAX = MIB - 200  # A state, message or reply also has a type name and other fields.


def clear_queue(workload: Workload, queue: str) -> None:
    for state in ("waiting", "failed"):
        retry(lambda: workload.cluster.command("queue", "clear", queue, state), "clearing a queue")
    # No command removes results, which would otherwise stay for ten minutes.
    results = with_prefix(f"_quorate/1/jobs/{queue}/done/".encode())
    retry(lambda: workload.etcd("kv/deleterange", **results), "deleting the results of jobs")


class Jobs(Workload):
    """Adds more jobs than it runs, sometimes from many connections at once."""

    def prepare(self) -> None:
        self.queue = f"jobs{self.round_number}"
        self.job_count = 0
        self.acknowledged_names: list[str] = []

    def request(self, path: str, **fields: object) -> Response:
        return self.post(QUEUE_PORT, "/v1/" + path, fields)

    def new_job(self, size: int) -> Json:
        self.job_count += 1
        return {"queue": self.queue, "name": str(self.job_count).ljust(self.random.choice((1, 255)), "n"),
                "value": encode(self.value(size)), "value_encoding": "base64"}

    def step(self) -> None:
        if self.chance(0.003):
            job, member = self.new_job(JOB_BYTES_MAX), self.random.choice(self.cluster.members)
            with member.busy_port():
                self.post_concurrently(QUEUE_PORT + member.number, "/v1/enqueue", job, clients=128)
        elif self.chance(0.65):
            job = self.new_job(self.size(JOB_BYTES_MAX))
            if self.request("enqueue", **job, delay_ms=self.random.choice((0, 0, 0, 2000))).ok:
                self.acknowledged_names.append(job["name"])
        elif claimed := self.request("claim", queue=self.queue, ttl_ms=3000).body.get("job"):
            self.run(claimed["claim"])

    def run(self, claim: str) -> None:
        """Completes the job, fails it, or lets its claim expire."""
        if self.chance(0.7):
            result = encode(self.value(self.size(JOB_BYTES_MAX)))
            self.request("complete", claim=claim, result=result, result_encoding="base64")
        elif self.chance(0.8):
            self.request("fail", claim=claim, error="e" * self.size(16 << 10), permanent=self.chance(0.5))

    def verify(self) -> None:
        """A name stays taken while its job is waiting, running or failed, and for ten minutes after it is done."""
        for name in self.acknowledged_names:
            if retry(lambda: self.request("enqueue", queue=self.queue, name=name), "repeating a job").body["added"]:
                raise Failure(f"an acknowledged job is lost: {name:.20} in {self.queue}")

    def clean_up(self) -> None:
        clear_queue(self, self.queue)


class Entities(Workload):
    """Writes states, messages, replies, reminders and jobs through entity_host.cpp."""

    def prepare(self) -> None:
        self.keys = [f"{self.round_number}-{number}-".ljust(self.random.choice((1, 1, 4096)), "k")
                     for number in range(200)]
        self.used_keys: set[str] = set()
        self.versions: WriteRecord[str] = WriteRecord()
        self.last_version = self.round_number * 1_000_000

    def request(self, action: str, key: str, sizes: tuple[int, ...] = (0, 0, 0), outputs: int = 0,
                output_bytes: int = 0) -> Response:
        """`sizes` are those of the state, the message and the reply."""
        self.last_version += 1
        is_idempotent = action not in ("read", "erase") and self.chance(0.3)
        fields = (action, key, self.last_version, *sizes, outputs, output_bytes, int(is_idempotent))
        verdict, _, rest = self.cluster.entity_host.exchange_line(" ".join(map(str, fields))).partition(" ")
        transferred = sum(sizes) + outputs * output_bytes
        if verdict != "ok":
            return self.count(Response(500, {"message": rest}, transferred))
        return self.count(Response(200, {"version": int(rest) or None}, transferred))

    def step(self) -> None:
        key = self.random.choice(self.keys)
        action = self.random.choices(("read", "erase", "write", "send", "remind", "enqueue"), (2, 1, 8, 1, 1, 1))[0]
        if action == "read":
            if (response := self.request(action, key)).ok:
                self.versions.check(key, response.body["version"])
        elif action == "erase":
            self.versions.add(key, None, self.request(action, key).ok)
        else:
            outputs = 0 if action == "write" else self.random.choice((1, 4, 128))
            total_max = MIB if action == "remind" else 4 * MIB
            output_bytes = self.size(min(ENTITY_BYTES_MAX, total_max // outputs - 200)) if outputs else 0
            sizes = tuple(self.size(ENTITY_BYTES_MAX) for _ in range(3))
            response = self.request(action, key, sizes, outputs, output_bytes)
            self.versions.add(key, self.last_version, response.ok)
            self.used_keys.add(key)

    def verify(self) -> None:
        clear_queue(self, "outputs")
        for key in self.versions.acknowledged:
            self.versions.check(key, retry(lambda: self.request("read", key), "reading an entity").body["version"])

    def clean_up(self) -> None:
        for key in self.used_keys:
            retry(lambda: self.request("erase", key), "erasing an entity")
        self.used_keys.clear()
        clear_queue(self, "outputs")
