"""An open-loop load: requests start at a fixed rate, and are never retried."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http.client import HTTPConnection, HTTPException

from deployment import API_PORT, wait_until
from figures import Request, wrong_sums

# A prime number, so that round robin sends each entity's requests to all backends.
ENTITIES = [f"item{i}" for i in range(29)]


class Callers:
    def __init__(self) -> None:
        self.requests: list[Request] = []

    def send(self, request: Request, amount: int = 1) -> None:
        # If a backend resets its connection, haproxy logs the request only if it was its caller's first.
        connection = HTTPConnection("127.0.0.1", API_PORT, timeout=30)
        headers = {"Content-Type": "application/json", "X-Request": str(request.number)}
        if request.is_keyed:
            headers["Idempotency-Key"] = f"request-{request.number}"
        try:
            connection.request("POST", f"/stock/{request.entity}/restock", json.dumps({"count": amount}), headers)
            response = connection.getresponse()
            body = response.read().decode()
            if response.status != 200:
                raise HTTPException(f"{response.status} {' '.join(body.split())}")
            request.count = json.loads(body)["available"]
        except (OSError, HTTPException) as error:
            request.error = str(error) or repr(error)
        connection.close()
        request.done = time.monotonic()

    def run(self, rate: float, stop: threading.Event) -> None:
        start, sends = time.monotonic(), []
        with ThreadPoolExecutor(1000) as pool:
            while not stop.wait(start + len(self.requests) / rate - time.monotonic()):
                index = len(self.requests) % len(ENTITIES)
                self.requests.append(Request(len(self.requests), ENTITIES[index], index % 2 == 0, time.monotonic()))
                sends.append(pool.submit(self.send, self.requests[-1]))
        for send in sends:
            send.result()

    def are_served(self) -> bool:
        """Whether two recent requests of each entity have succeeded."""
        return all(x.count is not None for x in self.requests[-3 * len(ENTITIES):-len(ENTITIES)])

    def repeat(self, original: Request, amount: int = 1) -> Request:
        request = replace(original)

        def succeeds() -> bool:
            self.send(request, amount)
            return request.count is not None

        wait_until(succeeds, f"{request.entity} responds")
        return request

    def totals(self) -> dict[str, int]:
        return {x: self.repeat(Request(-1, x, False, 0), amount=0).count or 0 for x in ENTITIES}

    def audit(self) -> list[str]:
        """Repeats the failed requests that have an idempotency key, which makes their entities' sums exact."""
        requests = [self.repeat(x) if x.error and x.is_keyed else x for x in self.requests]
        return list(wrong_sums(requests, self.totals()))
