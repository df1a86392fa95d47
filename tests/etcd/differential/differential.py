"""Sends seeded random requests to etcd and to quorate, and fails on a difference that docs/etcd.md doesn't list.

Even seeds have three members, and odd seeds have one. Every tenth seed also has requests of several megabytes.
"""

import argparse
import shutil
import sys
from collections import Counter
from pathlib import Path

import known_differences
from comparison import Comparison
from servers import Failure, Launcher, OutcomeUnknown, ProcessError, start_etcd, start_member

ATTEMPTS = 3
MANUAL = Path(__file__).resolve().parents[3] / "docs" / "etcd.md"


def run_once(seed: int, arguments: argparse.Namespace) -> Comparison:
    with Launcher() as launcher:
        etcd = start_etcd(arguments.etcd, launcher)
        size = 1 if seed % 2 else 3
        members = [start_member(arguments.quorate, number, size, launcher) for number in range(1, size + 1)]
        comparison = Comparison(seed, etcd, members)
        comparison.run(arguments.requests, with_large_requests=seed % 10 == 0)
    return comparison


def run_seed(seed: int, arguments: argparse.Namespace) -> Comparison:
    """Starts the seed again after a timeout, which a busy machine can cause."""
    for _ in range(ATTEMPTS):
        try:
            return run_once(seed, arguments)
        except OutcomeUnknown as reason:
            print(f"seed {seed} was interrupted by {reason}", flush=True)
    raise Failure(f"all {ATTEMPTS} attempts were interrupted")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("quorate", help="the command, with quorate-serve-etcd in the same directory")
    parser.add_argument("--etcd", default="etcd")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="the number of seeds")
    parser.add_argument("--requests", type=int, default=1000, help="the number of random requests per seed")
    arguments = parser.parse_args()
    if not shutil.which(arguments.etcd):
        sys.exit(f"{arguments.etcd} is missing; run scripts/install-packages.")
    for rule in known_differences.ALL:
        if f"\n| {rule} |" not in MANUAL.read_text():
            sys.exit(f"The test tolerates '{rule}', but docs/etcd.md has no such row.")
    counts: Counter[str] = Counter()
    tolerated: Counter[str] = Counter()
    failed_seeds = []
    for seed in range(arguments.seed, arguments.seed + arguments.seeds):
        try:
            comparison = run_seed(seed, arguments)
            counts += comparison.counts
            tolerated += comparison.tolerated
        except (Failure, ProcessError, TimeoutError) as failure:
            print(f"FAILED with --seed {seed} --requests {arguments.requests}: {failure}", flush=True)
            failed_seeds.append(seed)
    print(f"compared: {dict(counts.most_common())}\ntolerated: {dict(tolerated.most_common())}")
    if failed_seeds:
        sys.exit(f"failed seeds: {failed_seeds}")


if __name__ == "__main__":
    main()
