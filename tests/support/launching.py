"""What the scripts of tests and benchmarks share to start and kill processes."""

import os
import signal
import subprocess
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import Any, Iterable, Optional, Sequence

from observing import wait_until

Process = subprocess.Popen[bytes]


def spawn(command: Sequence[Any], log: Optional[Path] = None, cleanup: Optional[ExitStack] = None,
          **options: Any) -> Process:
    """Appends the output to `log`, and lets `cleanup` kill the process. The options are those of Popen."""
    with open(log, "ab") if log else nullcontext() as output:
        streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        process = subprocess.Popen(command, **(streams | options))
    if cleanup:
        cleanup.callback(kill, process)
    return process


def kill(process: Process) -> None:
    process.kill()
    process.wait()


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


def last_lines(log: Path) -> str:
    return "\n".join(log.read_text(errors="replace").splitlines()[-30:])
