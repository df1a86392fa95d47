"""Restate's built-in metadata server, from npm, on three otherwise mostly idle nodes."""
import os
import pathlib
import socket
import subprocess
import time

from peers.etcd_protocol import LoadedLikeEtcd, Word
from peers.system import PROJECT, SERVERS
from stage import Failure, Stage, wait_for

_PACKAGES = "node_modules/@restatedev"
_SERVER = "restate-server-linux-x64/bin/restate-server"
_CONTROL = "restatectl-linux-x64/bin/restatectl"
_HOW = (
    "Restate's server asks the internet for updates at each start, so it is measured only where there "
    "is nothing but loopback: unshare --net sh -c 'ip link set lo up; bench/compare/compare ...'"
)


def _installed() -> pathlib.Path:
    """Locates Restate through QUORATE_RESTATE, or where the etcd client tests install it."""
    told = os.environ.get("QUORATE_RESTATE")
    places = [pathlib.Path(told)] if told else sorted(PROJECT.glob("build/*/npm/restate"))
    for place in places:
        if (place / _PACKAGES / _SERVER).exists():
            return place / _PACKAGES
    raise Failure(
        "Restate isn't installed; QUORATE_RESTATE names a directory in which npm has installed "
        "@restatedev/restate-server and @restatedev/restatectl."
    )


class Restate(LoadedLikeEtcd):
    name = "restate"
    # Restate's processes do more than serve metadata, so their memory use and startup time aren't comparable.
    groups = frozenset({"load"})

    def __init__(self, stage: Stage, binaries: pathlib.Path | None = None) -> None:
        super().__init__(stage, binaries)
        self._programs = pathlib.Path()
        self._nodes: list[str] = []

    def prepare(self) -> None:
        super().prepare()
        if [name for _, name in socket.if_nameindex()] != ["lo"]:
            raise Failure(_HOW)
        self._programs = _installed()

    def version(self) -> str:
        words = [str(self._programs / _SERVER), "--version"]
        said = subprocess.run(words, capture_output=True, text=True, check=False).stdout.split()
        return said[1] if len(said) > 1 else "unknown"

    def start(self, servers: int = SERVERS) -> float:
        directory = self.stage.fresh("restate")
        ports = self.stage.ports(2 * servers)
        self._nodes = [f"127.0.0.1:{port}" for port in ports[:servers]]
        begin = time.monotonic()
        for which, address in enumerate(self._nodes):
            config = directory / f"r{which}.toml"
            config.write_text(self._config(which, address, ports[servers + which]))
            words = [self._programs / _SERVER, "--no-logo", "--listen-mode", "tcp"]
            words += ["--config-file", config, "--base-dir", directory / f"r{which}"]
            log = directory / f"r{which}.log"
            self.servers.append(self.stage.start(words, log, {"DO_NOT_TRACK": "1"}))
        wait_for("three members of Restate's metadata cluster", self._find_leader)
        return (time.monotonic() - begin) * 1e3

    def _config(self, which: int, address: str, admin_port: int) -> str:
        others = ",".join(f'"http://{node}"' for node in self._nodes)
        return f"""\
roles = ["metadata-server", "admin", "log-server"]
cluster-name = "compare"
node-name = "r{which}"
auto-provision = {"true" if which == 0 else "false"}
default-replication = 2
disable-telemetry = true
bind-address = "{address}"
advertised-address = "http://{address}"
[metadata-client]
type = "replicated"
addresses = [{others}]
[admin]
bind-address = "127.0.0.1:{admin_port}"
"""

    def _find_leader(self) -> bool:
        """Finds the leader, the only node that serves requests."""
        self.check_alive()
        words = [str(self._programs / _CONTROL), "--address", f"http://{self._nodes[0]}"]
        words += ["metadata-server", "list-servers"]
        asked = subprocess.run(words, capture_output=True, text=True, timeout=20, check=False)
        rows = [line.split() for line in asked.stdout.splitlines()]
        members = [row for row in rows if len(row) > 3 and row[1] == "Member" and row[3] != "-"]
        if len(members) < len(self._nodes):
            return False
        self.endpoints = [self._nodes[int(members[0][3][1:]) - 1]]
        return True

    def _words(self, operation: str, *more: Word) -> list[Word]:
        return super()._words(operation, "--protocol", "restate", *more)
