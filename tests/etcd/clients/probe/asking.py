"""Sends requests and prints the responses. Each case starts without keys."""
import time

from etcd.proto import rpc_pb2 as rpc
from words import PREFIX, Words

EVERY_KEY = {"key": PREFIX, "range_end": b"probe0"}


def named(name):
    return PREFIX + name.encode()


# -- parts of a transaction


def put(name, value="", **more):
    return rpc.RequestOp(request_put=rpc.PutRequest(key=named(name), value=value.encode(), **more))


def get(name, **more):
    return rpc.RequestOp(request_range=rpc.RangeRequest(key=named(name), **more))


def delete(name, **more):
    return rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(key=named(name), **more))


def nested(**parts):
    return rpc.RequestOp(request_txn=rpc.TxnRequest(**parts))


_TARGETS = {"version": 0, "create_revision": 1, "mod_revision": 2, "value": 3, "lease": 4}
EQUAL, GREATER, LESS, NOT_EQUAL = range(4)


def compare(name, result=EQUAL, range_end=b"", **operand):
    """Builds a comparison, for example `compare("a", LESS, version=2)`."""
    (target,) = operand
    return rpc.Compare(
        key=named(name), result=result, target=_TARGETS[target], range_end=range_end, **operand
    )


class Asker:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.call = endpoint.call
        self._words = None

    def case(self, title):
        self.call("DeleteRange", **EVERY_KEY)
        now = self.call("Range", key=PREFIX)
        if isinstance(now, str):
            raise SystemExit(f"probe: {title}: {now}")
        self._words = Words(now.header.revision)
        print(title, flush=True)

    def at(self, steps):
        """Returns the revision `steps` writes after the start of the case."""
        return self._words.base + steps

    def say(self, label, answer):
        print(f"  {label}: {self._words.text(answer)}", flush=True)
        return answer

    def ask(self, label, method, **fields):
        return self.say(label, self.call(method, **fields))

    def ask_any_member(self, label, **fields):
        """Retries a serializable range, which may be stale, until it reflects the latest writes."""
        written = self.call("Range", key=PREFIX).header.revision
        for _ in range(100):
            answer = self.call("Range", serializable=True, **fields)
            if isinstance(answer, str) or answer.header.revision >= written:
                break
            time.sleep(0.05)
        return self.say(label, answer)

    # -- common requests

    def put(self, name, value="", **more):
        return self.call("Put", key=named(name), value=value.encode(), **more)

    def get(self, name, **more):
        return self.call("Range", key=named(name), **more)

    def txn(self, label, compares=(), success=(), failure=()):
        return self.ask(label, "Txn", compare=compares, success=success, failure=failure)

    # -- watches

    def watch(self, stream, label, **fields):
        stream.send(create_request=rpc.WatchCreateRequest(**fields))
        self.say(label, stream.next())

    def hear(self, stream, *labels):
        """Receives one response for each label."""
        for label in labels:
            self.say(label, stream.next())

    def hear_rest(self, stream, label):
        for answer in stream.rest():
            self.say(label, answer)
