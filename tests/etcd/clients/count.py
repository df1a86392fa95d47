"""Clients that each increment a separate key. Every write must be acknowledged and applied exactly once.

    count.py HOST:PORT SECONDS

Prints `counting` when all clients are running, and the number of writes at the end.
"""
import os
import sys
import threading
import time

from endpoint import Endpoint
from etcd.proto import rpc_pb2 as rpc

CLIENTS = 16


class Client(threading.Thread):
    """Half of the clients write unconditionally; the others compare with their previous write first."""

    def __init__(self, endpoint, number):
        super().__init__(daemon=True)
        self._call = endpoint.call
        self._key = b"count/%d" % number
        self._compares = number % 2 == 0
        self.counted = 0
        self.longest = 0.0
        self.wrong = None
        self.enough = False

    def _write(self):
        last, value = b"%d" % self.counted, b"%d" % (self.counted + 1)
        if not self._compares or self.counted == 0:
            return self._call("Put", key=self._key, value=value)
        same = rpc.Compare(key=self._key, target=rpc.Compare.VALUE, value=last)
        write = rpc.RequestOp(request_put=rpc.PutRequest(key=self._key, value=value))
        said = self._call("Txn", compare=[same], success=[write])
        return said if isinstance(said, str) or said.succeeded else "its last write isn't there"

    def run(self):
        while not self.enough:
            began = time.monotonic()
            said = self._write()
            self.longest = max(self.longest, time.monotonic() - began)
            if isinstance(said, str):
                self.wrong = f"after {self.counted} writes: {said}"
                return
            self.counted += 1

    def judge(self):
        (pair,) = self._call("Range", key=self._key).kvs
        if pair.version != self.counted:
            self.wrong = f"{self.counted} writes were answered, {pair.version} were done"


def main(address, seconds):
    endpoint = Endpoint(address)
    endpoint.call("DeleteRange", key=b"count/", range_end=b"count0")
    clients = [Client(endpoint, number) for number in range(CLIENTS)]
    for client in clients:
        client.start()
    while not all(client.counted or client.wrong for client in clients):
        time.sleep(0.01)
    print("counting", flush=True)
    time.sleep(seconds)
    for client in clients:
        client.enough = True
    for client in clients:
        client.join()
        if not client.wrong:
            client.judge()
    wrong = [client.wrong for client in clients if client.wrong]
    longest = max(client.longest for client in clients)
    counted = sum(client.counted for client in clients)
    print("; ".join(wrong) or f"{counted} writes, the slowest in {longest * 1000:.0f} ms", flush=True)
    os._exit(bool(wrong))


if __name__ == "__main__":
    main(sys.argv[1], float(sys.argv[2]))
