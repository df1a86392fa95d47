"""Fills the chat's store, and checks that no process outgrows its machine: memory_bound.py CHAT PROCESSES.

The processes have default options, and see a machine of 512 MiB. Of several processes, the last is killed when the
store is full.
"""

import http.client
import itertools
import json
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from fault_cluster import (API_PORT, MONITOR_PORT, NODE_PORT, PORTS, TIMEOUT_SECONDS, Launcher, Process, fetch,
                           member_arguments, require, wait_until)

MACHINE_KIB = 512 << 10
ROOMS = 50
CLIENTS = 200
LINE = json.dumps({"who": "ada", "text": "x" * 1000}).encode()
SKIPPED = 77


def on_small_machine(meminfo: Path) -> list[str]:
    script = 'mount --bind "$0" /proc/meminfo && exec "$@"'
    return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, str(meminfo)]


def resident_kib(process: Process) -> int:
    found = re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    require(found is not None, "a process has exited by itself")
    return int(found[1]) if found else 0


def write_until_full(client: int, stop: threading.Event) -> None:
    """Writes to all rooms in turn, until the store has refused five lines."""
    refusals = 0
    with closing(http.client.HTTPConnection("127.0.0.1", API_PORT + 1, timeout=TIMEOUT_SECONDS)) as connection:
        for room in itertools.count(client):
            connection.request("POST", f"/rooms/r{room % ROOMS}/say", LINE, {"Content-Type": "application/json"})
            refusals += b"memory_full" in connection.getresponse().read()
            if refusals == 5 or stop.is_set():
                return


def fill(processes: list[Process]) -> None:
    stop = threading.Event()
    peak_kib = 0
    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(write_until_full, client, stop) for client in range(CLIENTS)]
        try:
            while not all(client.done() for client in clients):
                peak_kib = max(peak_kib, *map(resident_kib, processes))
                require(peak_kib <= MACHINE_KIB, f"a process has {peak_kib >> 10} MiB")
                stop.wait(0.05)
        finally:
            stop.set()
        for client in clients:
            client.result()
    print(f"{len(processes)} processes refuse lines, and have needed up to {peak_kib >> 10} MiB each")


def main(chat: str, count: int) -> int:
    with Launcher() as launcher:
        meminfo = launcher.directory / "meminfo"
        meminfo.write_text(re.sub(r"MemTotal:\s+\d+", f"MemTotal: {MACHINE_KIB}", Path("/proc/meminfo").read_text()))
        if subprocess.run([*on_small_machine(meminfo), "true"], check=False).returncode != 0:
            print("The system allows no private mounts.")
            return SKIPPED
        nodes = range(1, count + 1)
        for node in nodes:
            member = member_arguments(node, nodes, NODE_PORT, launcher.directory, **PORTS)
            launcher.start_process(f"n{node}", [*on_small_machine(meminfo), chat, *member])
        processes = list(launcher.processes.values())
        wait_until(lambda: all(fetch(MONITOR_PORT + node, "/readyz")[0] == 200 for node in nodes), "all are ready")
        fill(processes)
        if count > 1:
            processes.pop().kill()
            fill(processes)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2])))
