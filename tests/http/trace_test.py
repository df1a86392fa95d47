"""Follows a W3C trace through the saga's processes and its payment worker."""

import os
import signal
import sys
from pathlib import Path

from fault_cluster import API_PORT, Process, wait_until
from http_cluster import ENTITIES, QUEUES, HttpCluster, call, log_events, main
from saga_faults import WORKER

TRACE_ID, CALLER_SPAN_ID = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"


def start_payment_worker(cluster: HttpCluster) -> Process:
    return cluster.start_process("worker", [sys.executable, WORKER, "payments.db", f"http://127.0.0.1:{QUEUES}"])


def buy_tea(port: int, headers: dict[str, str]) -> None:
    call(port, "/stock/tea/restock", {"count": 5}).json()
    call(port, "/orders/17/place", {"wanted": {"tea": 2}, "cents": 450}, headers).json()
    wait_until(lambda: call(port, "/stock/tea/restock", {}).json()["sold"] == 2, "the tea is sold")


def traced(log: str, event: str) -> list[dict[str, str]]:
    return [fields for fields in log_events(log, event) if fields.get("trace_id") == TRACE_ID]


def one_trace_spans_the_order_the_stock_and_the_worker(cluster: HttpCluster) -> None:
    """n2 receives the request and has the stock; n1 has the order and serves the worker."""
    os.environ["SAGA_TRACE"] = "1"
    cluster.launch([cluster.saga] * 2, "--access-log")
    cluster.run("shard evict orders n2")
    cluster.run("shard evict stock n1")
    wait_until(lambda: "n1" in cluster.attempt("shard locate orders 17").stdout
               and "n2" in cluster.attempt("shard locate stock tea").stdout, "the entities are apart")
    worker = start_payment_worker(cluster)
    buy_tea(API_PORT + 2, {"traceparent": f"00-{TRACE_ID}-{CALLER_SPAN_ID}-01"})
    wait_until(lambda: len(traced("n1.log", "call") + traced("n2.log", "call")) >= 5
               and traced("n1.log", "request") and traced("n2.log", "request"), "all steps are logged")
    worker.kill()

    orders, stock = traced("n1.log", "call"), traced("n2.log", "call")
    assert [(x["set"], x["message"]) for x in orders + stock] == [
        ("orders", "place"), ("orders", "reserve"), ("orders", "charge"), ("stock", "reserve"), ("stock", "settle")]
    (place, reserved, charged), (reserve, settle) = orders, stock
    chain = [place, reserve, reserved, charged, settle]
    assert [x["parent_id"] for x in chain] == [CALLER_SPAN_ID] + [x["span_id"] for x in chain[:-1]], chain
    assert len({x["span_id"] for x in chain}) == len(chain), chain
    assert [x["name"].split("/")[0] for x in traced("worker.log", "job")] == ["charge"]
    assert [(x["path"], x["status"]) for x in traced("n2.log", "request")] == [("/orders/17/place", "200")]
    assert {x["path"] for x in traced("n1.log", "request")} == {"/v1/complete"}


def a_job_s_worker_gets_the_tracestate(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga])
    context = {"traceparent": f"00-{TRACE_ID}-{CALLER_SPAN_ID}-01", "tracestate": "vendor=7"}
    call(ENTITIES, "/stock/tea/restock", {"count": 5}).json()
    call(ENTITIES, "/orders/17/place", {"wanted": {"tea": 2}, "cents": 450}, context).json()
    call(QUEUES, "/v1/enqueue", {"queue": "mails", "name": "welcome"}, context).json()
    for queue in "payments", "mails":
        job = call(QUEUES, "/v1/claim", {"queue": queue, "wait_ms": 60_000}).json()["job"]
        assert {name: job[name] for name in context} == context, job


def the_saga_logs_no_trace_by_default(cluster: HttpCluster) -> None:
    os.environ.pop("SAGA_TRACE", None)
    cluster.launch([cluster.saga])
    worker = start_payment_worker(cluster)
    buy_tea(ENTITIES, {})
    worker.kill()
    cluster.stop(1, signal.SIGTERM)
    assert "trace_id" not in Path("n1.log").read_text() + Path("worker.log").read_text()


if __name__ == "__main__":
    main(globals())
