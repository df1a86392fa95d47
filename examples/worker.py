"""A worker for the queue `mails`, over HTTP: worker.py http://127.0.0.1:7402"""
import json
import sys
from typing import Any
from urllib.request import Request, urlopen


def post(path: str, **fields: Any) -> Any:
    headers = {"Content-Type": "application/json"}
    with urlopen(Request(f"{sys.argv[1]}/v1/{path}", json.dumps(fields).encode(), headers)) as response:
        return json.load(response)


while True:
    job = post("claim", queue="mails", wait_ms=20_000)["job"]
    if job and "@" in job["value"]:
        post("complete", claim=job["claim"], result=f"sent to {job['value']}")
    elif job:
        post("fail", claim=job["claim"], error="not an address", permanent=True)
