"""Calls entities from pages of other origins in Chromium."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from fault_cluster import TIMEOUT_SECONDS, wait_until
from http_cluster import ENTITIES, HttpCluster, call, log_events, main
from look import browser

FETCH = """
const [url, options, done] = arguments;
fetch(url, {method: "POST", ...options})
  .then(async (x) => done({status: x.status, body: x.type === "opaque" ? null : await x.json(),
                           trace: x.headers.get("traceresponse")}))
  .catch((failure) => done({failure: failure.name}));
"""
DEPOSIT = '{"kind": "deposit", "amount": 5}'


class EmptyPage(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<!doctype html><title>Shop</title>")


@contextmanager
def site() -> Iterator[str]:
    """Yields the origin."""
    with ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def only_pages_of_allowed_origins_call_entities(cluster: HttpCluster) -> None:
    with site() as listed, site() as unlisted, browser() as page:
        cluster.launch([cluster.ledger], f"--allowed-origins={listed}", "--access-log")
        page.set_script_timeout(TIMEOUT_SECONDS)

        def post(body: str, key: str, **options: str) -> Any:
            headers = {"Content-Type": "application/json", "Idempotency-Key": key}
            return page.execute_async_script(FETCH, f"http://127.0.0.1:{ENTITIES}/accounts/ada/order",
                                             {"body": body, "headers": headers, **options})

        page.get(listed)
        for _ in range(2):
            reply = post(DEPOSIT, "first", credentials="include")
            assert reply.get("status") == 200 and reply["body"]["balance"] == "5" and reply["trace"], reply
        reply = post('{"kind": "transfer", "amount": 6, "name": "bob"}', "second")
        assert reply.get("status") == 409 and reply["body"]["error"]["message"] == "The balance is too low.", reply
        reply = post('{"amuont": 1}', "third")
        assert reply.get("status") == 400 and "amuont" in reply["body"]["error"]["message"], reply

        page.get(unlisted)
        assert (reply := post(DEPOSIT, "fourth")) == {"failure": "TypeError"}, reply
        post(DEPOSIT, "fifth", mode="no-cors")  # The browser sends this request without a preflight.

        def refused_methods() -> list[str]:
            return [x["method"] for x in log_events("n1.log", "request") if x["status"] == "403"]

        wait_until(lambda: refused_methods() == ["OPTIONS", "POST"], "both refusals are logged")
    assert call(ENTITIES, "/accounts/ada/order", {}).json()["balance"] == "5"


if __name__ == "__main__":
    main(globals())
