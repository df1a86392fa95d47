"""Overload, slow disks and backlogs. Each event lasts until its measurement ends."""

import asyncio
import time
from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Awaitable, Callable

from deployment import Deployment, Host, wait_until
from open_loop import Response, follow, offer, percentile, post

HANDLER_THREADS = 512  # The default of `handler_threads_max`.


async def place_order(key: str, timeout_ms: int = 60_000) -> Response:
    """Needs a request, messages, a job and a stream. Fails unless the order is confirmed."""
    placed = await post(f"/orders/{key}/place", "Idempotency-Key: place", wanted={"tea": 1}, cents=1,
                        timeout_ms=timeout_ms)
    if not placed.has_succeeded:
        return placed
    for _ in range(3):  # A stopping process closes its streams, and a browser would reconnect.
        confirmed = await follow(f"/orders/{key}/progress", b'"confirmed"', timeout_ms / 1000)
        if confirmed.has_succeeded or time.monotonic() >= placed.sent + timeout_ms / 1000:
            break
    confirmed.sent = placed.sent
    return confirmed


@dataclass
class Run:
    deployment: Deployment
    origin: float = 0  # The start of the event.
    settled_after_s: float = 0  # The medians of the probes count from this time after the origin.
    other_failures: Counter[str] = field(default_factory=Counter)  # Of an overload, those that aren't refusals.
    violations: list[str] = field(default_factory=list)

    def require(self, holds: bool, violation: str) -> None:
        if not holds:
            self.violations.append(violation)

    async def pick(self, role: str) -> Host:
        return (await asyncio.to_thread(self.deployment.pick, [role]))[0]


# -- overload -----------------------------------------------------------------------------------------------------

async def overload(run: Run, factor: int, is_one_key: bool) -> str:
    handler_ms = 100 if is_one_key else 4000
    capacity = (1 if is_one_key else HANDLER_THREADS * len(run.deployment.hosts)) * 1000 / handler_ms
    responses = await offer(factor * capacity, 60,
                            lambda number: post(f"/busy/{'hot' if is_one_key else number}/work", ms=handler_ms))
    failed = [x for x in responses if not x.has_succeeded]
    if is_one_key:
        effects = (await post("/busy/hot/work")).json() - 1
        run.require(effects <= sum(not x.is_refused for x in responses), "a refused request has taken effect")
    run.other_failures = Counter(x.text.partition("\r\n\r\n")[2] or x.text for x in failed if not x.is_refused)
    served = sum(x.has_succeeded and 10 <= x.done - run.origin < 60 for x in responses)
    return (f"{served / 50 / capacity:.2f} of the capacity of {capacity:.0f}/s succeeds; "
            f"{100 * sum(x.is_refused for x in failed) / len(failed):.1f} % of the rest are refused, "
            f"half of them within {1000 * percentile(failed, 50):.0f} ms")


async def retry_storm(run: Run) -> str:
    async def call(_: int) -> Response:
        sent = time.monotonic()
        for _ in range(3):
            if (response := await post("/busy/hot/work", timeout=2, ms=100)).has_succeeded:
                break
        response.sent = sent
        return response

    stall, responses = await asyncio.gather(post("/busy/hot/work", ms=4000), offer(5, 45, call))
    affected = [x.done for x in responses if not x.has_succeeded or x.seconds > 0.3]
    return f"normal {max(affected, default=stall.done) - stall.done:.1f} s after the stall"


async def payment_burst(run: Run) -> str:
    """The workers' capacity is 30 jobs per second, of which the probes need 2."""
    await offer(60, 30, lambda number: place_order(f"burst{number}", 10_000))
    run.settled_after_s = time.monotonic() - run.origin
    responses = await offer(18, 30, lambda number: place_order(f"later{number}", 10_000))
    return f"afterwards, {sum(x.has_succeeded for x in responses)} of {len(responses)} orders are confirmed"


# -- disks --------------------------------------------------------------------------------------------------------

def delay_syncs(host: Host, delay_ms: str) -> None:
    """An empty delay makes the disk hang."""
    unfinished = Path(host.environment["SLOW_DISK"] + ".new")
    unfinished.write_text(delay_ms)
    unfinished.rename(host.environment["SLOW_DISK"])


