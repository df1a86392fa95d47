"""Checks that the dashboard lists the problems, and that n4 is its only worker: problems.py URL MESSAGE..."""

import sys

from look import browser, within


def main(url: str, *messages: str) -> None:
    page = browser()
    try:
        page.get(url)

        def texts(selector: str) -> list[str]:
            script = "return [...document.querySelectorAll(arguments[0])].map((x) => x.textContent)"
            return list(map(str, page.execute_script(script, selector)))

        within(60, "the problems are listed", lambda: texts("#problems li") == list(messages))
        within(60, "the verdict is bad", lambda: messages[0] in "".join(texts("#verdict[data-level=bad]")))
        within(60, "n4 is a worker", lambda: texts(".lane.workers .node b") == ["n4"])
        assert not texts(".lane.waiting .node"), "a worker is shown as a spare"
        assert not texts("#problems b"), "a name has become HTML"
        assert not texts("#problems a"), "a problem links to a console that isn't served"
        errors = [x["message"] for x in page.get_log("browser") if x["level"] == "SEVERE"]
        assert not errors, errors
    finally:
        page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
