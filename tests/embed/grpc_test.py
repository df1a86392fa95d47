"""grpc_test.py GRPC-BANK: three processes of examples/grpc go through a rolling restart and a SIGKILL.

Every keyed request must be applied once, every job must take effect once, and no stream may have a gap.
"""

import importlib
import itertools
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable

import grpc

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))
from launching import Launcher  # noqa: E402
from observing import TIMEOUT_SECONDS, wait_until  # noqa: E402

NODES = (1, 2, 3)
ACCOUNTS = [f"account-{x}" for x in range(6)]
TRANSIENT = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)
SERVING = b"\x08\x01"


class Bank:
    def __init__(self, program: str, launcher: Launcher) -> None:
        self.program, self.launcher = program, launcher
        subprocess.run(["protoc", f"-I{ROOT}/examples/grpc", f"--python_out={launcher.directory}", "bank.proto"],
                       check=True)
        sys.path.insert(0, str(launcher.directory))
        self.types = importlib.import_module("bank_pb2")
        options = [("grpc.enable_http_proxy", 0), ("grpc.max_reconnect_backoff_ms", 200)]
        self.channels = {x: grpc.insecure_channel(f"127.0.0.1:809{x}", options) for x in NODES}
        self.acknowledged: dict[str, list[str]] = {x: [] for x in ACCOUNTS}
        self.streamed: dict[str, list[str]] = {x: [] for x in ACCOUNTS}
        self.writers_stop, self.all_stop = threading.Event(), threading.Event()

    def start(self, node: int) -> None:
        command = [self.program, f"n{node}", self.launcher.directory / f"data{node}", f"127.0.0.1:809{node}",
                   *(f"n{x}=127.0.0.1:741{x}" for x in NODES)]
        self.launcher.start_process(f"n{node}", command)

    def is_ready(self, node: int) -> bool:
        check = self.channels[node].unary_unary("/grpc.health.v1.Health/Check")
        return check(b"", timeout=TIMEOUT_SECONDS, wait_for_ready=True) == SERVING

    def retry(self, first: int, attempt: Callable[[Any], Any]) -> Any:
        """Tries one process after another."""
        for turn in itertools.count(first):
            try:
                return attempt(self.channels[NODES[turn % len(NODES)]])
            except grpc.RpcError as failure:
                assert failure.code() in TRANSIENT, failure
            if self.all_stop.wait(0.02):
                return None

    def call(self, first: int, method: str, request: Any) -> Any:
        return self.retry(first, lambda channel: self.types.Account.FromString(
            channel.unary_unary(f"/bank.Bank/{method}")(request.SerializeToString(), timeout=10)))

    def write(self, account: str) -> None:
        """Sends each deposit twice, to different processes."""
        done = self.acknowledged[account]
        while not self.writers_stop.wait(0.02):
            deposit = self.types.Deposit(account=account, request_id=f"id-{len(done)}", amount=3,
                                         labels={x: x for x in "abcdefgh"})
            for turn in len(done), len(done) + 1:
                assert self.call(turn, "Credit", deposit).entries == len(done) + 1
            done.append(deposit.request_id)

    def read(self, account: str) -> None:
        seen, cursor = self.streamed[account], 0

        def follow(channel: Any) -> None:
            nonlocal cursor
            request = self.types.Follow(account=account, cursor=cursor).SerializeToString()
            for entry in map(self.types.Entry.FromString, channel.unary_stream("/bank.Bank/Statement")(request)):
                assert entry.number > cursor, f"{account}: entry {entry.number} follows {cursor}"
                cursor = entry.number
                seen.append(entry.request_id)

        self.retry(ACCOUNTS.index(account), follow)


def run(bank: Bank, pool: ThreadPoolExecutor) -> None:
    def await_progress() -> None:
        goals = {x: len(bank.streamed[x]) + 10 for x in ACCOUNTS}
        wait_until(lambda: [x.result() for x in writers + readers if x.done()]
                   or all(len(bank.streamed[x]) >= goals[x] for x in ACCOUNTS), "all streams advance")

    def totals_of(account: str) -> tuple[int, int, int]:
        state = bank.call(0, "Get", bank.types.Lookup(account=account))
        return state.balance, state.entries, state.receipts_sent

    bank.start(1)
    wait_until(lambda: not bank.is_ready(1), "a process without a quorum is unready")
    bank.start(2)
    bank.start(3)
    writers = [pool.submit(bank.write, x) for x in ACCOUNTS]
    readers = [pool.submit(bank.read, x) for x in ACCOUNTS]
    for node, number in [*((x, signal.SIGTERM) for x in NODES), (1, signal.SIGKILL)]:
        wait_until(lambda: all(map(bank.is_ready, NODES)), "all processes are ready")
        await_progress()
        bank.launcher.processes[f"n{node}"].stop(number)
        await_progress()
        bank.start(node)
    wait_until(lambda: all(map(bank.is_ready, NODES)), "all processes are ready")
    bank.writers_stop.set()
    for each in writers:
        each.result()
    wait_until(lambda: bank.streamed == bank.acknowledged, "the streams have each deposit once")
    for account, done in bank.acknowledged.items():
        wait_until(lambda: totals_of(account) == (3 * len(done), len(done), len(done)), "all receipts are sent")
    assert "[info] quorate: event=stop\n" in bank.launcher.processes["n2"].log.read_text()
    print(sum(map(len, bank.acknowledged.values())), "deposits were applied and streamed once")


def main() -> None:
    with ThreadPoolExecutor(2 * len(ACCOUNTS)) as pool, Launcher() as launcher:
        bank = Bank(sys.argv[1], launcher)
        launcher.callback(bank.all_stop.set)
        launcher.callback(bank.writers_stop.set)
        run(bank, pool)


if __name__ == "__main__":
    main()
