"""Runs examples/saga on a Citus cluster that is already running: citus.py QUORATE SAGA.

$QUORATE_TEST_CITUS is the URL of the coordinator, without parameters. The test uses the schema quorate_test.
$QUORATE_TEST_CITUS_WORKER is a command that takes `stop` or `start`, and applies it to one of at least two workers.
"""

import json
import os
import shlex
import subprocess
import sys
from functools import partial

from fault_cluster import API_PORT, NODES, Cluster, fetch, request, require, wait_until
from server import query
from sql_set_faults import SqlShop

SKIPPED = 77
SKUS = [f"probe-{number}" for number in range(200)]


def control_worker(action: str) -> None:
    subprocess.run([*shlex.split(os.environ["QUORATE_TEST_CITUS_WORKER"]), action], check=True)


def restart_worker() -> None:
    control_worker("stop")
    control_worker("start")


def check_distribution(shop: SqlShop) -> None:
    counts = json.loads(shop.sql(
        "SELECT json_agg(count) FROM (SELECT sum(result::int) AS count FROM run_command_on_placements('quorate_items', "
        "'SELECT count(*) FROM %s') GROUP BY nodename, nodeport) AS workers"))
    print(f"the workers have {counts} rows")
    require(len(counts) >= 2 and max(counts) < 1.5 * min(counts), "the rows are uneven")


def check_stopped_worker(shop: SqlShop) -> None:
    for sku in SKUS:
        request("stock", sku, "restock", {"count": 1}, "first")
    workers = json.loads(shop.sql(
        "WITH items AS MATERIALIZED (SELECT key, bucket FROM quorate_items WHERE kind = 's' AND key LIKE 'probe-%') "
        "SELECT json_object_agg(key, nodename || ':' || nodeport) FROM items JOIN pg_dist_shard_placement "
        "ON shardid = get_shard_id_for_distribution_column('quorate_items', bucket)"))
    control_worker("stop")
    try:
        running = shop.sql("SELECT nodename || ':' || nodeport FROM run_command_on_workers('SELECT 1') WHERE success")
        affected = {sku for sku in SKUS if workers[sku] not in running.split()}
        require(0 < len(affected) < len(SKUS), f"{len(affected)} entities are on the stopped worker")
        for sku in SKUS:
            status, body = fetch(API_PORT + NODES[0], f"/stock/{sku}/restock", '{"count": 1}', "second")
            require((status == 200) == (sku not in affected), f"{sku} on {workers[sku]} responds with {status}: {body}")
        print(f"the stopped worker has affected its {len(affected)} of {len(SKUS)} entities")
    finally:
        control_worker("start")
    for sku in SKUS:
        require(request("stock", sku, "restock", {"count": 1}, "second")["available"] == 2, f"{sku} is wrong")
    available = "SELECT sum((state->'available')::int) FROM quorate_entities WHERE key LIKE 'probe-%'"
    wait_until(lambda: shop.sql(available) == str(2 * len(SKUS)), "the view has all changes")


def main() -> int:
    coordinator = os.environ.get("QUORATE_TEST_CITUS")
    if not coordinator:
        print("skipped: QUORATE_TEST_CITUS isn't set")
        return SKIPPED
    url = f"{coordinator}?options=-csearch_path%3Dquorate_test"
    query(coordinator, "CREATE SCHEMA quorate_test")
    try:
        with Cluster(sys.argv[1], sys.argv[2]) as cluster:
            cluster.arguments = ["--postgres", url]
            cluster.start(*NODES)
            shop = SqlShop(cluster, partial(query, url))
            shop.open()
            shop.run_and_audit([cluster.kill, restart_worker, cluster.pause])
            check_distribution(shop)
            check_stopped_worker(shop)
    finally:
        query(coordinator, "DROP SCHEMA quorate_test CASCADE")
    return 0


if __name__ == "__main__":
    sys.exit(main())
