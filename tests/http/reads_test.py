"""Tests which quorum a read needs, with three processes of the example `saga`."""

import signal

from fault_cluster import API_PORT, NODES, wait_until
from http_cluster import HttpCluster, call, main


def launch_balanced(cluster: HttpCluster) -> None:
    def is_balanced() -> bool:
        held = [cluster.metric("shards_owned", x) for x in NODES]
        return sum(held) == 2 * 64 and min(held) >= 2 * 21

    cluster.launch([cluster.saga] * 3)
    wait_until(is_balanced, "the shards are balanced")


def order_owned_by(cluster: HttpCluster, node: int) -> int:
    return next(x for x in range(1_000) if f"n{node}" in cluster.run(f"shard locate orders {x}"))


def show(node: int, order: int, preference: str = "") -> int:
    return call(API_PORT + node, f"/orders/{order}/show", {}, {"Prefer": f"wait=2, {preference}"}).status


def a_stale_read_needs_no_quorum(cluster: HttpCluster) -> None:
    launch_balanced(cluster)
    order = order_owned_by(cluster, 1)
    wait_until(lambda: show(1, order) == 200, "the order is cached")
    for node in (2, 3):
        cluster.freeze(node)
    assert show(1, order, "allow-stale") == 200
    for _ in range(3):  # Meanwhile, the node loses its leader, and interrupts all watches.
        assert show(1, order) != 200
    assert show(1, order, "allow-stale") == 200
    for node in (2, 3):
        cluster.process(node).send_signal(signal.SIGCONT)


def a_follower_s_read_needs_no_heartbeat_round(cluster: HttpCluster) -> None:
    """Each round would be a message to each follower. The periodic heartbeats are far fewer."""
    def has_few_messages() -> bool:
        before = cluster.metric("messages_sent_total", leader)
        succeeded = sum(show(follower, order) == 200 for _ in range(200))
        return cluster.metric("messages_sent_total", leader) - before < succeeded

    launch_balanced(cluster)
    leader, = (x for x in NODES if cluster.metric("is_leader", x))
    follower = next(x for x in NODES if x != leader)
    order = order_owned_by(cluster, follower)
    wait_until(has_few_messages, "the leader sends fewer messages than it serves reads")


if __name__ == "__main__":
    main(globals())
