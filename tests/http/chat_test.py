"""Tests the example `chat` in Chromium."""

import re
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from fault_cluster import API_PORT, NODES, wait_until
from http_cluster import CONSOLE, ENTITIES, HttpCluster, call, main
from look import browser
from selenium.webdriver.common.by import By

SHOWN_LINES = """
return [...document.querySelectorAll("#lines li")].map((x) => [x.children[1].textContent, x.children[2].textContent]);
"""


class Window:
    """Uses one process, so it is disconnected while that process is down."""

    def __init__(self, page: Any, who: str, node: int) -> None:
        self.page, self.who = page, who
        self.said: list[str] = []
        page.get(f"http://127.0.0.1:{API_PORT + node}/#lobby")
        page.find_element(By.ID, "who").send_keys(who)

    def talk(self, stop: threading.Event) -> None:
        field = self.page.find_element(By.ID, "text")
        while not stop.wait(0.1):
            text = f"<i>{len(self.said)}"
            field.send_keys(text + "\n")
            self.said.append(text)

    def lines(self) -> list[list[str]]:
        return self.page.execute_script(SHOWN_LINES)


def two_windows_chat_through_a_rolling_restart_and_a_kill(cluster: HttpCluster) -> None:
    def restart(node: int, signal_number: int) -> None:
        goal = len(ada.lines()) + 6
        wait_until(lambda: min(len(ada.lines()), len(bob.lines())) >= goal, "both windows show new lines")
        cluster.stop(node, signal_number)
        cluster.start(node)

    def owner() -> int:
        return next((x for x in NODES if cluster.metric("durable_waiting_requests", x) > 0), 0)

    cluster.program = cluster.chat
    cluster.start(*NODES)
    stop = threading.Event()
    with browser() as first, browser() as second, ThreadPoolExecutor(2) as pool:
        ada, bob = Window(first, "ada", 1), Window(second, "bob", 2)
        talks = [pool.submit(x.talk, stop) for x in (ada, bob)]
        try:
            for node in NODES:
                restart(node, signal.SIGTERM)
            restart(wait_until(owner, "the room's owner is known"), signal.SIGKILL)
            restart(1, signal.SIGKILL)
        finally:
            stop.set()
        for talk in talks:
            talk.result()
        count = len(ada.said) + len(bob.said)
        wait_until(lambda: min(len(ada.lines()), len(bob.lines())) >= count, "both windows show all lines")
        assert ada.lines() == bob.lines()
        for window in (ada, bob):
            assert [text for who, text in ada.lines() if who == window.who] == window.said
        print(f"Both windows show {count} lines.")


def two_users_chat_through_a_lost_quorum_under_their_own_names(cluster: HttpCluster) -> None:
    def type_into(window: Window, field: str, text: str) -> None:
        window.page.find_element(By.ID, field).clear()
        window.page.find_element(By.ID, field).send_keys(text)

    def await_status(window: Window, text: str) -> None:
        wait_until(lambda: text in window.page.find_element(By.ID, "status").text, f"{window.who} sees '{text}'")

    def await_lines(*lines: list[str]) -> None:
        wait_until(lambda: min(len(ada.lines()), len(bob.lines())) >= len(lines), "both windows show the lines")
        assert ada.lines() == bob.lines() and sorted(ada.lines()) == sorted(lines), (ada.lines(), bob.lines())

    Path("logins").write_bytes(b"\xEF\xBB\xBFada token-of-ada\r\n\r\nbob token-of-bob\r\n")
    cluster.program, cluster.arguments = cluster.chat, ["--logins=logins", "--request-timeout=3s"]
    cluster.start(*NODES)
    with browser() as first, browser() as second:
        ada, bob = Window(first, "ada", 1), Window(second, "bob", 1)
        for window in ada, bob:
            await_status(window, "Is your token right?")
            type_into(window, "token", f"token-of-{window.who}")
            await_status(window, "Connected")
        for window, other in (ada, "bob"), (bob, "ada"):
            type_into(window, "who", other)
            type_into(window, "text", "forged\n")
            wait_until(lambda: "isn't yours" in window.page.find_element(By.ID, "unsent").text, "the line is refused")
            type_into(window, "who", window.who)
            type_into(window, "text", "before\n")
        await_lines(["ada", "before"], ["bob", "before"])
        for node in 2, 3:
            cluster.stop(node, signal.SIGKILL)
        bob.page.refresh()
        type_into(bob, "who", "bob")
        for window in ada, bob:
            type_into(window, "text", "during\n")
        wait_until(lambda: re.search(r'message="say",status="50[34]"\} [1-9]', call(CONSOLE, "/metrics").text),
                   "a line has failed")
        cluster.start(2, 3)
        await_lines(*([who, text] for who in ("ada", "bob") for text in ("before", "during")))
    assert call(ENTITIES, "/rooms/lobby/say", {"who": "ada", "text": "anonymous"}).status == 401


def the_console_shows_each_row(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat], "--dashboard-data")
    for _ in range(3):
        call(ENTITIES, "/rooms/lobby/say", {"who": "ada", "text": "again"}).json()
    with browser() as page:
        page.get(f"http://127.0.0.1:{CONSOLE}/data#kind=rows&name=rooms")
        wait_until(lambda: "3 rows" in page.find_element(By.TAG_NAME, "body").text, "the rows are listed")
        assert re.findall(r"lines (\d)", page.find_element(By.TAG_NAME, "body").text) == ["1", "2", "3"]


if __name__ == "__main__":
    main(globals())
