#!/usr/bin/env python3
"""Runs clang-tidy over the C++ files of the repository in the current directory; scripts/check calls it.

A file is linted if it is in ALWAYS_LINTED or if the baseline commit didn't have it. The run fails on a finding, and on
a linted file that no translation unit of the build includes. Clean results are cached by content for all clones.

With --since, only the sources that differ from that commit are linted, and one user of each header that differs.
"""

import argparse
import ctypes.util
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

# Since version 22, clang-tidy doesn't search system headers, which took most of its time.
CLANG_TIDY = "clang-tidy-22"
ALWAYS_LINTED = ("include/quorate/", "messages/", "runtime/", "platform/rocksdb/")
# The headers of the service are linted by their age, as its sources are.
LINTED_BY_AGE = "include/quorate/service/"
SETTINGS = "^(CLANG_TIDY|ALWAYS_LINTED) ="
# This example compiles only with CAF 1.x, which Debian doesn't have. It is linted in a build that has CAF 1.x.
NEEDS_CAF_1 = "examples/embedding/caf_main.cpp"
CACHE_DAYS = 30
UNITY_INCLUDE = re.compile(r'^#include "(/.*)"$')
ROOT = Path.cwd()


@dataclass
class Unit:
    """A generated translation unit, which includes some sources of one compile command."""

    path: Path
    command: list[str]
    directory: str
    preamble: list[str]
    sources: list[Path]
    dependencies: list[Path] = field(default_factory=list)

    def text(self) -> str:
        return "\n".join(self.preamble + [f'#include "{source}"' for source in self.sources]) + "\n"

    def is_test(self) -> bool:
        return all(map(is_test, self.sources))

    def config(self) -> Path:
        return ROOT / "tests/.clang-tidy" if self.is_test() else ROOT / ".clang-tidy"


def is_test(file: Path) -> bool:
    return file.is_relative_to(ROOT / "tests")


def git(*arguments: str) -> list[str]:
    output = subprocess.run(["git", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout
    return [name for name in output.split("\0") if name]


def linted_files(baseline: str) -> set[Path]:
    patterns = ("--", "*.cpp", "*.hpp")
    names = git("diff", "-z", "--name-only", "--diff-filter=A", "--find-renames=40%", "-l0", baseline, *patterns)
    names += git("ls-files", "-z", "--others", "--exclude-standard", *patterns)
    names += [name for name in git("ls-files", "-z", *patterns)
              if name.startswith(ALWAYS_LINTED) and not name.startswith(LINTED_BY_AGE)]
    return {ROOT / name for name in names if (ROOT / name).exists()}


def changed_files(linted: set[Path], commit: str) -> set[Path]:
    """Returns the linted files that differ from the commit, or all of them if the commit's results don't apply."""
    if subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], stderr=subprocess.DEVNULL).returncode != 0:
        print(f"linting all files, because the commit {commit} is missing", flush=True)
        return linted
    diff = ("diff", "-z", "--name-only", "--no-renames", commit)
    changed = {ROOT / name for name in git(*diff) + git("ls-files", "-z", "--others", "--exclude-standard")}
    if any(file.name == ".clang-tidy" for file in changed) or git(*diff, f"-G{SETTINGS}", "--", "scripts/tidy.py"):
        print(f"linting all files, because the configuration differs from that of {commit}", flush=True)
        return linted
    return linted & changed


def read_units(build: Path) -> list[Unit]:
    """Returns the units of the compilation database, in which each source occurs once: outside of tests if possible."""
    entries = json.loads((build / "compile_commands.json").read_text())
    entries.sort(key=lambda entry: ("-o tests/" in entry["command"], entry["command"].rsplit(" -o ", 1)[1]))
    units: list[Unit] = []
    seen: set[Path] = set()
    for entry in entries:
        file = Path(entry["file"])
        lines = file.read_text().splitlines() if file.parent.name == "Unity" else [f'#include "{file}"']
        included = [Path(match[1]).resolve() for match in map(UNITY_INCLUDE.match, lines) if match]
        sources = [source for source in included if source not in seen and not source.is_relative_to(build)]
        seen.update(sources)
        preamble = sorted({line for line in lines if line.startswith("#define ")})
        arguments = shlex.split(entry["command"])
        if "-include-pch" in arguments:  # Only the compiler that wrote a precompiled header can read it.
            start = arguments.index("-include-pch")
            del arguments[start:start + 2]
        end = arguments.index("-o")
        if sources:
            path = build / "lint" / (arguments[end + 1] + ".cpp")
            units.append(Unit(path, arguments[:end], entry["directory"], preamble, sources))
    return units


@functools.cache
def real_path(name: str) -> Path:
    return Path(name).resolve()


def scan(unit: Unit) -> Unit:
    """Writes the unit's file and asks the compiler which files the unit includes."""
    unit.path.parent.mkdir(parents=True, exist_ok=True)
    unit.path.write_text(unit.text())
    rule = subprocess.run([*unit.command, "-w", "-M", "-MT", "unit", str(unit.path)], cwd=unit.directory, check=True,
                          stdout=subprocess.PIPE, text=True).stdout
    names = re.findall(r"(?:\\ |[^\s\\])+", rule)[2:]  # After the target and the unit itself.
    unit.dependencies = sorted({real_path(name.replace("\\ ", " ")) for name in names})
    return unit


