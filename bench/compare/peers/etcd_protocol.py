"""Servers of etcd's protocol that share one load generator: etcd, quorate, and a bare gRPC server."""
import json
import pathlib
import subprocess
import urllib.request
from typing import Union

from peers.load import LOAD_NAMES, figures_of, last_object, seconds_allowed
from peers.quorate import Quorate
from peers.system import KEYS, VALUE_BYTES, System
from stage import Failure, Stage, cpu_seconds_of, wait_for

Word = Union[str, float, pathlib.Path]  # A command-line argument.

_WRITERS = 64


class LoadedLikeEtcd(System):
    """Subclasses start the servers and store the client addresses in self.endpoints."""

    groups = System.groups | {"protocol", "pages"}

    def __init__(self, stage: Stage, binaries: pathlib.Path | None = None) -> None:
        super().__init__(stage, binaries)
        self.endpoints: list[str] = []

    def prepare(self) -> None:
        super().prepare()
        self._etcd_load = self.built("bench/etcd_load")

    def _words(self, operation: str, *more: Word) -> list[Word]:
        words = [self._etcd_load, operation, "--endpoints", ",".join(self.endpoints)]
        return [*words, "--value-bytes", VALUE_BYTES, *more]

    def _load(
        self,
        operation: str,
        clients: int,
        seconds: float,
        warmup: float,
        more: list[Word],
        names: tuple[str, ...],
    ) -> dict[str, float]:
        words = self._words(operation, "--clients", clients, "--keys", KEYS, *more)
        words += ["--seconds", seconds, "--warmup-seconds", warmup]
        said = self.stage.run(words, seconds_allowed(seconds, warmup))
        return figures_of("etcd_load", said, names)

    def load(
        self, operation: str, clients: int, seconds: float, warmup: float, rate: float = 0
    ) -> dict[str, float]:
        return self._load(operation, clients, seconds, warmup, ["--rate", rate], LOAD_NAMES)

    def server_cpu_us(self, operation: str, clients: int, seconds: float) -> float:
        """Returns the CPU time of all servers per operation, without the load generator's."""
        pids = [server.pid for server in self.servers if server]
        before = sum(map(cpu_seconds_of, pids))
        operations = self.load(operation, clients, seconds, 0)["ops_per_second"] * seconds
        return 1e6 * (sum(map(cpu_seconds_of, pids)) - before) / operations

    def watch(self, watchers: int, seconds: float, warmup: float) -> dict[str, float]:
        """Measures event delivery to `watchers` watchers of all keys while other clients write."""
        names = ("events_per_second", "event_p50_us", "ops_per_second", "errors")
        return self._load("watch", _WRITERS, seconds, warmup, ["--watchers", watchers], names)

    def measure_pages(self, readers: int, seconds: float, warmup: float) -> dict[str, float]:
        """Measures one reader of pages alone, and then one writer next to `readers` readers."""
        alone = self.load("page", 1, seconds, warmup)
        term = self._raft_term()
        # The readers outlast the writer, which may wait long for its last response.
        words = self._words("page", "--clients", readers, "--seconds", 3600)
        running = self.stage.begin(words)
        try:
            words = self._words("put", "--clients", 1, "--seconds", 10 * seconds)
            # Failed puts are a result here, and the percentile covers only the other puts.
            puts = last_object("etcd_load", self.stage.run(words, seconds_allowed(10 * seconds, 1)))
        finally:
            self.stage.end(running)
        return {
            "p50_us": alone["p50_us"],
            "put_p99_us": puts["p99_us"],
            "puts": puts["operations"],
            "failed_puts": puts["errors"],
            "elections": self._raft_term() - term,
        }

    def _raft_term(self) -> int:
        request = urllib.request.Request(f"http://{self.endpoints[0]}/v3/maintenance/status", b"{}")
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with without_proxy.open(request, timeout=60) as response:
                return int(json.load(response)["raftTerm"])
        except OSError as error:
            raise Failure(f"{self.name} didn't report its status: {error}") from error

    def fill(self, puts: int, batch: int = 1) -> None:
        said = self.stage.run(self._words("fill", "--keys", puts, "--batch", batch), 600)
        figures_of("etcd_load", said, ("errors",))

    def begin_writer(self, seconds: float) -> subprocess.Popen:
        return self.stage.begin(self._words("gap", "--seconds", seconds))

    def longest_gap_ms(self, writer: subprocess.Popen, seconds: float) -> float:
        said = self.stage.result(writer, seconds_allowed(seconds, 0))
        return figures_of("etcd_load", said, ("longest_gap_ms",))["longest_gap_ms"]


class QuorateLikeEtcd(LoadedLikeEtcd, Quorate):
    """The servers of `Quorate`, accessed through their etcd ports."""

    name = "quorate-etcd"

    def _start_more(self, count: int) -> None:
        self.endpoints = self.endpoints[: len(self.servers)]
        self.endpoints += [f"127.0.0.1:{port}" for port in self.stage.ports(count)]
        super()._start_more(count)

    def more_options(self, which: int) -> list[str]:
        return ["--etcd", self.endpoints[which]]


class Ceiling(LoadedLikeEtcd):
    """A server that responds immediately and stores nothing, to measure the cost of gRPC alone."""

    name = "grpc-alone"
    groups = frozenset({"load", "protocol"})

    def prepare(self) -> None:
        super().prepare()
        self._server = self.built("bench/etcd_ceiling")

    def version(self) -> str:
        return "1.51"

    def start(self, _servers: int = 1) -> float:
        self.endpoints = [f"127.0.0.1:{port}" for port in self.stage.ports(1)]
        log = self.stage.directory / "ceiling.log"
        self.servers = [self.stage.start([self._server, *self.endpoints], log)]
        wait_for("an answer of gRPC alone", self._answers)
        return 0.0

    def _answers(self) -> bool:
        self.check_alive()
        try:
            return self._load("put", 1, 0.1, 0, [], ("errors",)) is not None
        except Failure:
            return False
