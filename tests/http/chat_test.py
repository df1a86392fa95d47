"""Tests the example `chat` in Chromium."""

import re
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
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
