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

    def type_into(self, field: str, text: str) -> None:
        self.page.find_element(By.ID, field).clear()
        self.page.find_element(By.ID, field).send_keys(text)

    def text_of(self, element: str) -> str:
        return self.page.find_element(By.ID, element).text

    def await_text(self, element: str, text: str) -> None:
        wait_until(lambda: text in self.text_of(element), f"{self.who} sees '{text}'")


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
    def await_lines(*lines: list[str]) -> None:
        wait_until(lambda: min(len(ada.lines()), len(bob.lines())) >= len(lines), "both windows show the lines")
        assert ada.lines() == bob.lines() and sorted(ada.lines()) == sorted(lines), (ada.lines(), bob.lines())

    Path("logins").write_bytes(b"\xEF\xBB\xBFada token-of-ada\r\n\r\nbob token-of-bob\r\n")
    cluster.program, cluster.arguments = cluster.chat, ["--logins=logins", "--request-timeout=3s"]
    cluster.start(*NODES)
    with browser() as first, browser() as second:
        ada, bob = Window(first, "ada", 1), Window(second, "bob", 1)
        for window in ada, bob:
            window.await_text("status", "Is your token right?")
            window.type_into("token", f"token-of-{window.who}")
            window.await_text("status", "Connected")
        for window, other in (ada, "bob"), (bob, "ada"):
            window.type_into("who", other)
            window.type_into("text", "forged\n")
            window.await_text("unsent", "Not sent: That name isn't yours.")
            window.type_into("who", window.who)
            window.type_into("text", "before\n")
        await_lines(["ada", "before"], ["bob", "before"])
        for node in 2, 3:
            cluster.stop(node, signal.SIGKILL)
        bob.page.refresh()
        bob.type_into("who", "bob")
        for window in ada, bob:
            window.type_into("text", "during\n")
        wait_until(lambda: re.search(r'message="say",status="50[34]"\} [1-9]', call(CONSOLE, "/metrics").text),
                   "a line has failed")
        ada.page.refresh()
        for window in ada, bob:
            window.await_text("unsent", "duringSending…")
        cluster.start(2, 3)
        await_lines(*([who, text] for who in ("ada", "bob") for text in ("before", "during")))
        wait_until(lambda: "during" not in ada.text_of("unsent"), "the line is no longer pending")
    assert call(ENTITIES, "/rooms/lobby/say", {"who": "ada", "text": "anonymous"}).status == 401


def windows_of_one_browser_have_their_own_logins_and_lose_no_line(cluster: HttpCluster) -> None:
    def enter(room: str) -> None:
        page.get("about:blank")
        page.get(f"http://127.0.0.1:{ENTITIES}/#{room}")

    token = 'a;b="c"%41ü'
    Path("logins").write_text(f"ada {token}\nbob token-of-bob\n", encoding="utf-8")
    cluster.launch([cluster.chat], "--logins=logins")
    with browser() as page:
        first = page.current_window_handle
        ada = Window(page, "ada", 1)
        ada.await_text("status", "Is your token right?")
        ada.type_into("token", "wrong")
        ada.type_into("text", "early\n")
        ada.await_text("unsent", "earlyWaiting for the right token…")
        ada.type_into("token", token)
        ada.await_text("lines", "early")

        page.switch_to.new_window("window")
        bob = Window(page, "bob", 1)
        bob.await_text("status", "Is your token right?")
        bob.type_into("token", "token-of-bob")
        bob.type_into("text", "second\n")
        bob.await_text("lines", "second")

        page.switch_to.window(first)
        ada.type_into("who", "bob")
        ada.type_into("text", "third\n")
        ada.await_text("unsent", "Not sent: That name isn't yours.")
        ada.type_into("who", "ada")
        page.find_element(By.XPATH, "//button[.='Edit']").click()
        page.switch_to.active_element.send_keys("\n")
        ada.await_text("lines", "third")
        assert ada.lines() == [["ada", "early"], ["bob", "second"], ["ada", "third"]], ada.lines()
        wait_until(lambda: not ada.text_of("unsent"), "no line is pending")

        phone = {"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": True}
        page.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", phone)
        assert page.find_element(By.ID, "text").size["width"] > 200
        enter("100%")
        ada.await_text("status", "Connected")
        assert ada.text_of("room") == "#100%"
        enter("..")
        ada.await_text("status", "A room can't have this name.")


def the_console_shows_each_row(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat], "--dashboard-data")
    numbers = [call(ENTITIES, "/rooms/lobby/say", {"who": "ada", "text": "again"}).json() for _ in range(3)]
    with browser() as page:
        page.get(f"http://127.0.0.1:{CONSOLE}/data#kind=rows&name=rooms")
        wait_until(lambda: "3 rows" in page.find_element(By.TAG_NAME, "body").text, "the rows are listed")
        assert re.findall(r"lines (\d+)", page.find_element(By.TAG_NAME, "body").text) == numbers


if __name__ == "__main__":
    main(globals())
