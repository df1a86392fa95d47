"""The soak's processes, their disks, and the ways to reach them."""

import http.client
import json
import select
import subprocess
import sys
import threading
import time
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable, Iterator, Optional

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from launching import Launcher, Process  # noqa: E402, F401
from observing import wait_until  # noqa: E402, F401

Json = dict[str, Any]

MIB = 1 << 20
NODE_PORT, HTTP_PORT, ETCD_PORT, QUEUE_PORT = 7800, 7810, 7820, 7830
REQUEST_SECONDS = 30
RECOVERY_SECONDS = 90
BUSY_PORT_BYTES = 320 * MIB  # The memory that the manual grants to a busy port, in addition to the cap.
MEMORY_RELEASE_SECONDS = 30  # The allocator returns freed memory to the system gradually.


class Failure(Exception):
    """The soak has failed."""


@dataclass
class Caps:
    memory_limit: int
    disk: int

    @property
    def memory(self) -> int:
        return self.memory_limit + 256 * MIB


@dataclass
class Response:
    status: int  # Zero if there was no response.
    body: Json
    transferred_bytes: int = 0

    @property
    def ok(self) -> bool:
        return self.status == 200

    @property
    def outcome(self) -> str:
        error = self.body.get("message") or self.body.get("error")
        if isinstance(error, dict):
            return f"{self.status} {error.get('code')}"
        return "ok" if self.ok else str(error)[:60]


def fetch(port: int, path: str, body: Optional[bytes] = None, timeout: float = REQUEST_SECONDS) -> Response:
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)) as connection:
            connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read()
    except (OSError, http.client.HTTPException):
        return Response(0, {"message": "no response"})
    parsed = json.loads(text) if text.startswith(b"{") else {"message": text.decode(errors="replace")}
    return Response(response.status, parsed, len(body or b"") + len(text))


