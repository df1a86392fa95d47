"""Delays and drops the frames between test hosts. It uses TAP devices, because not every kernel has netem."""

import fcntl
import os
import random
import select
import socket
import struct
import time
from collections import deque

from deployment import Host, hosts

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000
IPV4_DESTINATION = slice(30, 34)


def open_tap(name: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return tap


class Relay:
    """Connects each host to the hub through two TAP devices. Create it before the hosts start."""

    def __init__(self, members: list[Host]) -> None:
        self.delay, self.loss = 0.0, 0.0
        self.addresses = {socket.inet_aton(x.address) for x in members}
        self.to_hub: dict[int, int] = {}
        for link in (x.link for x in members):
            self.to_hub[open_tap(f"{link}host")] = open_tap(f"{link}hub")
            hosts.shell(f"""ip link add {link}bridge up type bridge
                ip link set {link} master {link}bridge
                ip link set {link}host master {link}bridge up
                ip link set {link}hub master hub up""")

    def run(self) -> None:
        peers = self.to_hub | {hub: host for host, hub in self.to_hub.items()}
        delayed: deque[tuple[float, int, bytes]] = deque()
        while True:
            timeout = max(0, delayed[0][0] - time.monotonic()) if delayed else None
            for tap in select.select(list(peers), [], [], timeout)[0]:
                frame = os.read(tap, 2048)
                if tap not in self.to_hub or frame[IPV4_DESTINATION] not in self.addresses:
                    os.write(peers[tap], frame)
                elif random.random() >= self.loss:
                    delayed.append((time.monotonic() + self.delay, peers[tap], frame))
            while delayed and delayed[0][0] <= time.monotonic():
                os.write(*delayed.popleft()[1:])
