"""Computes the figures of a run from its requests. Times are seconds on the monotonic clock."""

import math
from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import Any, Iterator, Optional

NOTICEABLE_SECONDS = 0.5


@dataclass
class Request:
    number: int
    entity: str
    is_keyed: bool  # Whether it has an idempotency key.
    sent: float
    done: float = math.inf
    count: Optional[int] = None  # The entity's count in a successful response.
    error: str = ""
    backend: str = ""
    termination: str = "--"  # From haproxy's log. A second letter C means that no backend accepted the connection.


@dataclass
class Outage:
    host: str
    start: float
    end: float = math.inf

    def covers(self, request: Request) -> bool:
        """Whether haproxy sent the request to the failed process, and not to its successor."""
        return (request.backend == self.host and request.termination[1] != "C"
                and request.done >= self.start and request.sent < self.end)


def pauses(requests: list[Request]) -> Iterator[tuple[float, float]]:
    """Yields the start and end of each wait of an entity's callers: a request and the failures directly before it."""
    failing: dict[str, tuple[float, float]] = {}
    for request in requests:
        start, end = failing.pop(request.entity, (request.sent, request.sent))
        if request.error:
            failing[request.entity] = start, max(end, request.done)
        else:
            idle = max(0, request.sent - end)
            yield start, max(end, request.done - idle)
    yield from failing.values()


def noticeable_pauses(requests: list[Request]) -> list[list[float]]:
    """Overlapping pauses count as one."""
    merged: list[list[float]] = []
    for start, end in sorted(x for x in pauses(requests) if x[1] - x[0] > NOTICEABLE_SECONDS):
        if merged and start <= merged[-1][1]:
            merged[-1][1] = max(merged[-1][1], end)
        else:
            merged.append([start, end])
    return merged


def summarize(requests: list[Request], origin: float) -> dict[str, Any]:
    """Pauses count from `origin`, and times are relative to it."""
    latencies = sorted(1000 * (x.done - x.sent) for x in requests if not x.error) or [0]
    return {
        "requests": len(requests),
        "failed_keyed": sum(x.is_keyed for x in requests if x.error),
        "failed_unkeyed": sum(not x.is_keyed for x in requests if x.error),
        "errors": dict(Counter(f"{x.backend} {x.termination} {x.error}" for x in requests if x.error).most_common(10)),
        "longest_pause_s": round(max([0.0] + [end - max(start, origin) for start, end in pauses(requests)]), 2),
        "pauses_s": [[round(time - origin, 2) for time in x] for x in noticeable_pauses(requests) if x[1] > origin],
        "median_ms": round(latencies[len(latencies) // 2], 1),
        "p99_ms": round(latencies[len(latencies) * 99 // 100], 1),
    }


def wrong_sums(requests: list[Request], totals: dict[str, int]) -> Iterator[str]:
    """Each request adds 1: exactly once if it was acknowledged, and otherwise at most once."""
    counts = defaultdict(list)
    for request in requests:
        counts[request.entity].append(request.count)
    for entity, total in totals.items():
        known = [x for x in counts[entity] if x is not None]
        if len(set(known)) < len(known):
            yield f"{entity} returned the same count to two requests"
        elif not max([len(known), *known]) <= total <= len(counts[entity]):
            yield f"{entity} counts {total} after {len(counts[entity])} requests, of which {len(known)} succeeded"
