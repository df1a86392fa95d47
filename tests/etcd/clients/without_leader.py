"""Checks the gRPC responses of a member that has lost all its peers.

    without_leader.py HOST:PORT
"""
import sys

import grpc
from etcd.proto import rpc_pb2 as rpc

CHANNEL = grpc.insecure_channel(sys.argv[1])
NEEDS_LEADER = (("hasleader", "true"),)


def refusal(call):
    try:
        call()
    except grpc.RpcError as error:
        return error.details()
    return "no refusal"


def kv(name):
    return CHANNEL.unary_unary("/etcdserverpb.KV/" + name, lambda request: request.SerializeToString())


assert CHANNEL.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=60) == b"\x08\x01"
assert next(CHANNEL.unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=60)) == b"\x08\x01"

local = rpc.RequestOp(request_range=rpc.RangeRequest(key=b"kept", serializable=True))
assert b"words" in kv("Txn")(rpc.TxnRequest(success=[local]), timeout=60)

put = rpc.PutRequest(key=b"late/refused")
assert refusal(lambda: kv("Put")(put, timeout=60, metadata=NEEDS_LEADER)) == "etcdserver: no leader"
watch = CHANNEL.stream_stream("/etcdserverpb.Watch/Watch")
assert refusal(lambda: next(watch(iter([b"\x0a\x03\x0a\x01a"]), 60, NEEDS_LEADER))) == "etcdserver: no leader"
assert refusal(lambda: kv("Range")(rpc.RangeRequest(key=b"kept"), timeout=9)) == "etcdserver: request timed out"

cancelled = kv("Put").future(rpc.PutRequest(key=b"late/cancelled"))
refusal(lambda: kv("Put")(rpc.PutRequest(key=b"late/timed-out"), timeout=0.5))
cancelled.cancel()
# This round trip ensures that the member has received the cancellation before the connection closes.
assert b"words" in kv("Txn")(rpc.TxnRequest(success=[local]), timeout=60)