def user_of(header: Path, sources: list[Path]) -> Path | None:
    """Returns a source that includes the header directly: the header's own source, or else the first."""
    name = str(header.relative_to(ROOT)).removeprefix("include/")
    include = re.compile(f'^#include ["<]{re.escape(name)}[">]', re.MULTILINE)
    own_first = sorted(sources, key=lambda source: source != header.with_suffix(".cpp"))
    return next((source for source in own_first if include.search(source.read_text())), None)


def select(units: list[Unit], wanted: set[Path], pool: ThreadPoolExecutor) -> tuple[list[Unit], set[Path]]:
    """Returns the units that cover the wanted files, and the wanted files that no unit includes.

    Other sources are left out, unless a wanted header needs them.
    """
    def scan_parts(sources: set[Path], suffix: str) -> list[Unit]:
        parts = [replace(unit, path=unit.path.with_suffix(suffix), sources=[x for x in unit.sources if x in sources])
                 for unit in units]
        return list(pool.map(scan, [part for part in parts if part.sources]))

    selected = scan_parts(wanted, ".cpp")
    # Tests have fewer checks, so a test covers a header of the product only if the product doesn't include it.
    missing = wanted - {file for unit in selected for file in unit.dependencies if is_test(file) or not unit.is_test()}
    others = [source for unit in units for source in unit.sources if source not in wanted]
    product = [source for source in others if not is_test(source)]
    users = {user for file in missing if (user := user_of(file, others if is_test(file) else product))}
    for sources, suffix in (users, ".users.cpp"), (set(others) - users, ".others.cpp"):
        for unit in scan_parts(sources, suffix) if missing else []:
            if not missing.isdisjoint(unit.dependencies):
                selected.append(unit)
                missing.difference_update(unit.dependencies)
    return selected, missing.difference(*(unit.dependencies for unit in selected))


@functools.cache
def digest(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


def tidy_command(unit: Unit, linted: set[Path]) -> list[str]:
    # clang-tidy treats the sources of a unity file as headers, so the header filter passes all and the line filter
    # selects, by the end of a file's name. Warnings are the compiler's job.
    reported = [{"name": f"/{file.relative_to(ROOT)}"} for file in unit.dependencies if file in linted]
    return [CLANG_TIDY, "--quiet", f"--config-file={unit.config()}", "--header-filter=.*",
            f"--line-filter={json.dumps(reported, ensure_ascii=False)}", str(unit.path), "--", *unit.command[1:], "-w"]


def cache_key(unit: Unit, command: list[str], version: str) -> str:
    files = [ROOT / ".clang-tidy", unit.config(), *unit.dependencies]
    inputs = [version, *command, unit.text(), *(f"{file} {digest(file)}" for file in files)]
    return hashlib.sha256("\0".join(inputs).replace(str(ROOT), "").encode()).hexdigest()


def open_cache() -> Path:
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "quorate/lint"
    cache.mkdir(parents=True, exist_ok=True)
    for entry in cache.iterdir():
        if entry.stat().st_mtime < time.time() - CACHE_DAYS * 86400:
            entry.unlink(missing_ok=True)
    return cache


def lint(unit: Unit, linted: set[Path], cache: Path, version: str) -> str:
    """Returns "cached", "clean" or "failed", and prints the findings."""
    command = tidy_command(unit, linted)
    entry = cache / cache_key(unit, command, version)
    if entry.exists():
        entry.touch()
        return "cached"
    result = subprocess.run(command, cwd=unit.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        print(f"{result.stdout}{CLANG_TIDY} exits with {result.returncode} for {unit.path}", flush=True)
        return "failed"
    # A file that was edited during the run may not be the file that was linted.
    if all(digest.__wrapped__(file) == digest(file) for file in unit.dependencies if file.is_relative_to(ROOT)):
        entry.touch()
    return "clean"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory of compile_commands.json")
    parser.add_argument("baseline", help="the commit whose files are exempt")
    parser.add_argument("--since", help="a commit whose files have passed")
    options = parser.parse_args()
    build = options.build.resolve()
    linted = linted_files(options.baseline)
    wanted = changed_files(linted, options.since) if options.since else linted
    version = subprocess.run([CLANG_TIDY, "--version"], check=True, stdout=subprocess.PIPE, text=True).stdout
    cache = open_cache()
    if jemalloc := ctypes.util.find_library("jemalloc"):  # With huge pages, it saves clang-tidy about 15 % of its time.
        os.environ.update(LD_PRELOAD=jemalloc, MALLOC_CONF="thp:always")
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        units, missing = select(read_units(build), wanted, pool)
        unchecked = missing - {ROOT / NEEDS_CAF_1}
        for file in sorted(unchecked):
            print(f"{file.relative_to(ROOT)}: no translation unit includes this file, so it can't be linted; "
                  "add it to a target, or to tests/repository/CMakeLists.txt.", flush=True)
        outcomes = list(pool.map(lambda unit: lint(unit, linted, cache, version), units))
    hits = outcomes.count("cached")
    summary = f"lint cache: {hits} hits in {len(units)} units ({100 * hits // max(len(units), 1)} %)"
    (build / "lint-summary.txt").write_text(summary + "\n")
    print(f"{len(wanted) - len(missing)} of {len(linted)} files linted, {outcomes.count('failed')} units failed")
    print(summary)
    return 1 if unchecked or "failed" in outcomes else 0


if __name__ == "__main__":
    sys.exit(main())
