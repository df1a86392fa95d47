"""Tests a cluster of a ledger, a saga, and a gateway that names their sets."""

import re

from fault_cluster import API_PORT, MONITOR_PORT, wait_until
from http_cluster import HttpCluster, call, main, probe_service

LEDGER, SAGA, GATEWAY = API_PORT + 1, API_PORT + 2, API_PORT + 3


def launch_with_gateway(cluster: HttpCluster) -> None:
    cluster.launch_each([[cluster.ledger], [cluster.saga], [probe_service(), "--serves=accounts,orders,stock"]])


def a_port_that_names_no_sets_serves_only_its_hosted_sets(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga, probe_service()])
    saga, probes = API_PORT + 1, API_PORT + 2
    assert call(saga, "/orders/17/show", {}).status == 200
    assert call(probes, "/probes/k/visit", {}).status == 200
    assert call(probes, "/orders/17/show", {}).status == 404


def a_gateway_accepts_named_sets_and_the_examples_only_their_own(cluster: HttpCluster) -> None:
    launch_with_gateway(cluster)
    for port in GATEWAY, LEDGER, GATEWAY:  # The repetitions take no effect, whichever process receives them.
        account = call(port, "/accounts/a%2Fb/order", {"kind": "deposit", "amount": 5}, {"Idempotency-Key": "1"})
        assert account.json()["balance"] == "5", account
    for port in GATEWAY, SAGA, GATEWAY:
        assert call(port, "/stock/tea/restock", {"count": 3}, {"Idempotency-Key": "1"}).json()["available"] == 3
    for port in GATEWAY, SAGA:
        assert call(port, "/orders/17/show", {}).json()["status"] == "unknown"
        for path, body, status, text in (("/orders/17/place", {}, 409, "invalid_order"),
                                         ("/stock/tea/restock", {"cuont": 1}, 400, "cuont")):
            response = call(port, path, body)
            assert response.status == status and text in response.text, (port, path, response)
    assert [call(SAGA, "/accounts/ada/order", {}).status, call(LEDGER, "/orders/17/show", {}).status] == [404, 404]
    for node in 2, 3:
        wait_until(lambda: 'quorate_calls_total{code="refused"} 1\n' in call(MONITOR_PORT + node, "/metrics").text,
                   "the refused call is counted")


def a_mistyped_path_creates_no_set_and_no_label(cluster: HttpCluster) -> None:
    launch_with_gateway(cluster)
    paths = ["/typo/ada/order", "/accountstypo/ada/order", "/accounts/ada/typo", "/stock/tea/typo", "/typo/a/b/typo",
             "/stock/tea/settle", "/orders/17/expire",  # These messages exist, but aren't exposed.
             "/accounts/typo", "/stock/tea/", "//tea/restock", "/typo"]
    for node in 1, 2, 3:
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
