"""Tests the reach of ports and the callers' names, with probe_service.cpp."""

import json
import signal
from pathlib import Path

from fault_cluster import API_PORT, wait_until
from http_cluster import ENTITIES, HttpCluster, OpenRequests, Stream, call, credentials, log_events, main, probe_service

SERVES_ALL = "--serves=plain,authorized,authenticated,closed,gateway"
SERVICES = {
    "plain": [SERVES_ALL],
    "authorized": ["--hook=authorize", SERVES_ALL],
    "authenticated": ["--hook=authenticate"],
    "closed": ["--accepts=none", SERVES_ALL],
    "gateway": ["--accepts=with_credentials", "--hook=authenticate", "--serves=plain,authorized,closed,gateway"],
}
PORTS = {name: API_PORT + node for node, name in enumerate(SERVICES, 1)}


def visit(port: int, headers: dict[str, str], path: str = "probes/k") -> object:
    """Returns the caller that the handler has seen, or else the status."""
    response = call(port, f"/{path}/visit", {}, headers)
    return response.json().split("#")[0] if response.status == 200 else response.status


def check_reach(headers: dict[str, str], expected: dict[str, list[object]]) -> None:
    """Each row of `expected` is a port, and each column a set."""
    for name, row in expected.items():
        seen = [visit(PORTS[name], headers, f"{each}/k") for each in SERVICES]
        assert seen == row, (name, headers, seen)
        streams = [call(PORTS[name], f"/{each}/k/follow?cursor=0&limit=x", None, headers).status for each in SERVICES]
        assert streams == [x if isinstance(x, int) else 400 for x in row], (name, headers, streams)


def each_port_reaches_only_the_sets_that_both_sides_allow(cluster: HttpCluster) -> None:
    cluster.launch_each([[probe_service(), f"--set={name}", *options] for name, options in SERVICES.items()])
    with_hooks: dict[str, list[object]] = {"authorized": ["", "", 403, 403, ""],
                                           "authenticated": [404, 404, "ann", 404, 404],
                                           "gateway": ["ann", 403, 404, 403, "ann"]}
    login = {"X-Token": "ann", **credentials("bob")}  # Without auth, nobody checks the password.
    check_reach(login, {"plain": ["", 403, 403, 403, 403], "closed": ["", 403, 403, "", 403], **with_hooks})
    check_reach({"X-Token": "anonymous"}, {"gateway": ["", 403, 404, 403, ""]})
    check_reach({}, {name: [401] * 5 for name in with_hooks})

    cluster.add_user("bob", *(f"--shards {name}" for name in SERVICES))
    cluster.add_user("eve", "--shards other")
    cluster.enable_auth()
    wait_until(lambda: all(visit(PORTS[x], {}, f"{x}/k") == 401 for x in SERVICES), "all nodes enforce auth")
    check_reach(login, {"plain": ["bob", 403, 403, 403, "bob"], "closed": ["bob", 403, 403, "bob", "bob"],
                        **with_hooks})
    check_reach(credentials("eve"), {"plain": [403] * 5, "closed": [403] * 5})
    check_reach({}, {name: [401] * 5 for name in SERVICES})


def check_stored_replies(ann: dict[str, str], others: list[dict[str, str]]) -> None:
    key = {"Idempotency-Key": "1"}
    assert call(ENTITIES, "/probes/keyed/visit", {}, ann | key).json() == "ann#1"
    for other in others:
        response = call(ENTITIES, "/probes/keyed/visit", {}, other | key)
        assert response.status == 400 and "Another caller" in response.text and "ann" not in response.text, response
    assert call(ENTITIES, "/probes/keyed/visit", {}, ann | key).json() == "ann#1"


