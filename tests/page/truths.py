"""Checks that the pages mislead no operator during an incident: truths.py QUORATE URL PID-OF-N2 PID-OF-N3 PID-OF-N4.

n1 serves the pages. n1 to n3 are members, and n4 is a warm spare with the name `spare`.
"""

import base64
import os
import signal
import subprocess
import sys

from data import Console
from look import within
from selenium.webdriver.common.by import By


def await_part(console: Console, selector: str, part: str) -> None:
    try:
        within(120, f"{selector} has '{part}'", lambda: part in "|".join(console.texts(selector)))
    except SystemExit:
        print(console.texts(selector), file=sys.stderr)
        raise


def open_console(console: Console, view: str = "") -> None:
    console.page.get("about:blank")
    console.page.get(f"{console.url}data#{view}")


def list_statuses(console: Console) -> list[int]:
    """Returns the statuses of the page's lists, in the order of their arrival."""
    script = """return performance.getEntriesByName(new URL('data/list', location))
                  .sort((a, b) => a.responseEnd - b.responseEnd).map((x) => x.responseStatus)"""
    return list(console.page.execute_script(script))


def explains_a_spare_and_a_replaced_member(console: Console, member: int) -> None:
    console.page.get(console.url)
    await_part(console, "#verdict", "All 3 members respond")
    os.kill(member, signal.SIGKILL)
    await_part(console, "#problems li", "n3 doesn't answer")
    assert "certificates" not in "|".join(console.texts("#problems li"))
    console.click("//button[b='spare']")
    await_part(console, "#why h3", "replace: to member/voter")
    await_part(console, "#why li", "n3: silent for")
    await_part(console, "#why p", "dead (n3): silent for")
    assert "dead (n3): silent for" in console.run("node", "explain", "spare")
    await_part(console, "#plan", "replace of n3 and spare")
    console.run("node", "replace", "n3", "spare", "--old-becomes", "auto_join")
    await_part(console, ".lane.waiting .node", "n3unresponsive")
    assert console.texts(".lane.waiting h3 span") == ["0"]
    console.run("node", "remove", "n3")
    within(120, "n3 is removed", lambda: not console.texts(".lane.waiting .node"))
    await_part(console, "#history li", "remove by operator")
    assert "id:" not in "|".join(console.texts("#history li span")), console.texts("#history li")


def names_unknown_sets_and_queues(console: Console) -> None:
    open_console(console, "kind=failed&name=paymnets")
    await_part(console, ".summary", "No queue of this name")
    open_console(console, "kind=entity&name=ordres&key=17")
    await_part(console, ".summary", "No set has this name.")
    await_part(console, ".report .note", "No set has this name.")
    assert set(list_statuses(console)) == {404}, "a typo counts as an outage"


def lists_an_entity_without_a_host(console: Console) -> None:
    console.run("kv", "put", "_quorate/1/entities/ghosts/dead/17/m1", "letter")
    open_console(console, "kind=entity&name=ghosts&key=17")
    console.await_text(".summary", "0 states.|0 reminders.|0 messages.|1 dead letter.|0 questions.|0 rows.")
    console.page.get(f"{console.url}data#kind=dead&name=ghosts")
    console.await_text(".summary", "1 dead letter.")
    assert list_statuses(console)[:7] == [200] * 7, "a list has waited until the history failed"
    console.run("kv", "del", "_quorate/1/entities/ghosts/dead/17/m1")


def names_a_paused_queue(console: Console) -> None:
    console.run("entity", "call", "stock", "tea", "restock", '{"count": 3}')
    console.run("entity", "call", "orders", "17", "place", '{"wanted": {"tea": 1}, "cents": 1, "timeout_ms": 3600000}')
    console.run("queue", "pause", "payments")
    console.page.get(console.url)
    await_part(console, "#problems li", "The queue 'payments' is paused")
    open_console(console)
    await_part(console, ".report .note", "The queue payments is paused")
    open_console(console, "kind=entity&name=orders&key=17")
    await_part(console, ".related", "Its queue is paused.")
    age = console.texts("[data-kind=questions] li > header small")
    within(120, "the question's age grows", lambda: console.texts("[data-kind=questions] li > header small") != age)


def log_in(console: Console, user: str) -> None:
    credentials = base64.b64encode(f"{user}:secret".encode()).decode()
    console.page.execute_cdp_cmd("Network.enable", {})
    console.page.execute_cdp_cmd("Network.setExtraHTTPHeaders", {"headers": {"Authorization": f"Basic {credentials}"}})


def reports_missing_access(console: Console) -> None:
    console.run("queue", "resume", "payments")
    worker = ["queue", "work", "payments", "--once", "--max-attempts", "1", "--", "sh", "-c", "! grep -q cents"]
    assert subprocess.run([console.quorate, *worker], check=False).returncode == 1, "no job has failed"
    for command in ("user add root", "user grant root root", "role add payer", "role grant payer --queue payments"):
        console.run(*command.split())
    for user in ("admin", "payer", "guest"):
        console.run("user", "add", user, "--password-stdin", text="secret\n")
    console.run("user", "grant", "admin", "root")
    console.run("user", "grant", "payer", "payer")
    console.run("auth", "enable")
    log_in(console, "admin")
    open_console(console, "kind=failed&name=payments")
    await_part(console, ".related", "Asked by orders 17")
    console.page.get(console.url)
    await_part(console, "#problems li", "failed job")
    log_in(console, "payer")
    console.page.execute_script("window.stop()")  # Ends the stream, as a revocation does.
    await_part(console, "#verdict", "Access is denied")
    open_console(console, "kind=failed&name=payments")
    await_part(console, ".summary", "1 failed job.")
    assert not console.texts(".related"), "the asker's key is shown without access to its set"
    log_in(console, "guest")
    open_console(console)
    await_part(console, ".report .note", "You have no access to some sets and queues")
    await_part(console, "#deliveries h3", "in the sets that you may read")
    await_part(console, "#running_jobs h3", "in the queues that you may read")


def reports_a_lost_quorum(console: Console, members: list[int]) -> None:
    console.page.get(console.url)
    for member in members:
        os.kill(member, signal.SIGSTOP)
    await_part(console, "#verdict[data-level=bad]", "members")
    open_console(console, "kind=entity&name=orders&key=17")

    def is_reported_everywhere() -> bool:
        console.page.find_element(By.ID, "refresh").click()
        return all("There is no leader" in text for text in console.texts(".summary, .report .note"))

    within(120, "each section reports the lost quorum", is_reported_everywhere)
    for member in members:
        os.kill(member, signal.SIGCONT)


def main(quorate: str, url: str, *pids: str) -> None:
    console = Console(url, quorate, "")
    second, third, spare = map(int, pids)
    try:
        explains_a_spare_and_a_replaced_member(console, third)
        names_unknown_sets_and_queues(console)
        lists_an_entity_without_a_host(console)
        names_a_paused_queue(console)
        reports_a_lost_quorum(console, [second, spare])
        reports_missing_access(console)
    finally:
        console.page.quit()


if __name__ == "__main__":
    main(*sys.argv[1:])
