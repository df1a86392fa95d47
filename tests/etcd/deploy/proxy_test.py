"""Runs the proxy configurations of docs/deployment.md in front of the saga: proxy_test.py QUORATE SAGA PROXY TEST."""
import base64
import functools
import http.client
import itertools
import json
import os
import re
import resource
import ssl
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Optional
from urllib.parse import quote

from hosts import Network, run_test, shell

MANUAL = (Path(__file__).resolve().parents[3] / "docs/deployment.md").read_text().split("## Behind a load balancer")[1]
HOSTS = ("app1", "app2", "app3")
PROXY = "shop.example"
ENTITY_PORT, QUEUE_PORT = 443, 7402
TIMEOUT_SECONDS = 180
LOGIN = "web:test-password"

PUBLIC_CERTIFICATE = f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={PROXY} \
    -addext subjectAltName=DNS:{PROXY} -out shop.pem -keyout shop.pem.key"""
AS_OPERATOR = "export QUORATE_TLS_SECRET=cluster.secret QUORATE_ADDRESS=app1:7400\n"
ENABLE_AUTH = f"""{AS_OPERATOR}
    quorate user add root && quorate user grant root root
    echo {LOGIN.split(":")[1]} | quorate user add web --password-stdin
    quorate role add web && quorate user grant web web
    quorate role grant web --shards stock && quorate role grant web --queue mails
    quorate role grant web --shards orders
    quorate auth enable"""

# In place of Debian's nginx.conf. The test's user namespace has no second user, which workers would need.
NGINX_MAIN = """daemon off; master_process off; user root; pid nginx.pid; error_log stderr warn;
EVENTS
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  include site.conf;
}
"""
TEN_STREAMS = """
const post = (path, headers, body) =>
  fetch(path, { method: "POST", headers: { "Content-Type": "application/json", ...headers }, body });
const sources = Array.from({ length: 10 }, (_, i) => new EventSource(`/orders/1/progress?copy=${i}`));
const all = (type) => Promise.all(sources.map((x) => new Promise((done) => x.addEventListener(type, done))));
const events = all("message");
all("open").then(async () => arguments[0]([
  (await post("/orders/1/outcome", { Prefer: "wait=1" })).status,
  (await post("/orders/1/place", {}, '{"wanted": {"tea": 1}, "cents": 5}')).status,
  (await events).length]));
