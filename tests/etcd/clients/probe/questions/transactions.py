"""Transactions: visibility between operations, allowed operations, and comparison results."""
from asking import EVERY_KEY, GREATER, LESS, NOT_EQUAL, compare, delete, get, named, nested, put
from etcd.proto import rpc_pb2 as rpc

_ALL = {"range_end": EVERY_KEY["range_end"]}
_PARTS_MAX = 128


def _parts(on):
    on.case("txn")
    on.put("a", "1")
    on.txn("empty")
    on.txn("reads only", success=[get("a")])
    on.txn("failed compare, no else", [compare("a", version=9)], [put("x")])
    seen = [get("b"), put("b", "1"), get("b"), delete("a"), get("a"), put("c", "9", prev_kv=True)]
    on.txn("writes see each other", success=seen)
    on.put("a", "1")
    on.txn("delete absent only", success=[delete("nope")])
    on.txn("put after a delete of it", success=[delete("a"), put("a", "2")])
    on.txn("put twice", success=[put("a"), put("a")])
    on.txn("two deletes overlap", success=[delete("a"), delete("", **_ALL)])
    on.put("a", "1")
    on.txn("range delete over a put", success=[put("a"), delete("", **_ALL)])
    on.txn("the same key in success and failure", success=[put("a", "s")], failure=[put("a", "f")])


def _refused(on):
    on.case("txn with an error inside")
    on.put("a", "1")
    on.txn("old revision", success=[put("a", "new"), get("a", revision=on.at(1))])
    on.txn("future revision", success=[put("x"), get("a", revision=on.at(999))])
    on.say("nothing was written", on.get("x"))
    on.txn("unknown lease", success=[put("x"), put("y", lease=77)])
    on.say("nothing was written", on.get("x"))
    on.txn("an empty op", success=[rpc.RequestOp()])
    on.txn("empty key in compare", [rpc.Compare(version=0)])
    on.txn("129 ops", success=[get("a")] * (_PARTS_MAX + 1))
    said = on.call("Txn", success=[get("a")] * _PARTS_MAX)
    on.say("128 ops", said if isinstance(said, str) else f"{len(said.responses)} responses")


def _compares(on):
    on.case("txn compares")
    on.put("a", "5")
    lease = on.call("LeaseGrant", TTL=60).ID
    on.put("l", "", lease=lease)
    on.put("a", "5")
    compares = {
        "version = 2": compare("a", version=2),
        "version > 1": compare("a", GREATER, version=1),
        "version < 2": compare("a", LESS, version=2),
        "version != 1": compare("a", NOT_EQUAL, version=1),
        "create": compare("a", create_revision=on.at(1)),
        "mod": compare("a", mod_revision=on.at(3)),
        "value": compare("a", value=b"5"),
        "value > 4": compare("a", GREATER, value=b"4"),
        "lease": compare("l", lease=lease),
        "no lease": compare("a", lease=0),
        "absent: version 0": compare("z", version=0),
        "absent: create 0": compare("z", create_revision=0),
        "absent: mod 0": compare("z", mod_revision=0),
        "absent: value empty": compare("z", value=b""),
        "absent: value != x": compare("z", NOT_EQUAL, value=b"x"),
        "absent: lease 0": compare("z", lease=0),
        "target without operand": rpc.Compare(key=named("z"), target=rpc.Compare.MOD),
        "range: all version > 0": compare("", GREATER, version=0, **_ALL),
        "range: all version = 2": compare("", version=2, **_ALL),
        "empty range: version > 0": compare("zz", GREATER, version=0, **_ALL),
        "empty range: version = 0": compare("zz", version=0, **_ALL),
    }
    for label, one in compares.items():
        said = on.call("Txn", compare=[one])
        on.say(label, said if isinstance(said, str) else str(said.succeeded))


def _nested(on):
    on.case("txn nested")
    then, otherwise = [put("b", "then")], [put("b", "else")]
    inner = nested(compare=[compare("a", version=1)], success=then, failure=otherwise)
    on.txn("inner compare sees the state before", success=[put("a", "1"), inner])
    on.txn("put outside and inside", success=[put("a"), nested(success=[put("a")])])
    there = [compare("zz", version=0)]
    inner = nested(compare=there, success=[put("x", "t")], failure=[put("x", "e")])
    on.txn("put only in one branch each", success=[inner, get("x")])


def play(on):
    _parts(on)
    _refused(on)
    _compares(on)
    _nested(on)
