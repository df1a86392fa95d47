"""Tests the live page through an unreliable proxy: come_back.py URL MOOD OTHERS.

MOOD is the control file of moody_proxy.py. OTHERS is the number of other nodes that serve the page.
"""

import pathlib
import sys

from look import browser, within


def main(url: str, mood: pathlib.Path, others: int) -> None:
    page = browser()
    try:
        page.get(url)

        def verdict() -> str:
            return str(page.execute_script("return document.querySelector('#verdict')?.textContent ?? ''"))

        def links() -> int:
            return int(page.execute_script("return document.querySelectorAll('#others:not([hidden]) a').length"))

        def is_good() -> bool:
            return verdict().startswith("All 3 members respond")

        within(60, "three members answer", is_good)
        for each in ("502", "404", "200", "hang-up"):
            mood.write_text(each)
            within(60, f"the page says that nothing comes, with {each}", lambda: "is stale" in verdict())
            within(60, "it names those who show it, too", lambda: links() == others)
            mood.write_text("pass")
            within(60, f"the page goes on after {each}", is_good)
        mood.write_text("hold-back")
        # Overwrite the displayed status, so that only a fresh update passes the check.
        page.execute_script("document.querySelector('#verdict').textContent = 'old'")
        within(60, "the page goes on without a stream", is_good)
    finally:
        page.quit()


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), int(sys.argv[3]))
