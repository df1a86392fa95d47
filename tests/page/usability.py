"""Checks that the console is easy to use: usability.py QUORATE CONSOLE-URL DASHBOARD-URL [FOLDER for screenshots].

The set `stock` has the entities sku1 to sku60, and `tea` with a history of 30 calls.
"""

import sys
from typing import Any

from data import Console
from look import within
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from truths import await_part, log_in, open_console

STOCK_KEYS = "_quorate/1/entities/stock"
STOCK_ROW = "//tr[th/span='stock']"


def evaluate(console: Console, expression: str) -> Any:
    return console.page.execute_script(f"return {expression}")


def edge(console: Console, selector: str, side: str) -> float:
    return float(evaluate(console, f"document.querySelector('{selector}').getBoundingClientRect().{side}"))


def visible_texts(console: Console, selector: str) -> list[str]:
    elements = f"[...document.querySelectorAll('{selector}')]"
    return list(evaluate(console, f"{elements}.filter((x) => x.checkVisibility()).map((x) => x.innerText)"))


def refresh(console: Console) -> None:
    """Leaves the focus alone, like the periodic refresh."""
    console.click("//*[@id='refresh']")


def restock(console: Console, key: str) -> None:
    console.run("entity", "call", "stock", key, "restock", '{"count": 1}')


def names_the_console_s_address(console: Console, dashboard: str) -> None:
    console.page.get(dashboard)
    await_part(console, "h1", f"The console is at {console.url.removeprefix('http://')}data")
    console.page.get(console.url)
    assert visible_texts(console, "h1 a") == ["Jobs and entities"]
    assert "The console is at" not in console.texts("h1")[0]


def shows_exact_counts_and_keys(console: Console) -> None:
    assert evaluate(console, "import('./page/words.js').then((words) => words.count(10499))") == "10,499"
    key = "a  b\nc"
    restock(console, key)
    open_console(console, "kind=states&name=stock&prefix=a")
    console.await_text(".summary", "1 state.")
    assert visible_texts(console, "li b") == [key]
    console.click("//li//a")
    console.await_text(".summary", "1 state.|0 reminders.")
    assert visible_texts(console, "#title") == [f"Entity {key} in stock"]
    console.page.find_element(By.ID, "open").click()
    assert evaluate(console, "new URLSearchParams(location.hash).get('key')") == key


def leads_to_a_hung_entity(console: Console) -> None:
    console.run("kv", "put", f"{STOCK_KEYS}/troubled/host", "hung_handlers/tea/restock/wrong_clocks///")
    console.run("kv", "put", f"{STOCK_KEYS}/dead/tea/m1", "letter")
    hang = "A handler hangs at host: key tea, message restock."
    open_console(console, "kind=entity&name=stock&key=sku1")
    console.await_text("#names .trouble", f"{hang}|The clock is wrong at host.")
    assert not console.texts("#troubles p"), "a healthy entity has another entity's trouble"
    console.click("//*[@class='trouble']/a")
    console.await_text("#title", "Entity tea in stock")
    console.await_text("#troubles p", hang)
    await_part(console, ".report .note", "30 calls")
    await_part(console, ".summary", "1 dead letter.")
    assert edge(console, "[data-kind=dead]", "bottom") <= edge(console, "[data-kind=history]", "top")
    console.photograph("hang")


def keeps_the_focus(console: Console) -> None:
    def assert_kept(path: str, new_key: str, selector: str, new_text: str) -> None:
        """Changes what the control's row shows, so that the row is replaced."""
        console.page.execute_script("arguments[0].focus()", console.page.find_element(By.XPATH, path))
        restock(console, new_key)
        refresh(console)
        await_part(console, selector, new_text)
        assert console.page.switch_to.active_element == console.page.find_element(By.XPATH, path), path

    open_console(console, "kind=states&name=stock&prefix=sku60")
    await_part(console, "#set-rows td", "62")
    await_part(console, "li pre", ": 3")
    assert_kept(f"{STOCK_ROW}/td[4]/a", "coffee", "#set-rows td", "63")
    assert_kept("//li//a", "sku60", "li pre", ": 4")
    console.page.find_element(By.XPATH, f"{STOCK_ROW}//button").send_keys(Keys.ENTER)
    console.page.switch_to.alert.accept()
    console.await_text("#status", "Paused the set stock.")
    assert console.page.switch_to.active_element.text == "Resume"


