"""Tests the live page in Chromium: look.py URL [NODE PROCESS [FOLDER]].

NODE, if given, is killed during the test. FOLDER receives screenshots: light, dark and narrow.
"""

import os
import signal
import sys
import time
from collections.abc import Callable

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.keys import Keys


def browser() -> webdriver.Chrome:
    options = webdriver.ChromeOptions()
    for word in ("--headless=new", "--no-sandbox", "--disable-gpu", "--window-size=1280,1250"):
        options.add_argument(word)
    options.add_argument("--force-prefers-reduced-motion")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    return webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)


def within(seconds: float, what: str, holds: Callable[[], bool]) -> float:
    began = time.monotonic()
    while not holds():
        if time.monotonic() - began > seconds:
            sys.exit(f"not within {seconds} s: {what}")
        time.sleep(0.02)
    return time.monotonic() - began


def take_pictures(page: webdriver.Chrome, folder: str) -> None:
    def look(name: str, scheme: str, width: int, height: int) -> None:
        page.execute_cdp_cmd(
            "Emulation.setEmulatedMedia",
            {"features": [{"name": "prefers-color-scheme", "value": scheme}]},
        )
        page.execute_cdp_cmd(
            "Emulation.setDeviceMetricsOverride",
            {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600},
        )
        time.sleep(0.6)
        page.save_screenshot(os.path.join(folder, f"{name}.png"))

    look("light", "light", 1280, 1250)
    look("dark", "dark", 1280, 1250)
    look("narrow", "light", 390, 2200)


def main(url: str, node: str, process: int, folder: str) -> None:
    page = browser()
    try:
        page.get(url)

        def text(where: str) -> str:
            return str(page.execute_script("return document.querySelector(arguments[0])?.textContent ?? ''", where))

        def names(lane: str) -> list[str]:
            cards = page.execute_script(
                "return [...document.querySelectorAll(arguments[0])].map((x) => x.textContent)", f".{lane} .node b"
            )
            return sorted(map(str, cards))

        within(60, "three members answer", lambda: text("#verdict").startswith("All 3 members respond"))
        assert names("members") == ["n1", "n2", "n3"], names("members")
        assert "3 of 3" in text("#facts"), text("#facts")
        assert "founded" in text("#history") or "provision" in text("#history"), text("#history")

        # Keyboard navigation reaches the first node in a few steps, and shows the reason for its position.
        body = page.switch_to.active_element
        body.send_keys(Keys.TAB)
        chosen = page.switch_to.active_element
        name = chosen.text.splitlines()[0]
        chosen.send_keys(Keys.ENTER)
        within(60, f"why {name} is where it is", lambda: text("#why h2") == name and text("#why p") != "")

        if not node:
            return
        os.kill(process, signal.SIGKILL)
        took = within(60, f"{node} is missed", lambda: text("#verdict").startswith(f"{node} doesn't answer"))
        print(f"{took:.2f} s until the page said so")
        within(60, f"{node} is shown as silent", lambda: "unresponsive" in text(".members .node.silent"))
        if folder:
            take_pictures(page, folder)
        complaints = [x["message"] for x in page.get_log("browser") if x["level"] == "SEVERE"]
        assert not complaints, complaints
    finally:
        page.quit()


if __name__ == "__main__":
    said = [*sys.argv[1:], "", "0", ""]
    main(said[0], said[1], int(said[2]), said[3])
