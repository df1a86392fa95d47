"""Finds and fixes jobs and entities on the page /data: data.py URL [FOLDER for screenshots]."""

import sys

from look import browser, take_pictures, within
from selenium.webdriver.common.by import By
from selenium.webdriver.support.select import Select

MARKUP = "<img src=x onerror=alert(1)>"


def main(url: str, folder: str = "") -> None:
    page = browser()
    try:
        def texts(selector: str) -> list[str]:
            script = "return [...document.querySelectorAll(arguments[0])].map((x) => x.textContent)"
            return list(map(str, page.execute_script(script, selector)))

        def await_status(start: str) -> None:
            within(60, f"the status starts with '{start}'", lambda: texts("#status")[0].startswith(start))

        def search(kind: str, name: str, key: str, status: str) -> None:
            Select(page.find_element(By.ID, "kind")).select_by_value(kind)
            for field, value in (("name", name), ("key", key)):
                page.find_element(By.ID, field).clear()
                page.find_element(By.ID, field).send_keys(value)
            page.find_element(By.CSS_SELECTOR, "#search button").click()
            await_status(status)
            assert not texts("main img"), "a name or a value has become HTML"

        def act(label: str, status: str) -> None:
            page.find_element(By.XPATH, f"//ol//button[.='{label}']").click()
            page.switch_to.alert.accept()
            await_status(status)

        page.get(url)
        page.find_element(By.LINK_TEXT, "Jobs and entities").click()
        within(60, "the sets are listed", lambda: texts("#set-rows th") == ["orders", "stock"])
        page.find_elements(By.CSS_SELECTOR, "#set-rows button")[4].click()
        await_status("50 items, and more")
        first_page = texts("#rows b")
        page.find_element(By.ID, "next").click()
        await_status("11 items.")
        assert len(set(first_page + texts("#rows b"))) == 61
        page.find_element(By.ID, "previous").click()
        await_status("50 items")

        search("states", "orders", MARKUP, "1 item.")
        assert texts("#rows b") == [MARKUP] and '"status":"declined"' in texts("#rows pre")[0], texts("#rows li")
        search("failed", "payments", "", "1 item.")
        assert MARKUP in texts("#rows .error")[0], texts("#rows li")
        if folder:
            take_pictures(page, folder)
        act("Retry", "Retry: 1 item changed.")
        assert not texts("#rows li")
        search("waiting", "payments", "", "1 item.")
        act("Cancel", "Cancel: 1 item changed.")
        search("reminders", "orders", "", "1 item.")
        assert "erases the entity" in texts("#rows small")[0], texts("#rows li")
        act("Cancel", "Cancel: 1 item changed.")
        search("dead", "stock", "", "2 items.")
        act("Discard", "Discard: 1 item changed.")
        act("Retry", "Retry: 1 item changed.")
        search("messages", "stock", "", "1 item.")
        act("Discard", "Discard: 1 item changed.")
        errors = [x["message"] for x in page.get_log("browser") if x["level"] == "SEVERE"]
        assert not errors, errors
    finally:
        page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
