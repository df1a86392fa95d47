"""The saga on test hosts behind haproxy. Everything runs in the private network of `enter_private_network`."""

import http.client
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import closing
from pathlib import Path
from signal import SIGTERM
from typing import Any, Optional

sys.path += [str(Path(__file__).resolve().parents[2] / "tests" / x) for x in ("etcd/deploy", "support")]
import hosts  # noqa: E402
from launching import Process  # noqa: E402
from observing import TIMEOUT_SECONDS, metric_in, wait_until  # noqa: E402

os.environ["PATH"] += ":/usr/sbin:/sbin"

NODE_PORT, MONITOR_PORT, API_PORT = 7400, 7401, 8080
EXIT_USAGE = 2

# The server timeout exceeds the service's request timeout, so that callers see the service's own errors.
HAPROXY = f"""
global
  nbthread 1
listen saga
  bind 127.0.0.1:{API_PORT}
  mode http
  log stdout format raw daemon
  capture request header X-Request len 16
  log-format "request %[capture.req.hdr(0)] %s %ts"
  balance roundrobin
  http-reuse always
  timeout connect 200ms
  timeout server 15s
  timeout client 30s
  retries 3
  retry-on conn-failure
  option redispatch 1
  option abortonclose
  option httpchk GET /readyz
  default-server check port {MONITOR_PORT} inter 500ms fall 2 rise 1
"""


def run_isolated(name: str, kept_logs: Optional[Path]) -> dict[str, Any]:
    """Runs this script again with `--child NAME DIRECTORY`, and returns the JSON object that the child prints."""
    with tempfile.TemporaryDirectory() as directory:
        logs = Path(directory, "logs")
        logs.mkdir()
        child = subprocess.run([sys.executable, *sys.argv, "--child", name, directory], capture_output=True, text=True)
        if kept_logs:
            shutil.copytree(logs, kept_logs / name, dirs_exist_ok=True)
    if child.returncode != 0:
        return {"event": name, "violations": [f"the run failed:\n{child.stdout}{child.stderr}"]}
    return {"event": name} | json.loads(child.stdout)


def enter_private_network() -> None:
    hosts.isolate()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))  # Each waiting request has a connection.


def report_violations(results: list[dict[str, Any]]) -> int:
    """Returns the exit code."""
    violations = [f"{x['event']}: {violation}\n" for x in results for violation in x["violations"]]
    sys.stderr.writelines(violations)
    return 1 if violations else 0


