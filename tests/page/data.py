"""Handles an incident on the page /data: data.py URL QUORATE [FOLDER for screenshots]."""

import os
import subprocess
import sys

from look import browser, take_pictures, within
from selenium.webdriver.common.by import By
from selenium.webdriver.support.select import Select

MARKUP = "<img src=x onerror=alert(1)>"


class Console:
    def __init__(self, url: str, quorate: str, folder: str) -> None:
        self.page = browser()
        self.url = url
        self.quorate = quorate
        self.folder = folder

    def run(self, *arguments: str, text: str = "") -> str:
        command = [self.quorate, *arguments]
        return subprocess.run(command, input=text, check=True, stdout=subprocess.PIPE, text=True).stdout

    def texts(self, selector: str) -> list[str]:
        script = "return [...document.querySelectorAll(arguments[0])].map((x) => x.textContent)"
        return list(map(str, self.page.execute_script(script, selector)))

    def await_text(self, selector: str, start: str) -> None:
        try:
            within(120, f"{selector} starts with '{start}'", lambda: "|".join(self.texts(selector)).startswith(start))
        except SystemExit:
            print(self.texts(selector), self.page.get_log("browser"), file=sys.stderr)
            raise
        assert not self.texts("main img"), "a name or a value has become HTML"

    def click(self, path: str) -> None:
        """Finds and clicks in one step, because a refresh may replace the element."""
        script = """const found = document.evaluate(arguments[0], document).iterateNext();
                    if (found) setTimeout(() => found.click());
                    return Boolean(found);"""
        within(60, f"{path} exists", lambda: bool(self.page.execute_script(script, path)))

    def search(self, kind: str, name: str, key: str, summary: str, button: str = "find") -> None:
        Select(self.page.find_element(By.ID, "kind")).select_by_value(kind)
        for field, value in (("name", name), ("key", key)):
            self.page.find_element(By.ID, field).clear()
            self.page.find_element(By.ID, field).send_keys(value)
        self.page.find_element(By.ID, button).click()
        self.await_text(".summary", summary)

    def act(self, label: str, status: str, scope: str = "//main") -> None:
        self.page.execute_script("document.getElementById('status').textContent = ''")
        self.page.find_element(By.XPATH, f"{scope}//button[.='{label}']").click()
        self.page.switch_to.alert.accept()
        self.await_text("#status", status)

    def select(self, *keys: str) -> None:
        for key in keys:
            self.page.find_element(By.CSS_SELECTOR, f"[aria-label='Select {key}']").click()

    def toggle_auto_refresh(self) -> None:
        self.page.find_element(By.ID, "periodic").click()

    def photograph(self, name: str) -> None:
        if self.folder:
            os.makedirs(os.path.join(self.folder, name), exist_ok=True)
            take_pictures(self.page, os.path.join(self.folder, name))
            self.page.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def follows_a_problem_and_keeps_the_view_in_the_url(console: Console) -> None:
    console.page.get(console.url)
    console.click("//*[@id='problems']//a[contains(., 'mails') and contains(., 'failed')]")
    console.await_text(".summary", "50 failed jobs, and more")
    console.await_text("#set-rows th span", "orders|stock")
    first_page = console.texts("li b")
    console.click("//a[.='Next']")
    console.await_text(".summary", "14 failed jobs.")
    console.page.refresh()
    console.await_text(".summary", "14 failed jobs.")
    assert len(set(first_page + console.texts("li b"))) == 64
    console.page.back()
    console.await_text(".summary", "50 failed jobs")
    console.page.forward()
    console.click("//a[.='Previous']")
    console.await_text(".summary", "50 failed jobs")


def searches_by_prefix(console: Console) -> None:
    console.search("states", "stock", "sku1", "11 states.")
    console.search("reminders", "orders", "<img", "1 reminder.")
    console.search("reminders", "orders", "img", "0 reminders.")
    console.search("failed", "mails", "eu/", "4 failed jobs.")
    console.page.refresh()
    console.await_text("li b", "eu/1|eu/2|eu/3|eu/4")
    value = '{\n  "id": 18446744073709551615,\n  "rate": 1.10,\n  "to": [\n    "a, \\"b\\": {c}"\n  ],\n  "cc": []\n}'
    assert console.texts("li pre")[0] == value, console.texts("li pre")


