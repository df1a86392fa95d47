#!/usr/bin/env python3
"""Writes a copy of the benchmark's service whose code BOLT has laid out by a profile of durable writes and reads.
The service must be linked with `-Wl,--emit-relocs`. Needs wrk, and Debian's bolt-19."""

import argparse
import subprocess
import tempfile
from pathlib import Path

from processes import API_PORT, Cluster, wrk

LAYOUT_OPTIONS = ["--reorder-blocks=ext-tsp", "--reorder-functions=cdsort", "--split-functions", "--split-all-cold"]


def train(instrumented: Path, seconds: int) -> None:
    """Each process writes its profile when it exits, so the processes get a graceful shutdown."""
    with Cluster(instrumented) as cluster:
        port = API_PORT + cluster.follower
        wrk(port, seconds)
        wrk(port, seconds, 8, path="/counters/%d/peek", body="{}")
        for process in cluster.processes.values():
            process.terminate()
        for process in cluster.processes.values():
            process.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the service that main.cpp builds")
    parser.add_argument("output", type=Path)
    parser.add_argument("--bolt", type=Path, default="/usr/lib/llvm-19/bin", help="default: %(default)s")
    parser.add_argument("--seconds", type=int, default=10, help="the duration of a training load; default: %(default)s")
    arguments = parser.parse_args()
    bolt = [arguments.bolt / "llvm-bolt", arguments.program]

    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        subprocess.check_output([*bolt, "--instrument", f"--instrumentation-file={directory}/profile",
                                 "--instrumentation-file-append-pid", "-o", directory / "instrumented"])
        train(directory / "instrumented", arguments.seconds)
        subprocess.check_output([arguments.bolt / "merge-fdata", *directory.glob("profile.*"),
                                 "-o", directory / "merged"])
        subprocess.check_output([*bolt, f"--data={directory}/merged", *LAYOUT_OPTIONS, "-o", arguments.output])


if __name__ == "__main__":
    main()
