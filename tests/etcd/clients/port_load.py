"""Loads a node's ports with large requests or responses, and checks the growth of the node's memory.

Usage: port_load.py SCENARIO PID ADDRESS [PID_TO_PAUSE...]
"""
import base64
import http.client
import json
import os
import re
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from launching import freeze  # noqa: E402

MIB = 1 << 20
scenario, pid, address, *others = sys.argv[1:]
host, port = address.split(":")


def memory_mib(field: str) -> int:
    return int(re.findall(rf"{field}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) // 1024


def post(path: str, body: bytes | Iterator[bytes]) -> int:
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        connection.request("POST", path, body, {"Content-Type": "Application/JSON"})
        response = connection.getresponse()
        response.read()
        return response.status
    except (OSError, http.client.HTTPException):
        return 0
    finally:
        connection.close()


def retry(attempt: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not attempt():
        assert time.monotonic() < deadline, "a request is never served"
        time.sleep(0.2)


def send_without_quorum(attempt: Callable[[], bool]) -> None:
    """Sends 300 concurrent requests, which can't be answered until the other members continue."""
    for other in others:
        freeze(int(other))
    with ThreadPoolExecutor(300) as pool:
        results = [pool.submit(retry, attempt) for _ in range(300)]
        time.sleep(3)
        for other in others:
            os.kill(int(other), signal.SIGCONT)
        for result in results:
            result.result()


def send_grpc_requests() -> None:
    call = grpc.insecure_channel(address).unary_unary("/etcdserverpb.KV/Range")
    request = b"\x0a\x80\x80\x40" + b"k" * MIB  # The field `key`, and its length.

    def attempt() -> bool:
        try:
            return bool(call(request, timeout=60))
        except grpc.RpcError as error:
            assert error.code() != grpc.StatusCode.RESOURCE_EXHAUSTED, "a request is refused instead of delayed"
            return False

    send_without_quorum(attempt)


def send_json_requests() -> None:
    body = b'{"key": "aw=="}' + b" " * (3 * MIB)
    send_without_quorum(lambda: post("/v3/kv/range", body) == 200)


def send_partial_bodies() -> None:
    """Sends 300 concurrent bodies, each without its last byte at first. They aren't JSON, so the status is 400."""
    start = b"x" * (3 * MIB)
    finish_at = time.monotonic() + 3

    def attempt() -> bool:
        def parts() -> Iterator[bytes]:
            yield start
            time.sleep(max(0.0, finish_at - time.monotonic()))
            yield b"x"

        return post("/v1/enqueue", parts()) == 400

    with ThreadPoolExecutor(300) as pool:
        for result in [pool.submit(retry, attempt) for _ in range(300)]:
            result.result()


def leave_responses_unread() -> None:
    value = base64.b64encode(b"v" * MIB).decode()
    for key in b"ua", b"ub", b"uc", b"ud", b"ue", b"uf":
        body = json.dumps({"key": base64.b64encode(key).decode(), "value": value}).encode()
        assert post("/v3/kv/put", body) == 200
    body = b'{"key": "dQ==", "range_end": "dg=="}'
    unread = [socket.create_connection((host, int(port)), timeout=60) for _ in range(120)]
    for each in unread:
        each.sendall(b"POST /v3/kv/range HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        each.recv(1)
    assert post("/v3/kv/range", b'{"key": "aw=="}') == 200, "a small request isn't served"
    watch = http.client.HTTPConnection(address, timeout=120)
    watch.request("POST", "/v3/watch", b'{"create_request": {"key": "aw=="}}')
    assert b'"created":true' in watch.getresponse().readline(), "a watch doesn't wait for the budget"
    retry(lambda: post("/v3/kv/range", body) == 200)


def list_concurrently() -> None:
    """Sends 100 concurrent requests for the same 16 MiB."""
    value = base64.b64encode(b"v" * (MIB // 4)).decode()
    for number in range(64):
        body = json.dumps({"key": base64.b64encode(b"l%d" % number).decode(), "value": value}).encode()
        assert post("/v3/kv/put", body) == 200
    channel = grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1)])
    call = channel.unary_unary("/etcdserverpb.KV/Range")

    def attempt() -> bool:
        try:
            return len(call(b"\x0a\x01l\x12\x01m", timeout=120)) > 16 * MIB  # The fields `key` and `range_end`.
        except grpc.RpcError:
            return False

    with ThreadPoolExecutor(100) as pool:
        for result in [pool.submit(retry, attempt) for _ in range(100)]:
            result.result()


scenarios: dict[str, Callable[[], None]] = {
    "grpc": send_grpc_requests,
    "gateway": send_json_requests,
    "queue": send_partial_bodies,
    "lists": list_concurrently,
    "unread": leave_responses_unread,
}
Path(f"/proc/{pid}/clear_refs").write_text("5")  # Resets the peak.
before = memory_mib("VmRSS")
scenarios[scenario]()
growth = memory_mib("VmHWM") - before
print(f"{scenario}: the node grew by {growth} MiB")
sys.exit(growth > 650)  # A request in flight takes about eight times its size.
