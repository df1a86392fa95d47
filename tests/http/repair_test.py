"""Finds, explains and repairs entities of real processes, as docs/durable-operations.md describes."""

import filecmp
import json
import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from fault_cluster import MONITOR_PORT, NODE_PORT, wait_until
from http_cluster import (CONSOLE, ENTITIES, QUEUES, HttpCluster, call, connect, credentials, log_events, main,
                          probe_service, receive, send)
from look import browser, take_pictures
from server import postgres_server

FORWARDED = MONITOR_PORT + 9  # The port of `--console`.
MANUAL = Path(__file__).parents[2] / "docs/durable-operations.md"
_, RENAME, LOAD = re.findall(r"```sh\n(.*?)```", MANUAL.read_text(), re.S)


def run_procedure(cluster: HttpCluster, script: str, **variables: str) -> None:
    subprocess.run(["bash", "-ec", script], check=True, env={
        **os.environ, **variables, "PATH": f"{Path(cluster.quorate).parent}:{os.environ['PATH']}",
        "QUORATE_ADDRESS": f"127.0.0.1:{NODE_PORT + 1}", "QUORATE_TIMEOUT": "1m"})


def oldest(cluster: HttpCluster) -> Any:
    return json.loads(cluster.run("entity oldest --json"))


def place_and_pay(numbers: range) -> None:
    """Places the orders, and completes as many charges."""
    with closing(connect(ENTITIES)) as orders, closing(connect(QUEUES)) as payments:
        for number in numbers:
            send(orders, f"/orders/{number}/place", {"wanted": {"tea": 1}, "cents": 1, "timeout_ms": 3_600_000}, None)
            receive(orders).json()
            send(payments, "/v1/claim", {"queue": "payments", "ttl_ms": 600_000, "wait_ms": 60_000}, None)
            claim = receive(payments).json()["job"]["claim"]
            send(payments, "/v1/complete", {"claim": claim, "result": '"paid"'}, None)
            receive(payments).json()


class Page:
    def __init__(self, driver: Any) -> None:
        self.driver = driver

    def text(self, selector: str) -> str:
        script = "return [...document.querySelectorAll(arguments[0])].map((x) => x.textContent).join('|')"
        return str(self.driver.execute_script(script, selector))

    def await_text(self, selector: str, pattern: str) -> None:
        wait_until(lambda: re.search(pattern, self.text(selector)), f"{selector} matches '{pattern}'")

    def click(self, selector: str) -> None:
        """Finds and clicks in one step, because a refresh may replace the element."""
        script = "const found = document.querySelector(arguments[0]); found?.click(); return Boolean(found);"
        wait_until(lambda: self.driver.execute_script(script, selector), f"{selector} exists")

    def photograph(self, name: str) -> None:
        if folder := os.environ.get("SCREENSHOTS"):
            os.makedirs(Path(folder, name), exist_ok=True)
            take_pictures(self.driver, str(Path(folder, name)))


def the_console_finds_a_stuck_order_and_a_missing_article(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga], f"--console=127.0.0.1:{FORWARDED}", "--call-history=32MiB", "--call-payloads")
    call(ENTITIES, "/stock/tea/restock", {"count": 60_000}).json()
    call(ENTITIES, "/orders/stuck/place", {"wanted": {"tea": 1}, "cents": 450, "timeout_ms": 3_600_000}).json()
    call(QUEUES, "/v1/claim", {"queue": "payments", "worker": "hung", "ttl_ms": 3_600_000, "wait_ms": 60_000}).json()
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(place_and_pay, (range(first, 10_000, 16) for first in range(16))))
    call(ENTITIES, "/orders/late/place", {"wanted": {"tea": 1, "<img src=x>": 1}, "cents": 1}).json()
    assert call(ENTITIES, "/orders/late/outcome", {}).json()["status"] == "sold_out"
    wait_until(lambda: oldest(cluster)["questions"]["count"] == 1, "the other orders have ended")
    cluster.run("entity pause stock")

    with browser() as driver:
        page = Page(driver)
        driver.get(f"http://127.0.0.1:{FORWARDED}/")
        page.await_text("#problems", "'stock' are paused")
        page.click("#console")
        page.await_text("#questions li", "orders stuck awaits payments charge/")
        page.await_text("#running_jobs li", "payments charge/.* for orders stuck.*hung")
        page.photograph("oldest")
        page.click("#running_jobs li b a")
        page.await_text(".related", "Asked by orders stuck")
        page.click(".related a")
        page.await_text("[data-kind=history] li", r"request place.*450.*\|.*reply reserve from stock tea.*asks the job")

        driver.get(f"http://127.0.0.1:{FORWARDED}/data#kind=entity&name=orders&key=late")
        page.await_text("[data-kind=history] li", "reply reserve from stock <img src=x>: refused sold_out")
        page.photograph("history")
        page.click("[data-kind=history] li a[href*=img]")
        page.await_text("[data-kind=history] li", "message reserve from orders late → refused sold_out")
        assert driver.execute_script("return document.querySelectorAll('main img').length") == 0


