"""The requests that the storage layer of a Kubernetes API server sends."""
from asking import compare, delete, get, named, put
from etcd.proto import rpc_pb2 as rpc


def play(on):
    on.case("kubernetes")

    def written(label, name, value, seen=0):
        same = [compare(name, mod_revision=seen)]
        return on.txn(label, same, [put(name, value)], [get(name)])

    for name in "abc":
        written("create", f"pods/{name}", "1")
    written("create again", "pods/a", "2")
    written("update", "pods/a", "2", on.at(1))
    written("stale update", "pods/a", "3", on.at(1))

    page = {"range_end": named("pods0"), "limit": 2}
    first = on.ask("list, page 1", "Range", key=named("pods/"), **page)
    on.put("pods/d", "1")
    seen = first.header.revision
    after = first.kvs[-1].key + b"\0"
    on.ask("page 2 at that revision", "Range", key=after, revision=seen, **page)
    pods = {"key": named("pods/"), "range_end": named("pods0")}
    on.ask("count", "Range", count_only=True, **pods)

    stream = on.endpoint.stream("Watch", metadata=(("hasleader", "true"),))
    since = {"start_revision": seen + 1, "progress_notify": True, "prev_kv": True}
    on.watch(stream, "watch", **since, **pods)
    on.hear(stream, "what came since")
    on.put("other")
    stream.send(progress_request=rpc.WatchProgressRequest())
    on.hear(stream, "asked for progress")
    stream.close()

    as_seen = [compare("pods/a", mod_revision=on.at(4))]
    for label in ("delete", "delete what is gone"):
        on.txn(label, as_seen, [delete("pods/a")], [get("pods/a")])
    on.ask("compact", "Compact", revision=on.at(5))
    on.ask("a page from before", "Range", key=named("pods/"), revision=on.at(4), **page)