def run_measured(command: list[str]) -> tuple[bool, str, int]:
    """Returns whether the command has succeeded, its output, and its peak memory in bytes."""
    done = subprocess.run([sys.executable, "-B", Path(__file__).with_name("peak_memory.py"), *command],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output, _, peak_kib = done.stdout.rstrip().rpartition("\n")
    return done.returncode == 0, output, int(peak_kib) << 10


class Node:
    """A process of the cluster. `process` is None while the soak keeps the node down."""

    def __init__(self, number: int, command: list[str], directory: Path, caps: Caps) -> None:
        self.number, self.name = number, f"n{number}"
        self.disk, self.log = directory / self.name, directory / f"{self.name}.log"
        # RLIMIT_DATA also counts stacks and unused mappings, so it only protects the machine. The monitor has the cap.
        self.command = [
            "prlimit", f"--data={4 * (caps.memory + BUSY_PORT_BYTES)}", "--core=0", *command, "--name", self.name,
            "--listen", f"127.0.0.1:{NODE_PORT + number}", "--http", f"127.0.0.1:{HTTP_PORT + number}",
            "--memory-limit", f"{caps.memory_limit}B", "--process-ttl", "5s"]
        self.process: Optional[Process] = None
        self.lock = threading.Lock()  # Guards the following members.
        self.busy_ports = 0
        self.allowance_ends_at: Optional[float] = None

    def start(self) -> None:
        self.process = Process(self.command, self.log, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def kill(self) -> None:
        process, self.process = self.process, None
        if process:
            process.kill()
        with self.lock:
            self.allowance_ends_at = None

    @contextmanager
    def busy_port(self) -> Iterator[None]:
        """Grants the memory of a busy port during the block, and until the process has had time to release it."""
        with self.lock:
            self.busy_ports += 1
        try:
            yield
        finally:
            with self.lock:
                self.busy_ports -= 1
                self.allowance_ends_at = time.monotonic() + MEMORY_RELEASE_SECONDS

    def update_port_allowance(self) -> int:
        """Returns the memory that the process may use above its cap. Resets its peak when the allowance ends."""
        with self.lock:
            if self.busy_ports or (self.allowance_ends_at and time.monotonic() < self.allowance_ends_at):
                return BUSY_PORT_BYTES
            if self.allowance_ends_at and (process := self.process):
                with suppress(FileNotFoundError, ProcessLookupError):
                    Path(f"/proc/{process.pid}/clear_refs").write_text("5")
            self.allowance_ends_at = None
            return 0

    def status(self) -> Optional[Json]:
        response = fetch(HTTP_PORT + self.number, "/status", timeout=2)
        return response.body if "term" in response.body else None

    def exchange_line(self, line: str) -> str:
        """Sends a request to the entity host, and returns its reply."""
        process = self.process
        try:
            if process and process.stdin and process.stdout:
                process.stdin.write(line.encode() + b"\n")
                if not select.select([process.stdout], [], [], RECOVERY_SECONDS)[0]:
                    raise Failure(f"the entity host hasn't answered for {RECOVERY_SECONDS} s")
                return process.stdout.readline().decode().strip() or "error no response"
        except BrokenPipeError:
            pass
        return "error no response"


class Cluster:
    """The members, and a worker node that hosts entities, because `quorate serve` has no handlers."""

    def __init__(self, build: Path, directory: Path, caps: Caps, with_entities: bool, size: int = 3) -> None:
        self.quorate, self.caps = str(build / "apps/quorate/quorate"), caps
        addresses = {number: f"127.0.0.1:{NODE_PORT + number}" for number in range(1, size + 1)}
        self.addresses = ",".join(addresses.values())
        initial_nodes = ",".join(f"n{number}={address}" for number, address in addresses.items())
        self.members = [Node(number, [
            self.quorate, "serve", "--initial-nodes", initial_nodes, "--data-dir", str(directory / f"n{number}"),
            "--etcd", f"127.0.0.1:{ETCD_PORT + number}", "--queue-http", f"127.0.0.1:{QUEUE_PORT + number}",
        ], directory, caps) for number in addresses]
        self.entity_host = Node(4, [str(build / "tests/soak/soak_entity_host"), "--role", "worker",
                                    "--seeds", self.addresses], directory, caps)
        self.nodes = self.members + [self.entity_host] * with_entities
        self.peak_inspect_memory = 0

    def command(self, *arguments: str, stdin: bytes = b"") -> Response:
        """Runs `quorate`, whose client opens a new session each time."""
        done = subprocess.run([self.quorate, *arguments, "--json", "--address", self.addresses, "--timeout", "10s"],
                              input=stdin, capture_output=True)
        body = json.loads(done.stdout) if done.stdout.startswith(b"{") else {"message": done.stderr.decode()}
        return Response(200 if done.returncode == 0 else 500, body, len(stdin) + len(done.stdout))

    def inspect_stopped(self, member: Node) -> None:
        """Fails unless `recover inspect` replays the member's directory within the member's memory cap."""
        succeeded, report, peak = run_measured([self.quorate, "recover", "inspect", str(member.disk)])
        self.peak_inspect_memory = max(self.peak_inspect_memory, peak)
        if not succeeded or "FAILS" in report or peak > self.caps.memory:
            raise Failure(f"recover inspect has used {peak // MIB} MiB, and reports: {report}")

    def agreed_status(self) -> Optional[Json]:
        """Returns the leader's status if all members follow that leader and have caught up."""
        leader = next((status for status in map(Node.status, self.members) if status and status["leads"]), None)
        time.sleep(0.5)
        if leader and all(status and status["term"] == leader["term"] and status["leader"] == leader["id"]
                          and status["applied"] >= leader["commit"] for status in map(Node.status, self.members)):
            return leader
        return None


def retry(attempt: Callable[[], Response], goal: str) -> Response:
    deadline = time.monotonic() + RECOVERY_SECONDS
    while not (response := attempt()).ok:
        if time.monotonic() > deadline:
            raise Failure(f"{goal} has failed for {RECOVERY_SECONDS} s: {response.body}")
        time.sleep(0.5)
    return response
