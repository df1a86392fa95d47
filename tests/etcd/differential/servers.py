"""Starts etcd and quorate, and sends requests to their JSON gateways."""

import base64
import http.client
import json
import sys
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Generator

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
import observing  # noqa: E402
from launching import Launcher, ProcessError, member_arguments  # noqa: E402, F401

Json = dict[str, Any]

TIMEOUT_SECONDS = 120  # Only catches a hang.
FIRST_PORT = 7700
DEADLINE_EXCEEDED, UNAVAILABLE = 4, 14

wait_until = partial(observing.wait_until, timeout=TIMEOUT_SECONDS)


class Failure(Exception):
    """The test has failed."""


class OutcomeUnknown(Exception):
    """A server has timed out, as on an overloaded machine, so the two states may differ."""


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def decode(text: str) -> bytes:
    return base64.b64decode(text)


class Server:
    """One process with an etcd endpoint."""

    def __init__(self, name: str, command: list[str], port: int, launcher: Launcher) -> None:
        self.name, self.command, self.port, self.launcher = name, command, port, launcher
        self.start()

    def start(self) -> None:
        self.process = self.launcher.start_process(self.name, self.command)

    def is_ready(self) -> bool:
        try:
            return "header" in self.call("kv/range", {"key": encode(b"ready")})
        except OutcomeUnknown:
            return False

    def call(self, path: str, request: Json) -> Json:
        """Returns the response, or the code and the message of an error."""
        with closing(self.stream(path, request)) as responses:
            response = next(responses)
        if "code" not in response:
            return response
        if response["code"] in (DEADLINE_EXCEEDED, UNAVAILABLE):
            raise OutcomeUnknown(f"{self.name}: {response['message']}")
        return {"code": response["code"], "message": response["message"]}

    def stream(self, path: str, request: Json) -> Generator[Json, None, None]:
        """Sends the request when the first response is read."""
        try:
            with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_SECONDS)) as connection:
                connection.request("POST", "/v3/" + path, json.dumps(request).encode())
                for line in connection.getresponse():
                    yield json.loads(line)
            raise ConnectionError("the stream has ended")
        except (OSError, http.client.HTTPException) as error:
            self.process.require_running()
            raise OutcomeUnknown(f"{self.name}: {error!r}") from error


def start_etcd(program: str, launcher: Launcher) -> Server:
    client, peer = f"http://127.0.0.1:{FIRST_PORT}", f"http://127.0.0.1:{FIRST_PORT + 10}"
    return Server("etcd", [
        program, "--data-dir", str(launcher.directory / "etcd"), "--logger", "zap", "--log-level", "error",
        "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
        "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}",
        "--heartbeat-interval", "20", "--election-timeout", "200"], FIRST_PORT, launcher)


def start_member(program: str, number: int, members: int, launcher: Launcher) -> Server:
    arguments = member_arguments(number, range(1, members + 1), FIRST_PORT + 10, launcher.directory, etcd=FIRST_PORT)
    return Server(f"n{number}", [program, "serve", *arguments, "--http", "off", "--snapshot-entries", "100"],
                  FIRST_PORT + number, launcher)