async def hung_disk(run: Run, role: str) -> str:
    def voters() -> set[str]:
        return {x["name"] for x in run.deployment.ask("node", "ls").get("nodes", []) if x["role"] == "voter"}

    def await_replacement(victim: Host) -> None:
        run.deployment.ask("policy", "set", "replace_after=30s")
        run.deployment.extra.start()
        expected = {x.name for x in [*run.deployment.members, run.deployment.extra] if x is not victim}
        wait_until(lambda: voters() == expected, "the spare has replaced the member", 0.5)

    victim = await run.pick(role)
    delay_syncs(victim, "")
    run.settled_after_s = 5
    await asyncio.to_thread(await_replacement, victim)
    return f"replaced after {time.monotonic() - run.origin:.0f} s, with `replace_after=30s`"


async def hung_disk_in_deployment(run: Run) -> str:
    delay_syncs(await run.pick("follower"), "")
    for host in run.deployment.workers:
        await asyncio.to_thread(host.restart)
    await asyncio.sleep(5)
    return "all workers have restarted"


async def slow_disks(run: Run, role: str) -> str:
    for host in run.deployment.members if role == "all" else [await run.pick(role)]:
        delay_syncs(host, "700")
    run.settled_after_s = 30
    await asyncio.sleep(45)
    return ", ".join(f"{x.name} is {x.readiness()}" for x in run.deployment.members)


# -- backlogs -----------------------------------------------------------------------------------------------------

async def readers(run: Run) -> str:
    await offer(500, 2, lambda _: post("/rooms/lobby/say", who="ann", text="an ordinary line of about forty letters"))
    await post("/rooms/lobby/say", who="ann", text="the last line")
    responses = await asyncio.gather(*(follow("/rooms/lobby/follow", b"the last line") for _ in range(1000)))
    return describe_backlog(list(responses), "readers", min(x.sent for x in responses))


async def waiters(run: Run) -> str:
    """Bypasses the proxy, which would need two file descriptors for each waiter."""
    hosts, due = run.deployment.hosts, time.monotonic() + 20
    unix_ms = int(1000 * (time.time() + 20))
    return describe_backlog(await offer(1000, 14, lambda number: post(
        "/busy/gate/wait_until", "Prefer: wait=60", 60, hosts[number % 3].address, unix_ms=unix_ms)), "waiters", due)


async def reminders(run: Run) -> str:
    due, unix_ms = time.monotonic() + 30, int(1000 * (time.time() + 30))
    responses = await offer(15, 20, lambda number: post(f"/busy/due{number}/remind_all", unix_ms=unix_ms, count=100))
    run.require(all(x.has_succeeded for x in responses), "not all reminders were set")
    await asyncio.sleep(due - time.monotonic())
    await asyncio.to_thread(wait_until, lambda: sum(
        x.metric(r'quorate_durable_scheduled{shards="busy"}') for x in run.deployment.hosts) < 10,
        "the reminders have fired", 0.5)
    return f"30,000 reminders have fired within {time.monotonic() - due:.0f} s"


def describe_backlog(responses: list[Response], noun: str, start: float) -> str:
    return (f"{sum(x.has_succeeded for x in responses):,} of {len(responses):,} {noun} are served "
            f"within {max(x.done for x in responses) - start:.1f} s")


EVENTS: dict[str, Callable[..., Awaitable[Any]]] = {
    **{f"overload-{name}-{factor}": partial(overload, factor=factor, is_one_key=name == "key")
       for name in ("key", "set") for factor in (2, 5)},
    "retry-storm": retry_storm,
    "payment-burst": payment_burst,
    **{f"hung-disk-{role}": partial(hung_disk, role=role) for role in ("leader", "follower")},
    "hung-disk-workers": hung_disk_in_deployment,
    **{f"slow-disk-{role}": partial(slow_disks, role=role) for role in ("leader", "follower", "all")},
    "readers": readers,
    "waiters": waiters,
    "reminders": reminders,
}
