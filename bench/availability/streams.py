"""Streams that follow orders through haproxy, and reconnect like an `EventSource`."""

import json
import re
import selectors
import socket
import threading
import time
from collections import deque
from contextlib import closing
from dataclasses import dataclass, field
from http.client import HTTPConnection

from deployment import API_PORT, wait_until

RETRY_SECONDS = 0.5
EVENT = re.compile(rb'id: (\d+)\ndata: "(\w+)"\n\n')


@dataclass
class Stream:
    order: str
    events: list[tuple[int, str]] = field(default_factory=list)
    unread: bytes = b""

    def has_ended(self) -> bool:
        return bool(self.events) and self.events[-1][1] == "sold_out"


class Streams:
    def __init__(self, count: int) -> None:
        self.streams = [Stream(f"followed{number}") for number in range(count)]
        self.selector = selectors.DefaultSelector()
        self.closed = deque((0.0, x) for x in self.streams)  # With the time of the next connection.
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def connect(self, stream: Stream) -> None:
        connection = socket.create_connection(("127.0.0.1", API_PORT))
        cursor = stream.events[-1][0] if stream.events else 0
        # HTTP/1.0 has no chunks, so the events arrive as they are.
        connection.sendall(f"GET /orders/{stream.order}/progress HTTP/1.0\r\nHost: 127.0.0.1\r\n"
                           f"Accept: text/event-stream\r\nLast-Event-ID: {cursor}\r\n\r\n".encode())
        stream.unread = b""
        self.selector.register(connection, selectors.EVENT_READ, (connection, stream))

    def receive(self, connection: socket.socket, stream: Stream) -> None:
        try:
            received = connection.recv(65_536)
        except OSError:
            received = b""
        stream.unread += received
        while event := EVENT.search(stream.unread):
            stream.events.append((int(event[1]), event[2].decode()))
            stream.unread = stream.unread[event.end():]
        if not received:
            self.selector.unregister(connection)
            connection.close()
            if not stream.has_ended():
                self.closed.append((time.monotonic() + RETRY_SECONDS, stream))

    def run(self) -> None:
        while not self.stop.is_set():
            while self.closed and self.closed[0][0] <= time.monotonic():
                self.connect(self.closed.popleft()[1])
            for key, _ in self.selector.select(0.05):
                self.receive(*key.data)

    def audit(self) -> list[str]:
        """Places each order, which is sold out at once, and checks the events of its stream."""
        def place(order: str) -> bool:
            with closing(HTTPConnection("127.0.0.1", API_PORT, timeout=30)) as connection:
                connection.request("POST", f"/orders/{order}/place", json.dumps({"wanted": {"rare": 1}, "cents": 1}),
                                   {"Content-Type": "application/json", "Idempotency-Key": "place"})
                return connection.getresponse().status == 200

        for stream in self.streams:
            wait_until(lambda: place(stream.order), f"{stream.order} is placed")
        wait_until(lambda: all(x.has_ended() for x in self.streams), "each stream has its order's outcome")
        self.stop.set()
        self.thread.join()
        return [f"the stream of {x.order} has the events {x.events}" for x in self.streams
                if x.events != sorted(set(x.events))]