def refuses_a_stale_row(console: Console) -> None:
    console.toggle_auto_refresh()
    console.select("eu/1")  # The selection also discards a refresh that is in flight.
    console.run("queue", "retry", "mails", "eu/1")
    handler = "until [ -e go ]; do sleep 0.1; done"
    command = [console.quorate, "queue", "work", "mails", "--once", "--", "sh", "-c", handler]
    with subprocess.Popen(command) as worker:
        try:
            within(60, "the job runs", lambda: "eu/1" in console.run("queue", "ls", "mails", "running"))
            console.act("Discard", "The item has changed")
            console.await_text("li b", "eu/2|")
            console.search("waiting", "mails", "eu", "1 unfinished job.")
            console.act("Cancel all", "Cancelled 0 unfinished jobs, skipped 1 (1 running).")
        finally:
            with open("go", "w"):
                worker.wait()
    console.search("done", "mails", "eu", "1 done job.")
    console.toggle_auto_refresh()


def changes_many_rows(console: Console) -> None:
    console.search("failed", "mails", "eu/", "3 failed jobs.")
    console.select("eu/2", "eu/3")
    console.run("queue", "cancel", "mails", "eu/4")
    console.page.find_element(By.ID, "refresh").click()
    console.await_text(".summary", "2 failed jobs. 2 selected")
    console.run("queue", "cancel", "mails", "eu/3")
    console.await_text("#queue-rows tr:first-child td:last-child", "61")  # By the periodic refresh.
    console.await_text(".summary", "2 failed jobs. 2 selected")
    console.photograph("list")
    console.act("Retry selected", "Retried 1 failed job, skipped 1 (1 changed meanwhile).")
    console.search("failed", "mails", "us/1", "11 failed jobs.")
    console.act("Discard all", "Discarded 11 failed jobs, skipped 0.")
    console.search("failed", "mails", "", "49 failed jobs.")
    console.act("Retry all", "Retried 49 failed jobs, skipped 0.")
    console.run("queue", "add", "mails", "other", "text")
    console.await_text(".summary", "0 failed jobs.")
    console.search("waiting", "mails", "", "50 unfinished jobs, and more")
    console.act("Cancel all", "Cancelled 51 unfinished jobs, skipped 0.")


def shows_an_entity_with_its_job(console: Console) -> None:
    console.search("failed", "payments", "", "1 failed job.")
    assert MARKUP in console.texts("li .error")[0], console.texts("li")
    console.act("Retry all", "Retried 0 failed jobs, skipped 1 (1 already reported")
    console.act("Retry", "Retried the failed job")
    console.search("waiting", "payments", "", "1 unfinished job.")
    console.act("Cancel", "Cancelled the unfinished job")
    console.search("states", "orders", MARKUP, "1 state.|1 reminder.", "open")
    assert '"status": "declined"' in console.texts("li pre")[0], console.texts("li")
    console.act("Cancel", "Cancelled the reminder of " + MARKUP)

    order = '{"wanted": {"tea": 1}, "cents": 450, "timeout_ms": 3600000}'
    console.run("entity", "call", "orders", "a/b&c#d", "place", order)
    console.search("states", "orders", "a/", "1 state.")
    console.click("//li//a[.='a/b&c#d']")
    console.await_text(".related header", "Job payments charge/")
    console.await_text(".summary", "1 state.|1 reminder.|0 messages.|0 dead letters.|1 question.")
    assert '"cents": 450' in console.texts(".related pre")[0], console.texts(".related")
    console.photograph("entity")
    console.click("//*[@class='related']//a")
    console.await_text(".related", "Asked by orders a/b&c#d")


def changes_single_dead_letters(console: Console) -> None:
    console.act("Pause", "Paused the set stock.", "//tr[th/span='stock']")
    console.search("dead", "stock", "", "4 dead letters.")
    console.act("Discard", "Discarded the dead letter of sku1.")
    console.await_text("li b", "sku1|sku2|sku2")
    console.act("Retry all", "Retried 3 dead letters, skipped 0.")
    console.search("messages", "stock", "sku2", "2 messages.")
    console.page.find_element(By.CSS_SELECTOR, ".tools input").click()
    console.act("Discard selected", "Discarded 2 messages, skipped 0.")
    console.act("Resume", "Resumed the set stock.")


def main(url: str, quorate: str, folder: str = "") -> None:
    console = Console(url, quorate, folder)
    try:
        follows_a_problem_and_keeps_the_view_in_the_url(console)
        searches_by_prefix(console)
        refuses_a_stale_row(console)
        changes_many_rows(console)
        shows_an_entity_with_its_job(console)
        changes_single_dead_letters(console)
        errors = [x["message"] for x in console.page.get_log("browser") if x["level"] == "SEVERE"]
        assert len(errors) == 1 and "409" in errors[0], errors
    finally:
        console.page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