def only_the_console_s_own_port_serves_data(cluster: HttpCluster) -> None:
    exposed = [*cluster.command_line(cluster.saga), f"--console=0.0.0.0:{FORWARDED}"]
    assert "add --insecure" in subprocess.run(exposed, capture_output=True, text=True, check=False).stderr
    cluster.launch([cluster.saga], f"--console=127.0.0.1:{FORWARDED}")
    assert len(call(FORWARDED, "/data/names", {}).json()["sets"]) == 2
    # A sidecar proxy's requests to `--http` come from the loopback address too.
    assert (call(CONSOLE, "/data").status, call(CONSOLE, "/data/names", {}).status) == (404, 405)
    assert call(FORWARDED, "/data/names", {}, {"Host": "shop.example"}).status == 403


def a_viewer_sees_only_readable_sets_and_a_port_imports_nothing(cluster: HttpCluster) -> None:
    def as_user(user: str, path: str, **fields: Any) -> Any:
        return call(CONSOLE, path, fields, credentials(user))

    cluster.launch([cluster.saga], "--dashboard-data", "--call-history=1MiB")
    call(ENTITIES, "/stock/tea/restock", {"count": 1}).json()
    call(ENTITIES, "/orders/17/place", {"wanted": {"tea": 1}, "cents": 1, "timeout_ms": 3_600_000}).json()
    call(QUEUES, "/v1/claim", {"queue": "payments", "ttl_ms": 3_600_000, "wait_ms": 60_000}).json()
    cluster.add_user("support", "--entities orders --read-only", "--queue payments --read-only")
    cluster.add_user("payer", "--queue payments --read-only")
    cluster.enable_auth()
    assert [x["name"] for x in as_user("support", "/data/names").json()["sets"]] == ["orders"]
    for name, questions, asker in (("support", 1, "17"), ("payer", 0, "")):
        work = as_user(name, "/data/list", kind="oldest").json()
        assert (work["questions"]["count"], work["running_jobs"]["oldest"][0]["peer_key"]) == (questions, asker), work
    assert as_user("support", "/data/list", kind="history", name="orders", key="17").json()["calls"]
    assert as_user("payer", "/data/list", kind="history", name="orders", key="17").status == 403
    for name in ("import", "history", "check-import"):
        assert call(ENTITIES, f"/stock/tea/_quorate%2F{name}", {}, credentials("root")).status in (400, 401, 404)


def calls_and_imports_are_logged(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga], "--call-log")
    trace_id = "4bf92f3577b34da6a3ce929d0e0e4736"
    call(ENTITIES, "/stock/tea/restock", {"count": 4711}, {"traceparent": f"00-{trace_id}-00f067aa0ba902b7-01"}).json()
    logged = wait_until(lambda: log_events("n1.log", "entity_call"), "the call is logged")[0]
    assert (logged["key"], logged["trace_id"]) == ("tea", trace_id) and "4711" not in logged["text"], logged
    assert cluster.attempt("entity history stock tea").returncode == 1
    cluster.run("entity import stock", "".join(f'{{"key": {key}, "state": {{}}}}\n' for key in range(300)))
    wait_until(lambda: len(log_events("n1.log", "entity_import")) == 300, "each write is audited")


def a_set_is_renamed(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()], "--set=carts")
    for key in ("ada", "ada", "a%2Fb"):
        call(ENTITIES, f"/carts/{key}/visit", {}).json()
    cluster.stop(1, signal.SIGTERM)
    cluster.launch([probe_service()], "--set=baskets")
    run_procedure(cluster, RENAME)
    assert [call(ENTITIES, f"/baskets/{key}/visit", {}).json() for key in ("ada", "a%2Fb")] == ["#3", "#2"]
    assert not cluster.keys("_quorate/1/entities/carts/")


def an_sql_table_is_loaded(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga])
    with postgres_server() as server:
        server.sql(r"""CREATE TABLE inventory AS SELECT 'sku' || n AS sku, n AS quantity FROM generate_series(1, 999) n;
                       INSERT INTO inventory VALUES (E'a\\b\n"é', 7)""")
        run_procedure(cluster, LOAD, POSTGRES_URL=server.url())
    assert call(ENTITIES, "/stock/a%5Cb%0A%22%C3%A9/restock", {"count": 1}).json()["available"] == 8
    assert len(cluster.run("entity export stock").splitlines()) == 1_000


def peak_memory_kib(cluster: HttpCluster, output: str, *arguments: str) -> int:
    with open(output, "wb") as file, subprocess.Popen(
            [cluster.quorate, f"--address=127.0.0.1:{NODE_PORT + 1}", "entity", *arguments], stdout=file) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, arguments
    return usage.ru_maxrss


def a_million_states_pass_in_constant_memory(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga], "--memory-limit=2GiB")
    peaks = []
    for count in (100_000, 1_000_000):
        with open("in.jsonl", "w") as file:
            file.writelines(f'{{"key": "{key:07}", "state": {{"available": {key}}}}}\n' for key in range(count))
        peaks.append((peak_memory_kib(cluster, "summary", "import", "stock", "in.jsonl"),
                      peak_memory_kib(cluster, "out.jsonl", "export", "stock")))
        with open("out.jsonl") as exported, open("again.jsonl", "w") as again:
            for line in map(json.loads, exported):
                print(json.dumps({"key": line["key"], "state": {"available": line["state"]["available"]}}), file=again)
        assert filecmp.cmp("in.jsonl", "again.jsonl", shallow=False)
    print("The peak memory of import and export, in KiB:", peaks)
    assert all(large < small * 1.25 for small, large in zip(*peaks)), peaks


if __name__ == "__main__":
    main(globals())
