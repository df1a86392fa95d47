"""What the scripts of tests and benchmarks share to observe processes."""

import re
import time
from typing import Any, Callable

TIMEOUT_SECONDS = 90


def wait_until(holds: Callable[[], Any], goal: str, interval: float = 0.05, timeout: float = TIMEOUT_SECONDS) -> Any:
    """Returns the first true result."""
    deadline = time.monotonic() + timeout
    while not (value := holds()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting until {goal}")
        time.sleep(interval)
    return value


def metric_in(text: str, name: str) -> float:
    """Returns the sum over all labels in a response of /metrics."""
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE)))