def a_hook_s_name_reaches_waits_streams_and_the_log(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()] * 2, "--hook=authenticate", "--access-log")
    cluster.run("shard evict probes n1")  # The name must travel to the owner.
    wait_until(lambda: "n2" in cluster.attempt("shard locate probes k").stdout, "n2 owns the entity")
    waiter = OpenRequests()
    waiter.add(ENTITIES, "/probes/k/await_visit", {}, {"Cookie": "a=b; token=bob", "Prefer": "wait=60"})
    stream = Stream("/probes/k/follow?token=zo%C3%AB+b")
    wait_until(lambda: cluster.metric("durable_waiting_requests", 2) == 2, "both wait")
    assert visit(ENTITIES, {"X-Token": "ann", "Caller": "root", **credentials("root")}) == "ann"
    assert [x.json() for x in waiter.await_responses()] == ["bob"]
    assert stream.next_data()["caller"] == "zoë b"
    assert call(ENTITIES, "/probes/k/visit", {"caller": "root"}, {"X-Token": "ann"}).status == 400
    assert [visit(ENTITIES, {"X-Token": x}) for x in ("banned", "x" * 1_024, "x" * 1_025)] == [403, "x" * 1_024, 500]

    check_stored_replies({"X-Token": "ann"}, [{"X-Token": "bob"}, {"X-Token": "anonymous"}])
    assert visit(ENTITIES, {"X-Token": "anonymous", "Idempotency-Key": "2"}) == ""
    assert visit(ENTITIES, {"X-Token": "ann", "Idempotency-Key": "2"}) == 400
    schemes = call(ENTITIES, "/openapi.json", None, {"X-Token": "ann"}).json()["components"]["securitySchemes"]
    assert [x["scheme"] for x in schemes.values()] == ["bearer"]
    cluster.stop(1, signal.SIGINT)
    logged = {(x.get("user"), x["status"]) for x in log_events("n1.log", "request")}
    assert {("ann", "200"), ("bob", "200"), ("banned", "403"), (None, "500")} <= logged, logged


def a_cluster_s_user_is_the_caller(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()], "--access-log")
    assert visit(ENTITIES, {"Idempotency-Key": "before"}) == ""
    for name, grant in ("ann", "probes"), ("bob", "probes"), ("eve", "other"):
        cluster.add_user(name, f"--shards {grant}")
    cluster.enable_auth()
    check_stored_replies(credentials("ann"), [credentials("bob")])
    assert visit(ENTITIES, {"Idempotency-Key": "before", **credentials("ann")}) == 400
    assert [visit(ENTITIES, x) for x in (credentials("eve"), credentials("ann", "wrong"))] == [403, 401]
    cluster.stop(1, signal.SIGINT)
    assert [(x.get("user"), x["status"]) for x in log_events("n1.log", "request")][-2:] == [("eve", "403"),
                                                                                            (None, "401")]


def a_command_gets_only_its_own_user_s_stored_reply(cluster: HttpCluster) -> None:
    cluster.enable_tls("ann", "bob")
    cluster.launch([probe_service()])
    for name in "ann", "bob":
        cluster.add_user(name, "--shards probes")
    cluster.enable_auth()
    headers = {"Idempotency-Key": "1", **credentials("ann")}
    assert cluster.call_as(headers, ENTITIES, "/probes/k/visit", {}).json() == "ann#1"
    repetition = "entity call probes k visit --idempotency-key 1"
    refused = cluster.attempt(repetition, "bob")
    assert "Another caller" in refused.stderr and "ann#1" not in refused.stdout, refused
    assert all("ann#1" in cluster.attempt(repetition, x).stdout for x in ("ann", "operator"))
    assert "bob#2" in cluster.attempt("entity call probes k visit", "bob").stdout


def a_hung_hook_does_not_delay_the_hand_off(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()] * 3, "--hook=authenticate", "--shutdown-delay=0s")

    def owners() -> set[str]:
        return {x["holder"] for x in json.loads(cluster.run("shard ls probes --json"))["sets"][0]["shards"]}

    # One of the three processes owns none of the two shards.
    owner = wait_until(lambda: min(owners() & {"n2", "n3"}, default=None), "n2 or n3 owns a shard")
    node = int(owner[1:])
    Path("hangs").touch()
    assert visit(API_PORT + node, {"X-Token": "ann", "Prefer": "wait=1"}) == 503
    stopping = cluster.process(node)
    stopping.terminate()
    wait_until(lambda: owner not in owners(), f"{owner} hands off its shard")
    assert "hasn't returned in time" not in stopping.log.read_text()
    Path("hangs").unlink()
    stopping.await_exit(signal.SIGTERM)


if __name__ == "__main__":
    main(globals())
