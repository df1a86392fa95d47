"""Lets disconnects, erasures and shutdowns race with requests, for the sanitizers to watch."""

import itertools
import signal
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Iterator

from fault_cluster import wait_until
from http_cluster import CONSOLE, ENTITIES, QUEUES, HttpCluster, main
from waiting_test import Stream, await_waiters, say


def post(path: str, body: str) -> str:
    return (f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nPrefer: wait=60\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}")


SAY = post("/rooms/lobby/say", '{"who": "ada", "text": "hello"}')
REQUESTS = (
    (ENTITIES, "GET /rooms/lobby/follow HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"),
    (ENTITIES, post("/rooms/quiet/follow", "{}")),
    (ENTITIES, SAY),
    (ENTITIES, SAY[:-5]),
    (QUEUES, post("/v1/claim", '{"queue": "mails", "wait_ms": 60000}')),
    (CONSOLE, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"),
)


@contextmanager
def resetting_clients() -> Iterator[None]:
    """Repeats each request, and resets its connection after a varying time, or at the first byte of the response."""
    done = threading.Event()

    def repeat(port: int, request: str) -> None:
        for seconds in itertools.cycle((0, 0.002, 0.02, 0.2)):
            with suppress(OSError), socket.create_connection(("127.0.0.1", port), timeout=1) as client:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.sendall(request.encode())
                client.settimeout(seconds)
                client.recv(1)
            if done.wait(0.05):
                return

    with ThreadPoolExecutor(len(REQUESTS)) as pool:
        clients = [pool.submit(repeat, *each) for each in REQUESTS]
        try:
            yield
        finally:
            done.set()
        for each in clients:
            each.result()


def resets_and_erasures_leave_no_waiter(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat])
    with resetting_clients():
        for _ in range(5):
            wait_until(lambda: len(cluster.keys("_quorate/1/entities/rooms/rows/")) >= 5, "the room has lines")
            cluster.run("entity rm rooms lobby")
    await_waiters(cluster, 0)
    cursor = say("still served", "other")
    assert Stream("/rooms/other/follow").next_text() == (cursor, "still served")


def clients_connect_during_starts_and_shutdowns(cluster: HttpCluster) -> None:
    with resetting_clients():
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGINT:
            cluster.launch([cluster.chat])
            cluster.stop(1, number)


if __name__ == "__main__":
    main(globals())