def fits_a_phone_and_returns_to_the_position(console: Console) -> None:
    phone = {"width": 390, "height": 500, "deviceScaleFactor": 1, "mobile": True}
    console.page.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", phone)
    open_console(console)
    await_part(console, "#set-rows td", "63")
    overflows = "[...document.querySelectorAll('html, .counts, .counts td')].map((x) => x.scrollWidth - x.clientWidth)"
    assert not any(evaluate(console, overflows)), "a column is cut off"
    assert edge(console, "#title", "top") > 500, "the test needs a title below the visible area"
    console.click(f"{STOCK_ROW}/td[1]/a")
    console.await_text(".summary", "50 states")
    assert 0 < edge(console, ".summary", "bottom") < 500
    console.page.execute_script("scrollTo(0, 3000)")
    console.click("//li[30]//a")
    await_part(console, ".summary", "0 questions.")
    assert 0 < edge(console, "#title", "top") < 500
    console.page.back()
    within(60, "the list is at its old position", lambda: evaluate(console, "scrollY") == 3000)
    console.page.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def retries_dead_letters_with_long_keys(console: Console) -> None:
    """Fifty of these keys exceed the limit of a request's body."""
    for number in range(55):
        console.run("kv", "put", f"{STOCK_KEYS}/dead/{'k' * 1_400}{number}/m1", "letter")
    open_console(console, "kind=dead&name=stock&prefix=k")
    console.await_text(".summary", "50 dead letters, and more")
    console.act("Retry all", "Retried 55 dead letters, skipped 0.")
    console.await_text(".summary", "0 dead letters.")


def offers_only_permitted_actions(console: Console) -> None:
    console.run("queue", "add", "mails", "welcome", "text")
    for command in ("user add root", "user grant root root", "role add support", "role grant support --queue mails",
                    "role grant support --entities stock --read-only"):
        console.run(*command.split())
    for user, role in ("admin", "root"), ("ann", "support"):
        console.run("user", "add", user, "--password-stdin", text="secret\n")
        console.run("user", "grant", user, role)
    console.run("auth", "enable")

    def open_as(user: str, view: str, summary: str) -> None:
        log_in(console, user)
        open_console(console, view)
        console.await_text(".summary", summary)
        await_part(console, "#queue-rows th", "mails")

    open_as("ann", "kind=waiting&name=mails", "1 unfinished job.")
    assert visible_texts(console, "#names button, li button") == ["Pause", "Cancel"]
    assert visible_texts(console, "h1 a") == ["Oldest work"]
    await_part(console, "#set-rows small", "Read-only.")
    open_as("ann", "kind=dead&name=stock", "1 dead letter.")
    assert not visible_texts(console, "#set-rows button, #lists button, #lists input")
    open_as("ann", "kind=dead&name=orders", "Access is denied: you may not read this set or queue.")
    open_as("admin", "kind=dead&name=stock", "1 dead letter.")
    assert visible_texts(console, "h1 a") == ["Cluster", "Oldest work"]
    console.select("tea")  # Keeps a periodic refresh from removing the buttons.
    log_in(console, "ann")
    console.act("Discard", "Access is denied: you may not change this set or queue.")
    assert not visible_texts(console, "#lists button")


def main(quorate: str, url: str, dashboard: str, folder: str = "") -> None:
    console = Console(url, quorate, folder)
    try:
        names_the_console_s_address(console, dashboard)
        shows_exact_counts_and_keys(console)
        leads_to_a_hung_entity(console)
        keeps_the_focus(console)
        fits_a_phone_and_returns_to_the_position(console)
        retries_dead_letters_with_long_keys(console)
        offers_only_permitted_actions(console)
    finally:
        console.page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