class Host:
    def __init__(self, network: Any, name: str) -> None:
        self.network, self.name = network, name
        self.address: str = network.add(name)
        self.link = f"v{network.last}"
        self.command: list[str] = network.on(name).split()
        self.environment: dict[str, str] = {}
        self.process: Optional[Process] = None

    def start(self) -> None:
        self.process = self.network.start_process(self.name, self.command, env=os.environ | self.environment)

    def signal(self, number: int) -> None:
        assert self.process
        self.process.send_signal(number)

    def await_exit(self, signal_number: int) -> None:
        assert self.process
        self.process.await_exit(signal_number)
        self.process = None

    def restart(self) -> None:
        self.signal(SIGTERM)
        self.await_exit(SIGTERM)
        self.start()
        self.wait_until_ready()

    def get(self, path: str, timeout: float) -> tuple[int, str]:
        """The status is 0 if the monitoring port doesn't respond."""
        try:
            with closing(http.client.HTTPConnection(self.address, MONITOR_PORT, timeout=timeout)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""

    def readiness(self) -> str:
        return {200: "ready", 0: "down"}.get(self.get("/readyz", 0.5)[0], "unready")

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            if self.process:
                self.process.require_running()
            return self.readiness() == "ready"

        wait_until(is_ready, f"{self.name} is ready")

    def metric(self, name: str) -> float:
        text = wait_until(lambda: self.get("/metrics", 10)[1], f"{self.name} serves metrics")
        return metric_in(text, name)


class Deployment:
    """The processes need no cleanup, because they exit with the PID namespace."""

    set_count = 2

    def __init__(self, quorate: str, saga: list[str], layout: str, data: Path, logs: Path) -> None:
        for name in [x for x in os.environ if x.startswith("QUORATE_")]:
            del os.environ[name]
        self.quorate, self.logs = quorate, logs
        self.network = network = hosts.Network(logs)
        # By default, a bridge has the address of a port, which would change when that host is powered off.
        hosts.shell("ip link set hub address 02:00:00:00:00:01")
        self.members = [Host(network, f"n{i}") for i in (1, 2, 3)]
        self.workers = [Host(network, f"w{i}") for i in (1, 2, 3) if layout == "workers"]
        self.hosts = self.members + self.workers
        # For scaling out, and for a release that replaces the members.
        self.unused = [Host(network, name) for name in (["w4"] if self.workers else ["n4", "n5", "n6"])]
        self.extra = self.unused[0]
        self.backends = (self.workers or self.members) + self.unused
        self.seeds = ",".join(f"{x.address}:{NODE_PORT}" for x in self.members)
        initial = ",".join(f"{x.name}={x.address}:{NODE_PORT}" for x in self.members)
        for host in self.hosts + self.unused:
            is_worker = self.workers and host not in self.members
            host.command += [*saga, "--api", f":{API_PORT}"] if host in self.backends else [quorate, "serve"]
            host.command += ["--name", host.name, "--insecure", "--listen", f"{host.address}:{NODE_PORT}",
                             "--http", f":{MONITOR_PORT}"]
            host.command += ["--initial-nodes", initial] if host in self.members else ["--seeds", self.seeds]
            host.command += ["--role", "worker"] if is_worker else ["--data-dir", str(data / host.name)]

    def start(self) -> None:
        config = self.logs / "haproxy.cfg"
        config.write_text(HAPROXY + "".join(f"  server {x.name} {x.address}:{API_PORT}\n" for x in self.backends))
        self.network.start_process("haproxy", ["haproxy", "-db", "-f", config])
        for host in self.hosts:
            host.start()
        self.settle()
        wait_until(lambda: self.health() == "good", "the cluster is healthy", 0.5)

    def settle(self) -> None:
        for host in self.hosts:
            host.wait_until_ready()
        wait_until(self.is_balanced, "the shards are balanced", 0.5)

    def adopt_unused_hosts(self) -> None:
        self.members = self.hosts = self.unused
        self.seeds = ",".join(f"{x.address}:{NODE_PORT}" for x in self.members)

    def is_balanced(self) -> bool:
        names = {x.name for x in self.backends if x.process}
        sets = [Counter(shard["holder"] for shard in x["shards"]) for x in self.ask("shard", "ls").get("sets", [])]
        return len(sets) == self.set_count and all(
            set(x) == names and max(x.values()) - min(x.values()) <= 1 for x in sets)

    def ask(self, *arguments: str) -> Any:
        command = [self.quorate, *arguments, "--json", "--address", self.seeds, "--timeout", "3s"]
        done = subprocess.run(command, capture_output=True, timeout=TIMEOUT_SECONDS)
        if done.returncode == EXIT_USAGE:
            raise ValueError(f"quorate refuses the arguments {arguments}: {done.stdout.decode()}")
        return json.loads(done.stdout)

    def health(self) -> str:
        status = self.ask("status", "--check-all")
        findings = {x["check"] for x in status.get("problems", [])} | ({"degraded"} if status.get("reasons") else set())
        return "good" if status["exit"] == 0 else ", ".join(sorted(findings)) or f"exit {status['exit']}"

    def leader(self) -> Host:
        return wait_until(lambda: next((x for x in self.members if x.metric("quorate_is_leader")), None),
                          "a leader is elected")

    def pick(self, roles: list[str]) -> list[Host]:
        """Returns a different host for each role."""
        leader = self.leader()
        unused = {"leader": [leader], "follower": [x for x in self.members if x != leader], "worker": self.workers[:]}
        return [unused[role].pop(0) for role in roles]

    def routes(self) -> dict[int, tuple[str, str]]:
        """Returns the backend and haproxy's termination state for each request number."""
        lines = re.findall(r"^request (\d+) (\S+) (..)$", (self.logs / "haproxy.log").read_text(), re.MULTILINE)
        return {int(number): (backend, state) for number, backend, state in lines}
