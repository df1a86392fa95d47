"""HTTP callers that start on schedule, whether or not earlier callers have finished."""

import asyncio
import itertools
import json
import math
import time
from dataclasses import dataclass
from typing import Any, Awaitable, Callable, Optional

from deployment import API_PORT

PROXY = "127.0.0.1"


@dataclass
class Response:
    sent: float
    done: float
    status: int = 0  # Zero if there is no response.
    text: str = ""  # The headers and the body.

    @property
    def seconds(self) -> float:
        return self.done - self.sent

    @property
    def has_succeeded(self) -> bool:
        return self.status in (200, 204)

    @property
    def is_refused(self) -> bool:
        return self.status == 503 and '"overloaded"' in self.text and "retry-after" in self.text.lower()

    def json(self) -> Any:
        return json.loads(self.text.partition("\r\n\r\n")[2])


async def exchange(request: str, last_text: Optional[bytes], timeout: float, host: str) -> Response:
    """Reads until the server closes the connection, or until `last_text` has arrived."""
    async def receive() -> bytes:
        reader, writer = await asyncio.open_connection(host, API_PORT, limit=1 << 24)
        try:
            writer.write(request.encode())
            return await (reader.readuntil(last_text) if last_text else reader.read())
        finally:
            writer.close()

    sent = time.monotonic()
    try:
        received = await asyncio.wait_for(receive(), timeout)
    except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError) as error:
        return Response(sent, time.monotonic(), 0, repr(error))
    return Response(sent, time.monotonic(), int(received[9:12] or 0), received[:4096].decode(errors="replace"))


async def post(path: str, header: str = "", timeout: float = 30, host: str = PROXY, **fields: Any) -> Response:
    body = json.dumps(fields)
    headers = [f"POST {path} HTTP/1.0", f"Host: {host}", "Content-Type: application/json",
               f"Content-Length: {len(body)}", *filter(None, [header])]
    return await exchange("\r\n".join([*headers, "", body]), None, timeout, host)


async def follow(path: str, last_text: bytes, timeout: float = 30) -> Response:
    return await exchange(f"GET {path} HTTP/1.0\r\nHost: {PROXY}\r\nAccept: text/event-stream\r\n\r\n",
                          last_text, timeout, PROXY)


async def offer(rate: float, seconds: float, call: Callable[[int], Awaitable[Response]],
                is_stopped: Callable[[], bool] = lambda: False) -> list[Response]:
    """Passes each call its number."""
    start, calls = time.monotonic(), []
    for number in itertools.takewhile(lambda x: x < rate * seconds and not is_stopped(), itertools.count()):
        await asyncio.sleep(start + number / rate - time.monotonic())
        calls.append(asyncio.ensure_future(call(number)))
    return list(await asyncio.gather(*calls))


def percentile(responses: list[Response], percent: int) -> float:
    """Returns a latency in seconds."""
    latencies = sorted(x.seconds for x in responses) or [math.nan]
    return latencies[min(len(latencies) * percent // 100, len(latencies) - 1)]
