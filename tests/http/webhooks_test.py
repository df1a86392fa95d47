"""Tests examples/patterns/incoming_webhooks.hpp, with probe_service.cpp."""

import base64
import hmac
import json
import os
import signal
import subprocess
import sys
import time
from contextlib import closing
from typing import Any, Optional

from fault_cluster import wait_until
from http_cluster import ENTITIES, QUEUES, HttpCluster, call, connect, main, probe_service, receive

KEY = b"the provider's secret key!"
PROVIDER, GITHUB = "/hooks/provider/event", "/hooks/github/github_event"
SHIPMENT = {"order": "é", "cents": "450"}


def event(data: object, kind: str = "payment.succeeded") -> bytes:
    """Returns the payload that Standard Webhooks recommends, in a form that no JSON writer restores."""
    payload = {"type": kind, "timestamp": "2022-11-03T20:26:10.344522Z", "data": data}
    return json.dumps(payload, indent=2).replace("\n", "\r\n").encode()


PAID = event({"order": "é", "cents": 450, "card": {"brand": "visa"}})


def post(path: str, body: bytes, headers: dict[str, str]) -> int:
    with closing(connect(ENTITIES)) as connection:
        connection.request("POST", path, body, {"Content-Type": "application/json; charset=utf-8", **headers})
        return receive(connection).status


def signed(name: str, body: bytes = PAID, age: int = 0) -> dict[str, str]:
    sent_at = str(int(time.time()) - age)
    signature = base64.b64encode(hmac.digest(KEY, f"{name}.{sent_at}.".encode() + body, "sha256")).decode()
    return {"webhook-id": name, "webhook-timestamp": sent_at, "webhook-signature": f"v1,retired v1,{signature}"}


def deliver(name: str, body: bytes = PAID) -> int:
    return post(PROVIDER, body, signed(name, body))


def check_jobs(cluster: HttpCluster, queue: str, expected: list[Any]) -> None:
    """Each job has its own receipt."""
    def count(part: str) -> int:
        return len([x for x in cluster.keys("_quorate/1/") if f"/hooks/{part}/" in x])

    wait_until(lambda: count("state") == len(expected) and count("inbox") == 0, "the events are handled")
    claim = {"queue": queue, "parse_json": True}
    jobs = [call(QUEUES, "/v1/claim", claim).json()["job"] for _ in range(len(expected) + 1)]
    assert [x and x["value"] for x in jobs] == [*expected, None], jobs


def a_signed_webhook_takes_effect_once(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()], "--hook=webhook")
    assert [deliver("msg_1"), deliver("msg_1")] == [200, 200]
    forged: list[dict[str, str]] = [
        {}, signed("msg_9", event(1)), signed("msg_9", age=400), signed("msg_9", age=-400), signed(""), signed("msg.9"),
        signed("m" * 2_000), signed("msg_1") | {"webhook-id": "msg_9"}]
    for headers in forged:
        assert post(PROVIDER, PAID, headers) == 401, headers
    for path in "/hooks/other/event", "/hooks/provider/github_event", "/hooks/provider/payment":
        assert post(path, PAID, signed("msg_9")) == 403, path
    for data in {"order": 17, "cents": "many"}, {"order": "a", "cents": -1}, [1, 2], "text", None:
        assert [deliver("msg_9", event(data)), deliver("msg_9", event(data, "contact.created"))] == [400, 200], data
    cluster.stop(1, signal.SIGKILL)
    cluster.launch([probe_service()], "--hook=webhook")
    wait_until(lambda: deliver("msg_1") == 200, "the repetition is accepted")
    assert post(PROVIDER, PAID, signed("msg_2") | {"Content-Type": "application/cloudevents+json"}) == 200
    check_jobs(cluster, "shipments", [SHIPMENT] * 2)


def a_github_webhook_has_its_id_and_type_in_headers(cluster: HttpCluster) -> None:
    def send(name: str, kind: str, payload: object, secret: Optional[bytes] = None) -> int:
        body = json.dumps(payload).encode()
        signature = hmac.digest(secret or b"GitHub's secret", body, "sha256").hex()
        return post(GITHUB, body, {"X-GitHub-Delivery": name, "X-GitHub-Event": kind,
                                   "X-Hub-Signature-256": f"sha256={signature}"})

    cluster.launch([probe_service()], "--hook=webhook")
    push = {"ref": "refs/heads/main", "after": "6113728f", "commits": [{"id": "6113728f"}]}
    assert [send(x, "push", push) for x in ("a-1", "a-1", "a-2")] == [200] * 3
    assert [send("a-3", "ping", {"zen": "Hello"}), send("a-4", "pull_request", push),
            send("a-5", "pushed", {"after": {}}), send("a-6", "push", {"after": {}})] == [200, 200, 200, 400]
    assert [send("a-7", "push", push, KEY), send("", "push", push), send("a-7", "", push),
            send("a-7", "push a", push), post(GITHUB, PAID, signed("msg_1"))] == [401] * 5
    check_jobs(cluster, "builds", [{"commit": "6113728f"}] * 2)


SENDER = """
const { Webhook } = require("standardwebhooks");
const [url, secret] = process.argv.slice(1);
async function send(id, type, data, key = secret) {
  const now = new Date();
  const body = JSON.stringify({ type, timestamp: now, data });
  const headers = {
    "content-type": "application/json",
    "webhook-id": id,
    "webhook-timestamp": String(Math.floor(now / 1000)),
    "webhook-signature": new Webhook(key).sign(id, now, body),
  };
  console.log((await fetch(url, { method: "POST", headers, body })).status);
}
(async () => {
  for (const id of ["msg_1", "msg_1", "msg_2"]) await send(id, "payment.succeeded", { order: "é", cents: 450 });
  await send("msg_3", "contact.created", { order: [1], cents: "none" });
  await send("msg_4", "payment.succeeded", { order: "é", cents: 450 }, "whsec_b3RoZXIga2V5");
})();
"""


def the_standardwebhooks_package_is_a_sender(cluster: HttpCluster) -> None:
    if "QUORATE_NPM_TOOLS" not in os.environ:
        sys.exit(77)
    cluster.launch([probe_service()], "--hook=webhook")
    statuses = subprocess.check_output(
        ["node", "-e", SENDER, f"http://127.0.0.1:{ENTITIES}{PROVIDER}", f"whsec_{base64.b64encode(KEY).decode()}"],
        env={**os.environ, "NODE_PATH": os.environ["QUORATE_NPM_TOOLS"], "FORCE_COLOR": "0"}, text=True)
    assert statuses.split() == ["200"] * 4 + ["401"], statuses
    check_jobs(cluster, "shipments", [SHIPMENT] * 2)


if __name__ == "__main__":
    main(globals())