"""
# The rule that the manual warns of.
USUAL_PREFIX = "location /usual/ { proxy_pass https://entities/; }\n"


def blocks(language: str) -> list[str]:
    """Returns the manual's code blocks of a language, with the test's directory in place of /etc/quorate."""
    return re.findall(rf"```{language}\n(.*?)```", MANUAL.replace("/etc/quorate", os.getcwd()), re.S)


@functools.cache
def tls_for(host: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile="shop.pem" if host == PROXY else "ca.pem")
    context.check_hostname = host == PROXY
    return context


class Caller:
    """A keep-alive connection that never retries."""

    def __init__(self, port: int, host: str = PROXY) -> None:
        self.connection = http.client.HTTPSConnection(host, port, timeout=TIMEOUT_SECONDS, context=tls_for(host))

    def send(self, path: str, fields: Any, headers: Optional[dict[str, str]] = None) -> None:
        """Sends a GET if `fields` is None."""
        login = "Basic " + base64.b64encode(LOGIN.encode()).decode()
        usual = {"Content-Type": "application/json", "Authorization": login}
        method, body = ("GET", None) if fields is None else ("POST", json.dumps(fields).encode())
        self.connection.request(method, path, body, usual | (headers or {}))

    def receive(self, status: int = 200) -> Any:
        response = self.connection.getresponse()
        body = response.read()
        assert response.status == status, (response.status, body)
        return json.loads(body) if body.startswith(b"{") else body

    def post(self, path: str, **fields: Any) -> Any:
        self.send(path, fields)
        return self.receive()


class Deployment:
    def __init__(self, network: Network, proxy: str) -> None:
        self.network, self.proxy = network, proxy
        shell(f"{blocks('sh')[0]}{PUBLIC_CERTIFICATE}\numask 077; openssl rand -hex 32 >cluster.secret")
        for host in *HOSTS, PROXY:
            network.add(host)
        for host in HOSTS:
            self.start(host)
        for host in HOSTS:
            self.wait_until_ready(host)
        shell(ENABLE_AUTH)
        for host in HOSTS:  # Each node applies the change by itself.
            shell(f"curl -fk -u {LOGIN} https://{network.addresses[host]}:8080/stock/a/restock --json {{}}", 60)
        self.start_proxy()

    def start(self, host: str) -> None:
        initial = ",".join(f"{each}={each}:7400" for each in HOSTS)
        self.network.start(host, [
            "saga", f"--name={host}", f"--initial-nodes={initial}", f"--data-dir={host}", "--log-level=warning",
            "--tls-secret=cluster.secret", *blocks("text")[0].split()], {}, {})

    def wait_until_ready(self, host: str) -> None:
        for port in 8080, QUEUE_PORT:
            shell(f"curl -fsS --cacert ca.pem --connect-to ::{host}: https://api.internal:{port}/readyz", 120)

    def start_proxy(self) -> None:
        if self.proxy == "haproxy":
            Path("haproxy.cfg").write_text(blocks("haproxy")[0])
            command = ["haproxy", "-db", "-f", "haproxy.cfg"]
        else:
            site, events, prefix = blocks("nginx")
            Path("site.conf").write_text(site.replace("  location / ", prefix + USUAL_PREFIX + "  location / ", 1))
            Path("nginx.conf").write_text(NGINX_MAIN.replace("EVENTS", events))
            command = ["nginx", "-p", os.getcwd(), "-c", "nginx.conf", "-e", "stderr"]
        self.network.start(PROXY, command, {}, {})
        for port in ENTITY_PORT, QUEUE_PORT:
            shell(f"curl -fsS --cacert shop.pem https://{PROXY}:{port}/readyz", 60)


def check_keys(deployment: Deployment) -> None:
    proxy, direct = Caller(ENTITY_PORT), Caller(8080, deployment.network.addresses["app1"])

    def available(key: str) -> int:
        return int(direct.post(f"/stock/{quote(key, safe='')}/restock", count=0)["available"])

    keys = ("a/b", "a//b", "a///b", "/a/b", "a/b/", "a%2Fb", "a/./b", "a/c/../b", "a b+c?d#e", "é/€")
    prefixes = ("", "/api") if deployment.proxy == "nginx" else ("",)
    for key, prefix, unescaped in itertools.product(keys, prefixes, ("", "/")):
        before = available(key)
        proxy.post(f"{prefix}/stock/{quote(key, safe=unescaped)}/restock", count=1)
        assert available(key) == before + 1, (key, prefix, unescaped)
    assert {available(key) for key in keys} == {2 * len(prefixes)}

    proxy.send("/stock/..%2F..%2Fa/restock", {"count": 1})
    proxy.receive(400 if deployment.proxy == "nginx" else 200)
    if deployment.proxy == "nginx":
        proxy.post("/usual/stock/x%2F%2Fy/restock", count=1)
        assert (available("x//y"), available("x/y")) == (0, 1)


def check_headers() -> None:
    for port, path, fields in (ENTITY_PORT, "/stock/a/restock", {}), (QUEUE_PORT, "/v1/claim", {"queue": "mails"}):
        for headers, status in (({"Cookie": "c" * 65_000}, 200),
                                ({f"X-Token-{i}": "t" * 4_000 for i in range(16)}, 200),
                                ({"Authorization": ""}, 401),
                                ({"Host": "other.example"}, 403)):
            caller = Caller(port)
            caller.send(path, fields, headers)
            caller.receive(status)


def check_long_poll() -> None:
    worker, producer = Caller(QUEUE_PORT), Caller(QUEUE_PORT)
    worker.send("/v1/claim", {"queue": "mails", "wait_ms": 60_000})
    assert producer.post("/v1/job", queue="mails", name="absent", wait_ms=500)["job"] is None
    value = "\x01" * 1_000_000  # 6 MB as JSON.
    producer.post("/v1/enqueue", queue="mails", name="large", value=value, delay_ms=1_000)
    job = worker.receive()["job"]
    assert job["value"] == value
    worker.post("/v1/complete", claim=job["claim"])


def forwards_requests_unchanged(deployment: Deployment) -> None:
    check_keys(deployment)
    check_headers()
    check_long_poll()


def gives_no_job_to_a_worker_that_has_left(_: Deployment) -> None:
    stopped, alive = Caller(QUEUE_PORT), Caller(QUEUE_PORT)
    stopped.send("/v1/claim", {"queue": "mails", "wait_ms": 60_000, "ttl_ms": 600_000})
    shell(f"{AS_OPERATOR}quorate queue ls --json | jq -e '.queues[0].workers == 1'", TIMEOUT_SECONDS)
    stopped.connection.close()
    alive.post("/v1/enqueue", queue="mails", name="welcome", delay_ms=3_000)
    assert alive.post("/v1/claim", queue="mails", wait_ms=60_000)["job"]["name"] == "welcome"


def carries_5000_streams(_: Deployment) -> None:
    def open_stream(number: int) -> tuple[Caller, http.client.HTTPResponse]:
        caller = Caller(ENTITY_PORT)
        caller.send(f"/orders/{number % 50}/progress", None, {"Accept": "text/event-stream"})
        response = caller.connection.getresponse()
        assert response.status == 200, (number, response.status)
        return caller, response

    with ThreadPoolExecutor(8) as pool:
        streams = list(pool.map(open_stream, range(5_000)))
    for number in range(50):
        Caller(ENTITY_PORT).post(f"/orders/{number}/place", wanted={"tea": 1}, cents=5)
    for _caller, response in streams:
        assert b'data: "sold_out"' in (events := response.read()), events


def carries_ten_streams_of_one_browser(_: Deployment) -> None:
    sys.path.append(str(Path(__file__).resolve().parents[2] / "page"))
    from look import browser  # Needs Selenium.

    with browser() as page:
        page.set_script_timeout(TIMEOUT_SECONDS)
        page.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
        for login in f"{LOGIN}@", "":  # The browser remembers the password.
            page.get(f"https://{login}{PROXY}/openapi.json")
        assert page.execute_async_script(TEN_STREAMS) == [412, 200, 10]


def waits_for_the_longest_poll(_: Deployment) -> None:
    assert Caller(QUEUE_PORT).post("/v1/claim", queue="mails", wait_ms=60_000)["job"] is None


def fails_no_request_in_a_rolling_restart(deployment: Deployment) -> None:
    """Callers send no idempotency keys, and the counts show that each request has taken effect once."""
    done = threading.Event()

    def restock(number: int) -> int:
        caller, count = Caller(ENTITY_PORT), 0
        while not done.wait(0.005 + number / 100):
            count += 1
            assert caller.post(f"/stock/{number}/restock", count=1)["available"] == count
        return count

    def produce() -> int:
        caller, count = Caller(QUEUE_PORT), 0
        while not done.wait(0.1):
            count += 1
            caller.post("/v1/enqueue", queue="mails", name=count)
        return count

    def work() -> int:
        caller, count = Caller(QUEUE_PORT), 0
        while not done.is_set():
            if job := caller.post("/v1/claim", queue="mails", wait_ms=3_000)["job"]:
                caller.post("/v1/complete", claim=job["claim"])
                count += 1
        return count

    with ThreadPoolExecutor(16) as pool:
        callers = [*(pool.submit(restock, i) for i in range(12)), *map(pool.submit, (produce, work, work))]
        try:
            for host in HOSTS * 2:
                deployment.network.processes[host].stop()
                deployment.start(host)
                deployment.wait_until_ready(host)
        finally:
            done.set()
        counts = [each.result() for each in callers]
    print("requests of each caller:", counts)
    assert all(counts[:-2]) and any(counts[-2:])


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    run_test(lambda network: globals()[sys.argv[4]](Deployment(network, sys.argv[3])), sys.argv[1:3])
