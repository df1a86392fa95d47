"""Upgrades examples/chat with open streams from 0.7.0, rolls it back at feature level 8, and upgrades it again.

Usage: chat_upgrade.py QUORATE CHAT RELEASE, where RELEASE is the output of `scripts/build-release 0.7.0`.
"""

import http.client
import itertools
import random
import sys
import threading
import time
from contextlib import closing, suppress

from fault_cluster import API_PORT, NODES, Cluster, deploy_under_load, request, require, wait_until
from http_cluster import Stream

QUORATE, NEW_CHAT, RELEASE = sys.argv[1:]
OLD_CHAT = f"{RELEASE}/chat"
OLD_LEVEL, NEW_LEVEL = 8, 9
WHOLE_HISTORY = f"--history={2**53}"  # The old chat takes the cursors for consecutive when it erases lines.
ROOMS = [f"room-{number}" for number in range(20)]


class Reader:
    """Follows a room at one process. Like an `EventSource`, it reconnects unless the process refuses the stream."""

    def __init__(self, room: str, node: int) -> None:
        self.room, self.node = room, node
        self.lines: list[tuple[int, str]] = []
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while True:
            with suppress(OSError, http.client.HTTPException):
                self.follow()
            time.sleep(0.2)

    def follow(self) -> None:
        cursor = {"Last-Event-ID": str(self.lines[-1][0])} if self.lines else {}
        stream = Stream(f"/rooms/{self.room}/follow", cursor, port=API_PORT + self.node)
        with closing(stream.connection):
            while (event := stream.next_event()) and event[0] != "failure":
                self.lines.append((int(event[0]), event[1]["text"]))

    def has_read(self, count: int) -> bool:
        require(self.thread.is_alive(), f"n{self.node} has refused the stream of {self.room}")
        return len(self.lines) >= count


class Chat:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.numbers = itertools.count()
        self.said: dict[str, list[tuple[int, str]]] = {room: [] for room in ROOMS}
        self.readers = [Reader(room, node) for room in ROOMS for node in NODES]

    def run_client(self, client: int, stop: threading.Event) -> None:
        while not stop.wait(random.uniform(0, 0.1)):
            room, text = random.choice(ROOMS), f"line-{next(self.numbers)}"
            number = request("rooms", room, "say", {"who": f"c{client}", "text": text}, key=text)
            self.said[room].append((int(number), text))

    def line_count(self) -> int:
        return sum(map(len, self.said.values()))

    def deploy(self, program: str, *options: str, level: int) -> None:
        """Replaces all processes, and then compares each stream with the acknowledged lines."""
        self.cluster.program, self.cluster.arguments = program, [WHOLE_HISTORY, *options]
        deploy_under_load(self.cluster, level, self.run_client, self.line_count)
        wait_until(lambda: all(x.has_read(len(self.said[x.room])) for x in self.readers), "all streams have caught up")
        for reader in self.readers:
            said = sorted(self.said[reader.room])
            require(reader.lines == said, f"{reader.room} at n{reader.node} has {reader.lines}, not {said}")
        print(f"{program} at level {level}: {len(self.readers)} streams agree with {self.line_count()} lines")


with Cluster(QUORATE, OLD_CHAT) as processes:
    processes.arguments = [WHOLE_HISTORY]
    processes.start(*NODES)
    chat = Chat(processes)
    chat.deploy(NEW_CHAT, f"--feature-level={OLD_LEVEL}", level=OLD_LEVEL)
    chat.deploy(OLD_CHAT, level=OLD_LEVEL)
    chat.deploy(NEW_CHAT, level=NEW_LEVEL)
