"""The launcher of all Python tests and benchmarks: it starts processes, keeps their logs, and stops them."""

import os
import signal
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Iterable, Optional, Sequence

from observing import wait_until

EXIT_TIMEOUT_SECONDS = 180  # Only catches a hang.


class ProcessError(Exception):
    """A process has exited by itself, or with the wrong code."""


class Process(subprocess.Popen[bytes]):
    """Appends its output to `log`, whose stem is its name. The options are those of Popen."""

    def __init__(self, command: Sequence[Any], log: Path, **options: Any) -> None:
        self.name, self.log = log.stem, log
        with open(log, "ab") as output:
            streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
            super().__init__(command, **(streams | options))

    def require_running(self) -> None:
        if self.poll() is not None:
            raise ProcessError(f"{self.name} has exited by itself with {self.returncode}")

    def stop(self, signal_number: int = signal.SIGTERM) -> None:
        self.send_signal(signal_number)
        self.await_exit(signal_number)

    def await_exit(self, signal_number: int) -> None:
        """Requires a death by SIGKILL, or the exit code 0 after any other signal."""
        code = self.wait(EXIT_TIMEOUT_SECONDS)
        if code != (-signal.SIGKILL if signal_number == signal.SIGKILL else 0):
            raise ProcessError(f"{self.name} has exited with {code} after {signal.Signals(signal_number).name}")

    def kill(self) -> None:
        """Returns when the process is gone. Unlike `stop`, it accepts that the process has exited before."""
        super().kill()
        self.wait()


class Launcher(ExitStack):
    """At the end of its `with` block, it kills its processes, and after an exception it prints their logs."""

    def __init__(self, directory: Optional[Path] = None) -> None:
        """`directory` gets the logs. By default, it is a temporary one."""
        super().__init__()
        self.directory = directory or Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.processes: dict[str, Process] = {}  # The latest process of each name.
        self.push(self.report_failure)

    def start_process(self, name: str, command: Sequence[Any], **options: Any) -> Process:
        process = self.processes[name] = Process(command, self.directory / f"{name}.log", **options)
        self.callback(process.kill)
        return process

    def report_failure(self, _type: object, failure: Optional[BaseException], _traceback: object) -> None:
        if isinstance(failure, Exception):
            self.print_logs()

    def print_logs(self) -> None:
        for log in sorted(self.directory.glob("*.log")):
            last_lines = log.read_text(errors="replace").splitlines()[-30:]
            print(f"-- {log.name}", *(line[:1000] for line in last_lines), sep="\n", flush=True)


def freeze(pid: int) -> None:
    """Sends SIGSTOP, and waits until all threads have stopped; until then, the process still answers."""
    os.kill(pid, signal.SIGSTOP)
    list_states = ["ps", "-L", "-o", "state=", "-p", str(pid)]
    wait_until(lambda: set(subprocess.check_output(list_states).split()) == {b"T"}, f"the process {pid} stops", 0.01)


def member_arguments(node: int, nodes: Iterable[int], node_port: int, directory: Path = Path(),
                     **ports: int) -> list[str]:
    """Returns the options of the member n`node` on loopback. The node's number is added to each port."""
    initial = ",".join(f"n{each}=127.0.0.1:{node_port + each}" for each in nodes)
    return [f"--name=n{node}", f"--initial-nodes={initial}", f"--data-dir={directory / f'n{node}'}",
            *(f"--{name.replace('_', '-')}=127.0.0.1:{port + node}" for name, port in ports.items())]
