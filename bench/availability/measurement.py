"""Measures one event on a new deployment."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from typing import Any, Callable

from callers import Callers
from deployment import Deployment, wait_until
from events import Event, Faults
from figures import summarize
from streams import Streams


def observe(probe: Callable[[], str], interval: float, stop: threading.Event) -> list[tuple[float, str]]:
    """Returns the probe's first value and each change, with their times."""
    changes: list[tuple[float, str]] = []
    while not stop.is_set():
        value = probe()
        if not changes or changes[-1][1] != value:
            changes.append((time.monotonic(), value))
        stop.wait(interval)
    return changes


def measure(deployment: Deployment, event: Event, seconds: float, rate: float, stream_count: int) -> dict[str, Any]:
    faults, callers, stop = Faults(deployment, seconds), Callers(), threading.Event()
    if event.needs_relay:
        faults.insert_relay()
    deployment.start()
    callers.totals()  # Waits for haproxy, and activates the entities.
    streams = Streams(stream_count)
    wait_until(lambda: sum(x.metric("quorate_http_open_waits") for x in deployment.hosts) >= stream_count,
               "the streams are open", 0.5)
    with ThreadPoolExecutor(2 + len(deployment.hosts)) as pool:
        load = pool.submit(callers.run, rate, stop)
        probes = {x.name: pool.submit(observe, x.readiness, 0.5, stop) for x in deployment.hosts}
        probes["health"] = pool.submit(observe, deployment.health, 1, stop)
        try:
            time.sleep(1)
            victims = deployment.pick(event.roles)
            faults.log(" ".join([event.name, *(x.name for x in victims)]))
            faults.origin = time.monotonic()
            event.inject(faults, *victims)
            deployment.settle()
            time.sleep(2)
            wait_until(callers.are_served, "all entities are served again")
        finally:
            stop.set()
    load.result()
    wait_until(lambda: len(deployment.routes()) == len(callers.requests), "haproxy has logged every request")
    routes = deployment.routes()
    with open(deployment.logs / "requests.jsonl", "w") as log:
        for request in callers.requests:
            request.backend, request.termination = routes[request.number]
            times = {"sent": round(request.sent - faults.origin, 3), "done": round(request.done - faults.origin, 3)}
            print(json.dumps(asdict(request) | times), file=log)
    at_victim = {x.number: x for x in callers.requests if any(outage.covers(x) for outage in faults.outages)}
    others = summarize([x for x in callers.requests if x.number not in at_victim], faults.origin)
    violations = callers.audit() + streams.audit()
    if failed := sum(others[x] for x in event.forbidden):
        violations.append(f"{failed} requests failed that must not fail")
    seen = {name: [(round(at - faults.origin, 1), value) for at, value in x.result()] for name, x in probes.items()}
    return {"victims": [x.name for x in victims], "target_s": event.target_s, "others": others,
            "at_victim": summarize(list(at_victim.values()), faults.origin), "shard_moves": faults.shard_moves,
            "health": seen.pop("health"), "readiness": seen, "violations": violations}
