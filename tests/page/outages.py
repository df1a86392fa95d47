"""Checks every monitoring view against one list of outages: outages.py QUORATE NAME,ADDRESS,HTTP,PID...

The three nodes log to NAME.log in the working directory.
"""

import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from look import browser


class Node(NamedTuple):
    name: str
    address: str
    http: str
    pid: str

    def send(self, number: int) -> None:
        os.kill(int(self.pid), number)


def output_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return f"{done.stdout}{done.stderr}exit={done.returncode}"


def expect(view: Callable[[], str], *patterns: str) -> None:
    """Waits until the view matches all patterns at the same time."""
    deadline = time.monotonic() + 40
    while True:
        text = view()
        missing = [pattern for pattern in patterns if not re.search(pattern, text)]
        if not missing:
            return
        if time.monotonic() > deadline:
            raise AssertionError(f"{missing} not found in:\n{text}")
        time.sleep(0.2)


class Views:
    """The views of the first node. Leader-only data comes from whichever running node leads."""

    def __init__(self, quorate: str, nodes: list[Node]) -> None:
        self.quorate = quorate
        self.nodes = nodes
        self.down: list[Node] = []
        self.log_starts = dict.fromkeys(nodes, 0)
        self.page = browser()

    def command(self, *arguments: str) -> str:
        return output_of(self.quorate, *arguments, "--address", self.nodes[0].address)

    def status(self) -> str:
        return self.command("status", "--check")

    def terms(self) -> list[str]:
        return re.findall(r"\nTERM +(\d+)", self.status())

    def readiness(self) -> str:
        return output_of("curl", "-sim5", f"http://{self.nodes[0].http}/readyz")

    def metrics(self) -> str:
        return output_of("curl", "-sm5", *(f"http://{n.http}/metrics" for n in self.nodes if n not in self.down))

    def log(self) -> str:
        return "".join(pathlib.Path(f"{n.name}.log").read_text()[start:] for n, start in self.log_starts.items())

    def skip_log(self) -> None:
        self.log_starts = {n: len(pathlib.Path(f"{n.name}.log").read_text()) for n in self.nodes}

    def dashboard(self) -> str:
        script = "return `level=${document.querySelector('#verdict').dataset.level} ${document.body.innerText}`"
        return " ".join(str(self.page.execute_script(script)).split())

    def check(self, *down: Node) -> None:
        self.down = list(down)
        live = 3 - len(down)

        def each(pattern: str) -> list[str]:
            return [pattern.replace("NAME", node.name) for node in down]

        level = {3: "good", 2: "warn", 1: "bad"}[live]
        expect(self.dashboard, f"^level={level}", f"Live members {live} of 3", *each("NAME unresponsive"))
        expect(self.log, *each("event=member_unreachable name=NAME "))
        expect(self.metrics, *each('quorate_member_reachable{member="NAME"} 0'))
        if live >= 2:
            expect(self.metrics, "\nquorate_quorum_lost 0", f"\nquorate_failure_tolerance {live - 2}")
            expect(self.readiness, r"^HTTP/\S+ 200")
            zones = "the quorum is lost if z. or z. fails" if down else "any one zone may fail"
            expect(self.status, f"{live}/3 live", zones, f"exit={8 if down else 0}", *each("NAME doesn't answer"))
        else:
            expect(self.dashboard, r"last updated \d+ \w+ ago", "^(?!.*up to date)", "Leader none")
            expect(self.metrics, "\nquorate_quorum_lost 1", "\nquorate_has_leader 0")
            cause = ["needs 2 of 3 members, and 1 can be reached", *each("NAME at ")]
            expect(self.readiness, r"^HTTP/\S+ 503", *cause)
            expect(self.status, "exit=5", "next: Start enough members", *cause)


def play(views: Views) -> None:
    observer, second, third = views.nodes
    views.page.get(f"http://{observer.http}/")
    views.check()
    expect(lambda: views.command("node", "ls"), "ZONE\n", " z3\n")
    expect(lambda: views.command("kv", "put", "key", "value") + views.command("kv", "get", "key"), "value")
    expect(views.metrics, "\nquorate_kv_write_duration_seconds_count [1-9]",
           "\nquorate_kv_read_duration_seconds_count [1-9]")
    expect(views.dashboard, r"version \d", "Keys 1 ", "Data size 8 B", "10 min")

    print("A follower is paused, and resumes.")
    expect(lambda: views.command("leader", "transfer", f"name:{observer.name}"), "exit=0")
    views.skip_log()
    terms = views.terms()
    third.send(signal.SIGSTOP)
    views.check(third)
    third.send(signal.SIGCONT)
    views.check()
    if views.terms() == terms:  # On a busy machine, a new leader may never have missed the member.
        expect(views.log, f"event=member_reachable name={third.name} ")

    print("The leader crashes.")
    expect(lambda: views.command("leader", "transfer", f"name:{third.name}"), "exit=0")
    views.skip_log()
    third.send(signal.SIGKILL)
    views.check(third)

    print("The quorum is lost, although a connection stays open, and returns.")
    second.send(signal.SIGSTOP)
    views.check(second, third)
    second.send(signal.SIGCONT)
    views.check(third)

    print("The dashboard's node crashes.")
    observer.send(signal.SIGKILL)
    expect(views.dashboard, "^level=bad", r"Last updated \d+ \w+ ago", r"\? of 3", "^(?!.*up to date)")


def main(quorate: str, *nodes: str) -> None:
    views = Views(quorate, [Node(*node.split(",")) for node in nodes])
    try:
        play(views)
    finally:
        views.page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
