"""Tests the readiness and the shutdown of a durable service: shutdown_test.py SAGA TEST."""

import http.client
import json
import re
import shutil
import signal
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from fault_cluster import (API_PORT, MONITOR_PORT, NODE_PORT, NODES, PORTS, QUEUE_PORT, TIMEOUT_SECONDS, Launcher,
                           fetch, member_arguments, wait_until)

MANUAL = Path(__file__).resolve().parents[2] / "docs/deployment.md"


class Service(Launcher):
    def __init__(self, saga: str) -> None:
        super().__init__()
        self.saga = saga

    def start(self, node: int, *options: str) -> None:
        member = member_arguments(node, NODES, NODE_PORT, self.directory, **PORTS)
        self.start_process(f"n{node}", [self.saga, *member, "--log-level=warning", *options])

    def start_all(self, *options: str) -> None:
        for node in NODES:
            self.start(node, *options)
        for node in NODES:
            wait_until_ready(node)

    def connect(self, port: int) -> http.client.HTTPConnection:
        return self.enter_context(closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)))


def wait_until_ready(node: int) -> None:
    wait_until(lambda: fetch(MONITOR_PORT + node, "/readyz")[0] == 200, f"n{node} is ready")
    assert "refused" not in fetch(API_PORT + node, "/readyz")[1]


def post(connection: http.client.HTTPConnection, path: str, body: str = '{"count": 1}') -> None:
    connection.request("POST", path, body.encode(), {"Content-Type": "application/json"})


def serves_unready_during_the_shutdown_delay(service: Service) -> None:
    service.start_all("--shutdown-delay=10m")
    wait_until(lambda: all(fetch(port + 1, "/readyz")[0] == 200 for port in PORTS.values()), "all probes pass")
    service.processes["n1"].terminate()
    wait_until(lambda: "is stopping" in fetch(MONITOR_PORT + 1, "/readyz")[1], "n1 is unready")
    for port, path, body in (API_PORT, "/stock/a/restock", "{}"), (QUEUE_PORT, "/v1/claim", '{"queue": "q"}'):
        connection = service.connect(port + 1)
        connection.request("GET", "/readyz")
        assert connection.getresponse().status == 503
        post(connection, path, body)
        response = connection.getresponse()
        assert (response.status, response.headers["Connection"]) == (200, "close"), response.read()
    service.processes["n2"].stop(signal.SIGINT)
    service.processes["n1"].terminate()
    assert service.processes["n1"].wait(TIMEOUT_SECONDS) == 128 + signal.SIGTERM


def answers_its_requests_when_it_stops_without_a_quorum(service: Service) -> None:
    service.start_all("--shutdown-delay=10m", "--request-timeout=10m")
    connection = service.connect(API_PORT + 1)
    post(connection, "/stock/a/restock")
    connection.getresponse().read()
    for node in 2, 3:
        service.processes[f"n{node}"].kill()
    post(connection, "/stock/a/restock")
    wait_until(lambda: '"none' in fetch(MONITOR_PORT + 1, "/readyz")[1], "n1 has no leader")
    service.processes["n1"].terminate()
    assert connection.getresponse().status in (503, 504)
    service.processes["n1"].wait(TIMEOUT_SECONDS)


def fails_no_request_in_a_rolling_restart(service: Service) -> None:
    """Uses the manual's shutdown delay and its haproxy.cfg for entities, without TLS. Callers never retry."""
    config = MANUAL.read_text().split("```haproxy\n")[1].split("listen queues")[0]
    config = re.sub(r"(\n  default-server)? ssl .*", "", config)
    for node in NODES:
        config = config.replace(f"app{node}:8080", f"127.0.0.1:{API_PORT + node}")
    (service.directory / "haproxy.cfg").write_text(config.replace("bind :443", f"bind 127.0.0.1:{API_PORT}"))
    delay = re.findall(r"--shutdown-delay \d+s", MANUAL.read_text())[0].split()
    service.start_all(*delay)
    haproxy = shutil.which("haproxy") or "/usr/sbin/haproxy"
    service.start_process("haproxy", [haproxy, "-n", "200", "-f", service.directory / "haproxy.cfg"])
    wait_until(lambda: fetch(API_PORT, "/readyz")[0] == 200, "haproxy serves")
    done = threading.Event()

    def call(caller: int) -> int:
        connection, count = service.connect(API_PORT), 0
        while not done.wait(caller / 500):
            post(connection, f"/stock/{caller}/restock")
            body = connection.getresponse().read()
            count += 1
            assert body.startswith(b"{") and json.loads(body).get("available") == count, body
        return count

    with ThreadPoolExecutor(32) as pool:
        counts = pool.map(call, range(32))
        try:
            for node in NODES * 2:
                service.processes[f"n{node}"].stop()
                service.start(node, *delay)
                wait_until_ready(node)
        finally:
            done.set()
        print(sum(counts), "requests")


def reports_a_taken_port_before_it_joins(service: Service) -> None:
    with socket.create_server(("127.0.0.1", API_PORT + 1)):
        service.start(1)  # The other members never start.
        process = service.processes["n1"]
        assert process.wait(TIMEOUT_SECONDS) == 1
    assert "--api: Can't listen on" in process.log.read_text()


if __name__ == "__main__":
    with Service(sys.argv[1]) as started:
        globals()[sys.argv[2]](started)
