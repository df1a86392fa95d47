"""Runs a command, and then prints the peak resident memory of its largest process, in KiB, on a line of its own.

A child inherits the peak of the process that starts it, so a large test has to measure through this small program.
"""

import resource
import subprocess
import sys

if __name__ == "__main__":
    status = subprocess.call(sys.argv[1:])
    print(f"\n{resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss}")
    sys.exit(status != 0)
