"""Tests the settings that a port needs behind an ordinary ingress."""

import socket
import ssl
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

from fault_cluster import TIMEOUT_SECONDS, wait_until
from http_cluster import (CONSOLE, ENTITIES, QUEUES, HttpCluster, call, connect, credentials, log_events, main, receive,
                          send)

DEPOSIT = (ENTITIES, "/accounts/ada/order", {"kind": "deposit", "amount": 1})
REQUESTS: list[tuple[int, str, Any]] = [DEPOSIT, (QUEUES, "/v1/claim", {"queue": "mails"})]


def balance() -> int:
    return int(call(ENTITIES, "/accounts/ada/order", {}).json()["balance"])


def only_allowed_hosts_are_served(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger], "--dashboard-data", "--allowed-hosts=api.shop.example,shop.example")
    served = ["api.shop.example", "API.Shop.Example:8443", "shop.example", "localhost:80", "127.0.0.1", "[::1]:80"]
    refused = ["other.example", "www.shop.example", "shop.example.other.example", "127.0.0.1.other.example",
               "localhost.other.example"]
    for request in (*REQUESTS, (CONSOLE, "/data/names", {})):
        for host in served + refused:
            response = call(*request, {"Host": host})
            assert response.status == (200 if host in served else 403), (request, host, response)
            assert host in served or "--allowed-hosts" in response.text, response
    assert balance() == len(served)
    assert call(ENTITIES, "/readyz", None, {"Host": "other.example"}).status == 200


def a_local_port_serves_a_foreign_host_only_with_a_password(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger], "--metrics-without-auth")
    foreign = {"Host": "other.example"}
    requests = [*REQUESTS, *((CONSOLE, path, None) for path in ("/status", "/metrics", "/live/now"))]
    for port, path, body in requests:
        for headers in foreign, foreign | credentials("root"):  # Without auth, nobody checks the password.
            response = call(port, path, body, headers)
            assert response.status == 403 and "--allowed-hosts" in response.text, (path, response)
    assert balance() == 0
    assert [call(x, "/readyz", None, foreign).status for x in (ENTITIES, QUEUES, CONSOLE)] == [200] * 3
    cluster.enable_auth()
    for port, path, body in requests:
        assert call(port, path, body, foreign | credentials("root")).status == 200, path


def a_missing_or_repeated_host_is_refused(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger])
    for rest, status in (b"1.1", b"400"), (b"1.1\r\nHost: a\r\nHost: b", b"400"), (b"1.0", b"200"):
        for port in ENTITIES, QUEUES:
            with socket.create_connection(("127.0.0.1", port)) as link:
                link.sendall(b"GET /openapi.json HTTP/" + rest + b"\r\n\r\n")
                assert link.makefile("rb").readline().split()[1] == status, (port, rest)


def the_server_s_own_refusals_reach_pages_and_the_log(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger], "--allowed-origins=https://shop.example", "--access-log")
    response = call(*DEPOSIT, {"Origin": "https://shop.example", "Content-Length": str((4 << 20) + 1)})
    assert (response.status, response.headers["Access-Control-Allow-Origin"]) == (413, "https://shop.example")
    logged = wait_until(lambda: log_events("n1.log", "request"), "the refusal is logged")
    assert [(x["path"], x["status"], x["client"]) for x in logged] == [(DEPOSIT[1], "413", "127.0.0.1")]


def headers_are_limited_to_64_kib(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger])
    for request in REQUESTS:
        for kib, status in (60, 200), (70, 431):
            for headers in {"Cookie": "x" * kib * 1024}, {f"X-Field-{i}": "x" * 1010 for i in range(kib)}:
                response = call(*request, headers)
                assert response.status == status, (request, kib, len(headers), response)
                assert status == 200 or '"retry":"never"' in response.text, response
    assert balance() == 2


def a_port_with_its_own_certificate_accepts_tls_1_2(cluster: HttpCluster) -> None:
    subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout web.key -out web.pem -subj /CN=web "
                   "-addext subjectAltName=IP:127.0.0.1".split(), check=True, capture_output=True)
    cluster.launch([cluster.ledger], "--api-cert=web.pem", "--api-key=web.key", "--queue-http-cert=web.pem",
                   "--queue-http-key=web.key")
    for login in {}, credentials("root"):
        refused = call(*DEPOSIT, login, ssl.create_default_context(cafile="web.pem"))
        assert refused.status == 401 and "Auth is disabled" in refused.text, refused
    cluster.enable_auth()
    for version, name in (ssl.TLSVersion.TLSv1_2, "TLSv1.2"), (ssl.TLSVersion.TLSv1_3, "TLSv1.3"):
        tls = ssl.create_default_context(cafile="web.pem")
        tls.maximum_version = version
        for port, path, body in REQUESTS:
            with closing(connect(port, tls)) as connection:
                send(connection, path, body, credentials("root"))
                assert connection.sock.version() == name
                receive(connection).json()


def bad_origins_and_hosts_are_refused_at_the_start(cluster: HttpCluster) -> None:
    bad_values = {
        "--allowed-origins": ["shop.example", "https://", "://shop.example", "https://shop.example/",
                              "https://*.shop.example", "null", "https://shop.example,shop.example"],
        "--allowed-hosts": ["shop.example:443", "https://shop.example", "*", "*.shop.example", "shop example"],
    }
    for option, values in bad_values.items():
        for value in values:
            # With --check-config, a value that is wrongly accepted fails the test without a timeout.
            for check in ["--check-config"], []:
                done = subprocess.run([*cluster.command_line(cluster.ledger), f"{option}={value}", *check],
                                      capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
                assert done.returncode == 2 and option in done.stderr, (option, value, done.returncode, done.stderr)
    assert not Path("n1").exists()


if __name__ == "__main__":
    main(globals())
