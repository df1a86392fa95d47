"""The cluster of tests/durable with any number of processes, and clients for its ports and for the command."""

import base64
import http.client
import json
import os
import resource
import selectors
import shlex
import signal
import ssl
import subprocess
import sys
from contextlib import chdir, closing
from pathlib import Path
from typing import Any, Callable, NamedTuple, Optional

from fault_cluster import (API_PORT, MONITOR_PORT, NODE_PORT, PORTS, QUEUE_PORT, TIMEOUT_SECONDS, Cluster, fetch,
                           member_arguments, observing, wait_until)

# The ports of the first process.
ENTITIES, QUEUES, CONSOLE = API_PORT + 1, QUEUE_PORT + 1, MONITOR_PORT + 1
PASSWORD = "secret"
PASSWORD_HASH = "$2b$04$4OfHYt7qY2z0BL4iGvT7pe9/a6QQDUqUuLH9dRhWVDqcPhw0QZhJG"  # Bcrypt's lowest cost saves time.


class Response(NamedTuple):
    status: int
    text: str
    headers: http.client.HTTPMessage

    def json(self) -> Any:
        assert self.status == 200, self[:2]
        return json.loads(self.text)


def credentials(user: str, password: str = PASSWORD) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def connect(port: int, tls: Optional[ssl.SSLContext] = None) -> http.client.HTTPConnection:
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS, context=tls)
    return http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)


def send(connection: http.client.HTTPConnection, path: str, body: Any, headers: Optional[dict[str, str]]) -> None:
    """Sends a POST, or a GET if the body is None."""
    connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body).encode(),
                       {"Content-Type": "application/json", **(headers or {})})


def receive(connection: http.client.HTTPConnection) -> Response:
    response = connection.getresponse()
    return Response(response.status, response.read().decode(), response.headers)


def call(port: int, path: str, body: Any = None, headers: Optional[dict[str, str]] = None,
         tls: Optional[ssl.SSLContext] = None) -> Response:
    with closing(connect(port, tls)) as connection:
        send(connection, path, body, headers)
        return receive(connection)


class OpenRequests:
    """Concurrent requests without threads. Each has its own connection."""

    def __init__(self) -> None:
        self.selector = selectors.DefaultSelector()

    def __len__(self) -> int:
        return len(self.selector.get_map())

    def add(self, port: int, path: str, body: Any, headers: Optional[dict[str, str]] = None) -> None:
        connection = connect(port)
        send(connection, path, body, headers)
        self.selector.register(connection.sock, selectors.EVENT_READ, connection)

    def take_responses(self) -> list[Response]:
        """Returns the responses that have arrived, and closes their connections."""
        responses = []
        for key, _ in self.selector.select(0):
            self.selector.unregister(key.fileobj)
            with closing(key.data) as connection:
                responses.append(receive(connection))
        return responses

    def await_responses(self) -> list[Response]:
        responses: list[Response] = []

        def is_complete() -> bool:
            responses.extend(self.take_responses())
            return len(self) == 0

        wait_until(is_complete, "all requests have responses")
        return responses

    def disconnect(self) -> None:
        for key in list(self.selector.get_map().values()):
            self.selector.unregister(key.fileobj)
            key.data.close()


class Stream:
    """Reads server-sent events like an `EventSource`."""

    def __init__(self, path: str, headers: Optional[dict[str, str]] = None, tls: Any = None,
                 port: int = ENTITIES) -> None:
        self.connection = connect(port, tls)
        send(self.connection, path, None, {"Accept": "text/event-stream", **(headers or {})})
        self.response = self.connection.getresponse()
        assert (self.response.status, self.response.headers["Content-Type"]) == (200, "text/event-stream")

    def next_event(self) -> Optional[tuple[str, Any]]:
        """Returns the id, or else the type, and the data. Returns None after the last event."""
        fields = {}
        for line in self.response:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value
            if line == b"\n" and "data" in fields:
                return fields.get("id") or fields["event"], json.loads(fields["data"])
        return None

    def next_data(self) -> Any:
        event = self.next_event()
        assert event and event[0] != "failure", event
        return event[1]

    def next_text(self) -> tuple[str, str]:
        event = self.next_event()
        assert event
        return event[0], event[1]["text"] if "text" in event[1] else event[1]["error"]["code"]


