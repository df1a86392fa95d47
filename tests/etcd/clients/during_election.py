"""Checks gRPC calls that require a leader, while the processes PID are killed.

    during_election.py survives|fails HOST:PORT PID...
"""
import os
import queue
import signal
import sys
import time

import grpc
from etcd.proto import rpc_pb2 as rpc

CHANNEL = grpc.insecure_channel(sys.argv[2])
OPTIONS = {"timeout": 60, "metadata": (("hasleader", "true"),)}


def open_stream(method, request, response_type):
    requests = queue.Queue()
    requests.put(request)
    start = CHANNEL.stream_stream(method, type(request).SerializeToString, response_type.FromString)
    return start(iter(requests.get, None), **OPTIONS)


def open_watch(key):
    request = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=key))
    stream = open_stream("/etcdserverpb.Watch/Watch", request, rpc.WatchResponse)
    assert next(stream).created
    return stream


def keep_alive():
    request = rpc.LeaseKeepAliveRequest(ID=1)
    stream = open_stream("/etcdserverpb.Lease/LeaseKeepAlive", request, rpc.LeaseKeepAliveResponse)
    next(stream)
    stream.cancel()


def call(name, request):
    return CHANNEL.unary_unary("/etcdserverpb." + name, type(request).SerializeToString)(request, **OPTIONS)


def refusal(action):
    try:
        action()
    except grpc.RpcError as error:
        return error.details()
    return "no refusal"


running = open_watch(b"watched")
for pid in sys.argv[3:]:
    os.kill(int(pid), signal.SIGKILL)

new_calls = [lambda: open_watch(b"other").cancel(), keep_alive, lambda: call("KV/Put", rpc.PutRequest(key=b"other"))]
if sys.argv[1] == "survives":
    # A serializable read doesn't wait for the election in the store, so this loop runs throughout.
    end = time.monotonic() + 1
    while time.monotonic() < end:
        call("KV/Range", rpc.RangeRequest(key=b"other", serializable=True))
    for each in new_calls:
        each()
    call("KV/Put", rpc.PutRequest(key=b"watched"))
    assert next(running).events
else:
    assert refusal(lambda: next(running)) == "etcdserver: no leader"
    for each in new_calls:
        assert refusal(each) == "etcdserver: no leader"
