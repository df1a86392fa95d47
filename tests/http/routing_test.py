"""Tests a cluster of one ledger process and one saga process, which host different sets."""

import re

from fault_cluster import API_PORT, MONITOR_PORT, wait_until
from http_cluster import HttpCluster, call, main

LEDGER, SAGA = API_PORT + 1, API_PORT + 2


def any_process_accepts_any_set(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger, cluster.saga])
    for port in SAGA, LEDGER, SAGA:  # The repetitions take no effect, whichever process receives them.
        account = call(port, "/accounts/a%2Fb/order", {"kind": "deposit", "amount": 5}, {"Idempotency-Key": "1"})
        assert account.json()["balance"] == "5", account
    for port in LEDGER, SAGA, LEDGER:
        assert call(port, "/stock/tea/restock", {"count": 3}, {"Idempotency-Key": "1"}).json()["available"] == 3
    for port in LEDGER, SAGA:
        assert call(port, "/orders/17/show", {}).json()["status"] == "unknown"
        for path, body, status, text in (("/orders/17/place", {}, 409, "invalid_order"),
                                         ("/stock/tea/restock", {"cuont": 1}, 400, "cuont"),
                                         ("/accounts/ada/order", {"amount": "many"}, 400, "amount")):
            response = call(port, path, body)
            assert response.status == status and text in response.text, (port, path, response)
    for node in 1, 2:
        wait_until(lambda: 'quorate_calls_total{code="refused"} 1\n' in call(MONITOR_PORT + node, "/metrics").text,
                   "the refused call is counted")


def a_mistyped_path_creates_no_set_and_no_label(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger, cluster.saga])
    paths = ["/typo/ada/order", "/accountstypo/ada/order", "/accounts/ada/typo", "/stock/tea/typo", "/typo/a/b/typo",
             "/stock/tea/settle", "/orders/17/expire",  # These messages exist, but aren't exposed.
             "/accounts/typo", "/stock/tea/", "//tea/restock", "/typo"]
    for node in 1, 2:
        for path in paths:
            response = call(API_PORT + node, path, {})
            assert response.status == 404 and '"retry":"never"' in response.text, (node, path, response)
        metrics = call(MONITOR_PORT + node, "/metrics").text
        assert not re.findall(r'.*="(?:\w*typo|settle|expire)".*', metrics)
        counts = re.findall(r'^quorate_http_requests_total\{.*status="404".*\} (\d+)$', metrics, re.MULTILINE)
        assert sum(map(int, counts)) == len(paths), counts
    assert not [key for key in cluster.keys("''") if "typo" in key]
    assert not [key for key in cluster.keys("_quorate/1/entities/") if "/layout/" not in key]


if __name__ == "__main__":
    main(globals())