class HttpCluster(Cluster):
    """Its directory is the working directory. Long timeouts keep a busy machine from causing errors."""

    def __init__(self, quorate: str, ledger: str, saga: str, chat: str) -> None:
        super().__init__(quorate, ledger)
        self.ledger, self.saga, self.chat = ledger, saga, chat
        self.tls: Optional[ssl.SSLContext] = None

    def command_line(self, program: str, node: int = 1, count: int = 1) -> list[str]:
        return [program, *member_arguments(node, range(1, count + 1), NODE_PORT, **PORTS), "--process-ttl=2m",
                "--request-timeout=30s", *self.certificate_options(f"n{node}")]

    def launch(self, programs: list[str], *options: str) -> None:
        """Starts one process of each program, and waits until all are ready."""
        self.launch_each([[program, *options] for program in programs])

    def launch_each(self, commands: list[list[str]]) -> None:
        """Likewise, for programs with their own options."""
        for node, (program, *options) in enumerate(commands, 1):
            self.start_process(f"n{node}", [*self.command_line(program, node, len(commands)), *options])
        wait_until(lambda: all(map(self.serves, range(1, len(commands) + 1))), "the processes are ready")

    def serves(self, node: int) -> bool:
        self.process(node).require_running()
        return fetch(MONITOR_PORT + node, "/readyz")[0] == 200

    def metric(self, name: str, node: int = 1) -> float:
        return observing.metric_in(call(MONITOR_PORT + node, "/metrics").text, f"quorate_{name}")

    def thread_count(self) -> int:
        self.metric("is_leader")  # The monitoring's threads start with its first request.
        return len(list(Path(f"/proc/{self.process(1).pid}/task").iterdir()))

    def enable_tls(self, *clients: str) -> None:
        """Creates the certificates of one node, the operator and the clients. Call it before `launch`."""
        for each in ("ca --cluster quorate", "node n1 --host 127.0.0.1", "operator operator",
                     *(f"client {name}" for name in clients)):
            subprocess.run([self.quorate, "cert", *each.split()], check=True, stdout=subprocess.DEVNULL)
        self.tls = ssl.create_default_context(cafile="ca.pem")

    def tls_of(self, port: int) -> Optional[ssl.SSLContext]:
        return None if port == CONSOLE else self.tls

    def call_as(self, login: dict[str, str], port: int, path: str, body: Any) -> Response:
        return call(port, path, body, login, self.tls_of(port))

    def certificate_options(self, name: str) -> list[str]:
        return ["--tls-ca=ca.pem", f"--tls-cert={name}.pem", f"--tls-key={name}.key"] if self.tls and name else []

    def attempt(self, line: str, certificate: str = "operator", stdin: str = "") -> "subprocess.CompletedProcess[str]":
        """Runs `quorate LINE`."""
        options = [f"--address=127.0.0.1:{NODE_PORT + 1}", f"--timeout={TIMEOUT_SECONDS}s"]
        return subprocess.run([self.quorate, *options, *self.certificate_options(certificate), *shlex.split(line)],
                              input=stdin, capture_output=True, text=True, errors="replace", check=False)

    def run(self, line: str, stdin: str = "") -> str:
        done = self.attempt(line, stdin=stdin)
        assert done.returncode == 0, (line, done.returncode, done.stderr)
        return done.stdout

    def add_role(self, name: str, *grants: str) -> None:
        self.run(f"role add {name}")
        for grant in grants:
            self.run(f"role grant {name} {grant}")

    def add_user(self, name: str, *grants: str) -> None:
        """With grants, the user gets a role of the same name."""
        self.run(f"user add {name} --hash-stdin", PASSWORD_HASH)
        if grants:
            self.add_role(name, *grants)
            self.run(f"user grant {name} {name}")

    def enable_auth(self) -> None:
        self.add_user("root")
        self.run("user grant root root")
        self.run("auth enable")

    def keys(self, prefix: str) -> list[str]:
        return self.run(f"kv ls {prefix}").splitlines()

    def leases(self) -> set[str]:
        return {lease["lease"] for lease in json.loads(self.run("kv lease ls --json"))["leases"]}


def probe_service() -> str:
    """Returns the program of probe_service.cpp."""
    return os.environ["PROBE_SERVICE"]


def log_events(log: str, event: str) -> list[dict[str, str]]:
    """Returns the fields of the complete lines of an event."""
    lines = [line for line in Path(log).read_text().split("\n")[:-1] if f"event={event} " in line]
    return [dict(word.split("=", 1) for word in shlex.split(line) if "=" in word) for line in lines]


def main(tests: dict[str, Callable[[HttpCluster], None]]) -> None:
    """The arguments are QUORATE LEDGER SAGA CHAT TEST."""
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    programs = [str(Path(path).resolve()) for path in sys.argv[1:5]]
    with HttpCluster(*programs) as cluster, chdir(cluster.directory):
        tests[sys.argv[5]](cluster)
        # The sanitizers then see a shutdown after every test, and ASan reports leaks.
        if "n1" in cluster.processes and cluster.process(1).poll() is None:
            cluster.stop(1, signal.SIGINT)
