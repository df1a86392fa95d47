"""Three synced processes of a durable service on fixed loopback ports, and the programs that load them."""

import json
import os
import resource
import socket
import ssl
import subprocess
import sys
import time
from contextlib import AbstractContextManager, ExitStack, closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, Callable, Iterable, NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/support"))
from launching import Launcher, Process, member_arguments  # noqa: E402
from observing import metric_in, wait_until  # noqa: E402

NODES = (1, 2, 3)
NODE_PORT, MONITOR_PORT, API_PORT = 7400, 7500, 8079
LOG_BYTES = 'bytes_total{what="stored"}'


class Run(NamedTuple):
    operations: float
    seconds: float
    p50_us: float = 0

    @property
    def rate(self) -> float:
        return self.operations / self.seconds


def fetch(port: int, path: str, body: Any = None) -> str:
    """Posts `body` if there is one. Returns an empty string after any failure."""
    try:
        with closing(HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
            if body is None:
                connection.request("GET", path)
            else:
                connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.read().decode() if response.status < 300 else ""
    except (OSError, HTTPException):
        return ""


def post(port: int, path: str, body: Any) -> None:
    wait_until(lambda: fetch(port, path, body), f"{path} succeeds", 0.5)


def allow_many_files() -> None:
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))


def connect(port: int, tls: ssl.SSLContext | None = None) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=60)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(connection, server_hostname="127.0.0.1") if tls else connection


def write_post(connection: socket.socket, path: str, body: bytes) -> None:
    connection.sendall(f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                       f"Content-Length: {len(body)}\r\n\r\n".encode() + body)


def read(connection: socket.socket, expected: bytes = b"HTTP/1.1 200") -> None:
    """Each response and each event of the benchmark arrives in one piece, but a stream may have comments."""
    while expected not in (received := connection.recv(65_536)):
        if not received or received.startswith(b"HTTP/"):
            raise RuntimeError(f"unexpected response: {received!r}")


def open_stream(port: int, key: str, cursor: int = 0) -> socket.socket:
    connection = connect(port)
    connection.sendall(f"GET /counters/{key}/follow?cursor={cursor} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
    read(connection)
    return connection


def cpu_seconds(processes: Iterable[Process]) -> float:
    """Returns the user and system time, including that of threads that have ended."""
    fields = [Path(f"/proc/{x.pid}/stat").read_text().rpartition(")")[2].split() for x in processes]
    return sum(int(x[11]) + int(x[12]) for x in fields) / os.sysconf("SC_CLK_TCK")


def metrics(node: int) -> Callable[[str], float]:
    text = fetch(MONITOR_PORT + node, "/metrics")
    return lambda name: metric_in(text, f"quorate_{name}")


def metric(node: int, name: str) -> float:
    return metrics(node)(name)


def wrk(port: int, seconds: int, connections: int = 64, *, path: str = "/counters/%d/add", entities: int = 1_000,
        body: str = '{"amount":1}', has_keys: bool = False, prefer: str = "") -> Run:
    """load.lua explains the arguments."""
    output = subprocess.check_output(
        ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=30s", "-s", Path(__file__).with_name("load.lua"),
         *(["-H", f"Prefer: {prefer}"] if prefer else []), f"http://127.0.0.1:{port}", "--", path, str(entities), body,
         *([str(time.time_ns())] if has_keys else [])], text=True)
    count, duration_us, p50_us, failures = map(int, output.rpartition("result ")[2].split())
    if failures:
        raise RuntimeError(f"{failures} requests failed")
    return Run(count, duration_us / 1e6, p50_us)


class Cluster(AbstractContextManager["Cluster"]):
    """`program` hosts `sets` sets of 64 shards. It also gets `environment`. Each `slot` has its own ports. With a
    directory of `certificates`, the nodes and the API require mutual TLS."""

    def __init__(self, program: Path, sets: int = 1, slot: int = 0, certificates: str = "", **environment: str) -> None:
        self.program, self.certificates, self.environment = program.resolve(), certificates, environment
        self.nodes = [node + slot * len(NODES) for node in NODES]
        self.processes: dict[int, Process] = {}
        with ExitStack() as self.cleanup:
            self.launcher = self.cleanup.enter_context(Launcher())
            for node in self.nodes:
                self.start(node)
            wait_until(lambda: all(metric(x, "shards_owned") >= 21 * sets for x in self.nodes), "shards are balanced")
            self.leader: int = wait_until(lambda: [x for x in self.nodes if metric(x, "is_leader")], "a node leads")[0]
            self.follower = next(x for x in self.nodes if x != self.leader)
            self.port = API_PORT + self.follower
            self.cleanup = self.cleanup.pop_all()

    def __exit__(self, *failure: Any) -> None:
        self.cleanup.__exit__(*failure)

    def start(self, node: int) -> None:
        arguments = member_arguments(node, self.nodes, NODE_PORT, self.launcher.directory, http=MONITOR_PORT,
                                     api=API_PORT)
        if at := self.certificates:
            arguments += [f"--tls-ca={at}/ca.pem", f"--tls-cert={at}/n{node}.pem", f"--tls-key={at}/n{node}.key"]
        self.processes[node] = self.launcher.start_process(f"n{node}", [self.program, *arguments, "--log-level=error"],
                                                           env=os.environ | self.environment)

    def thread_seconds(self) -> dict[Path, float]:
        """Returns the CPU time of each thread."""
        threads = [x for process in self.processes.values() for x in Path(f"/proc/{process.pid}/task").iterdir()]
        return {x: int((x / "schedstat").read_text().split()[0]) / 1e9 for x in threads}

    def kv_load(self, build: Path, seconds: int, clients: int, *options: str) -> Run:
        output = subprocess.check_output(
            [build / "bench/kv_load", f"--remote=127.0.0.1:{NODE_PORT + self.leader}", f"--clients={clients}",
             f"--seconds={seconds}", "--warmup-seconds=0", "--json", *options])
        report = json.loads(output.splitlines()[-1])
        return Run(report["ops_per_second"] * seconds, seconds, report["p50_us"])

    def saga_load(self, build: Path, seconds: int, in_flight: int) -> Run:
        report = json.loads(subprocess.check_output(
            [build / "bench/saga_load", f"127.0.0.1:{NODE_PORT + self.leader}", str(seconds), str(in_flight)]))
        return Run(report["count"], report["seconds"])
