"""Tests every route, and every command for jobs and entities, against every kind of grant."""

import itertools
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from string import Template
from typing import Any, Callable, NamedTuple

from http_cluster import CONSOLE, ENTITIES, QUEUES, HttpCluster, credentials, main

# The columns of the matrix. Routes get a password, and commands get a client certificate. A command has no password,
# so for `wrong` it gets the certificate of a name that isn't a user.
CALLERS = {
    "anonymous": [],
    "wrong": [],
    "no_role": [],
    "other": ["--entities accounts2", "--queue mails2"],
    "shards_ro": ["--shards accounts --read-only"],
    "shards": ["--shards accounts"],
    "entities_ro": ["--entities accounts --read-only"],
    "entities": ["--entities accounts"],
    "queue_ro": ["--queue mails --read-only"],
    "queue": ["--queue mails"],
    "all_ro": ["'' --prefix --read-only"],
    "all": ["'' --prefix"],
    "root": [],
}

# .  is refused, and changes nothing             r  shows the evidence, and changes nothing
# o  succeeds, but omits the evidence            W  shows the evidence, and changes the data
# -  can't connect, because the node's port requires a certificate; access_test.py has this case without TLS
#
# The fixture is a method of `Fixtures`. The evidence is a part of the response or of the output.
# `entity rewrite` needs write access, but finds no outdated state. The commands that need a database are omitted.
#
# anonymous
# | wrong
# | | no_role
# | | | other
# | | | |  shards_ro, shards
# | | | |  |    entities_ro, entities
# | | | |  |    |    queue_ro, queue
# | | | |  |    |    |    all_ro, all, root
# | | | |  |    |    |    |       fixture      evidence      request
ROUTES = """
  . . r r  r r  r r  r r  r r r | nothing    | /accounts/  | entities /openapi.json
  . . . .  . W  . W  . .  . W W | account    | balance     | entities /accounts/$key/order kind=deposit amount=1
  . . . .  . r  . r  . .  . r r | account    | 4711        | entities /accounts/$key/order kind=show
  . . r r  r r  r r  r r  r r r | nothing    | /v1/claim   | queues /openapi.json
  . . . .  . .  . .  . W  . W W | nothing    | true        | queues /v1/enqueue queue=mails name=$key
  . . . .  . .  . .  r r  r r r | job        | payload     | queues /v1/job queue=mails name=$key
  . . . .  . .  . .  . W  . W W | job        | true        | queues /v1/cancel queue=mails name=$key
  . . . .  . .  . .  . W  . W W | job        | payload     | queues /v1/claim queue=mails ttl_ms=3600000
  . . . .  . .  . .  . r  . r r | claim      | {}          | queues /v1/heartbeat claim=$claim
  . . . .  . .  . .  . W  . W W | claim      | {}          | queues /v1/complete claim=$claim result=sent
  . . . .  . .  . .  . W  . W W | claim      | {}          | queues /v1/fail claim=$claim error=bounced
  . . . .  . .  . .  . W  . W W | claim      | {}          | queues /v1/refuse claim=$claim reason=spam
  . . o o  o o  r r  o o  r r r | account    | "accounts"  | console /data/names
  . . o o  o o  o o  r r  r r r | job        | "mails"     | console /data/names
  . . . .  . .  r r  . .  r r r | account    | 4711        | console /data/list kind=states name=accounts key=$key
  . . . .  . .  r r  . .  r r r | reminder   | hotel       | console /data/list kind=reminders name=accounts
  . . . .  . .  r r  . .  r r r | message    | deposit     | console /data/list kind=messages name=accounts
  . . . .  . .  r r  . .  r r r | dead       | $key        | console /data/list kind=dead name=accounts
  . . . .  . .  r r  . .  r r r | paused     | "accounts"  | console /data/list kind=oldest name=accounts
  . . o o  o o  o o  r r  r r r | claim      | "mails"     | console /data/list kind=oldest
  . . . .  . .  r r  . .  r r r | account    | 4711        | console /data/list kind=history name=accounts key=$key
  . . . .  . .  . .  r r  r r r | job        | payload     | console /data/list kind=waiting name=mails
  . . . .  . .  . .  r r  r r r | failed_job | bounced     | console /data/list kind=failed name=mails
  . . . .  . .  . .  . W  . W W | failed_job | "count":1   | change retry_job name=mails key=$key
  . . . .  . .  . .  . W  . W W | job        | "count":1   | change cancel_job name=mails key=$key
  . . . .  . .  . W  . .  . W W | dead       | "count":1   | change retry_dead_letters name=accounts key=$key
  . . . .  . .  . W  . .  . W W | dead       | "count":1   | change discard_dead_letters name=accounts key=$key
  . . . .  . .  . W  . .  . W W | reminder   | "count":1   | change cancel_reminder name=accounts key=$key item=hotel
  . . . .  . .  . W  . .  . W W | message    | "count":1   | change discard_message name=accounts key=$key item=$id
"""
COMMANDS = """
  - . . .  . W  . W  . .  . W W | account    | balance     | entity call accounts $key order '$deposit'
  - . . .  . r  . r  . .  . r r | account    | 4711        | entity call accounts $key order
  - . . .  . .  . .  . .  r r r | account    | accounts    | entity ls
  - . . .  . .  r r  . .  r r r | account    | 4711        | entity ls accounts
  - . . .  . .  r r  . .  r r r | account    | 4711        | entity show accounts $key
  - . . .  . .  r r  . .  r r r | paused     | is paused   | entity oldest accounts
  - . . .  . .  . r  . .  . r r | account    | 4711        | entity history accounts $key
  - . . .  . .  r r  . .  r r r | account    | 4711        | entity export accounts $key
  - . . .  . .  . W  . .  . W W | file       | 1 created   | entity import accounts $key.jsonl
  - . . .  . .  . r  . .  . r r | account    | account     | entity rewrite accounts
  - . . .  . .  . W  . .  . W W | resumed    |             | entity pause accounts
  - . . .  . .  . W  . .  . W W | paused     |             | entity resume accounts
  - . . .  . .  . W  . .  . W W | account    |             | entity rm accounts $key
  - . . .  . .  . W  . .  . W W | reminder   |             | entity rm accounts $key --reminder hotel
  - . . .  . .  . W  . .  . W W | message    |             | entity rm accounts --messages
  - . . .  . .  . W  . .  . W W | dead       |             | entity retry accounts $key
  - . . .  . .  . W  . .  . W W | dead       |             | entity discard accounts --all
  - . . .  . .  . .  . W  . W W | job        | $key        | queue work mails --once true
  - . . .  . .  . .  . W  . W W | nothing    |             | queue add mails $key payload
  - . o o  o o  o o  r r  r r r | job        | mails       | queue ls
  - . . .  . .  . .  r r  r r r | job        | payload     | queue ls mails
  - . . .  . .  . .  r r  r r r | job        | payload     | queue show mails $key
  - . . .  . .  . .  . W  . W W | job        |             | queue cancel mails $key
  - . . .  . .  . .  . W  . W W | failed_job |             | queue retry mails $key
  - . . .  . .  . .  . W  . W W | failed_job |             | queue clear mails failed
  - . . .  . .  . .  . W  . W W | open_queue |             | queue pause mails
  - . . .  . .  . .  . W  . W W | held_queue |             | queue resume mails
  - . . .  . .  . .  . W  . W W | nothing    |             | queue settings mails --concurrency-limit $number
  - . . .  . .  . .  r r  r r r | nothing    | 10m         | queue settings mails
  - . . .  . .  . .  . W  . W W | nothing    |             | schedule add mails $key @yearly payload
  - . . .  . .  . .  r r  r r r | schedule   | $key        | schedule ls mails
  - . . .  . .  . .  . W  . W W | schedule   |             | schedule rm mails $key
"""

PORTS = {"entities": ENTITIES, "queues": QUEUES, "console": CONSOLE}
DATA_PREFIXES = tuple(f"_quorate/1/{folder}/" for folder in ("entities", "commits", "jobs", "claims"))


class Outcome(NamedTuple):
    code: int  # The status or the exit code.
    text: str


class Fixtures:
    """Creates what a request acts on, so that a missing access check would have an effect."""

    def __init__(self, cluster: HttpCluster) -> None:
        self.cluster = cluster
        self.numbers = itertools.count(1)
        self.values: dict[str, Any] = {"deposit": '{"kind": "deposit", "amount": 1}'}

    def create(self, name: str) -> None:
        self.number = next(self.numbers)
        self.key = f"key{self.number}"
        self.values.update(key=self.key, number=self.number)
        getattr(self, name)()

    def fill(self, text: str) -> str:
        return Template(text).substitute(self.values)

    def post(self, port: int, path: str, **fields: Any) -> Any:
        return self.cluster.call_as(credentials("root"), port, path, fields).json()

    def ensure(self, line: str) -> None:
        assert self.cluster.attempt(line).returncode in (0, 1), line

    def nothing(self) -> None:
        pass

    def account(self) -> None:
        self.post(ENTITIES, f"/accounts/{self.key}/order", kind="deposit", amount=4711)

    def file(self) -> None:
        Path(f"{self.key}.jsonl").write_text(json.dumps({"key": self.key, "state": {"balance": 1}}))

    def reminder(self) -> None:
        self.account()
        self.post(ENTITIES, f"/accounts/{self.key}/order", kind="reserve", name="hotel", expires_in=86_400_000)

    def paused(self) -> None:
        self.ensure("entity pause accounts")

    def resumed(self) -> None:
        self.ensure("entity resume accounts")

    def message(self) -> None:
        self.paused()
        self.post(ENTITIES, "/accounts/sender/order", kind="transfer", name=self.key)
        self.values["id"] = self.post(CONSOLE, "/data/list", kind="messages", name="accounts",
                                      key=self.key)["rows"][0]["id"]

    def dead(self) -> None:
        self.paused()
        self.cluster.run(f"kv put _quorate/1/entities/accounts/dead/{self.key}/m1 unreadable")

    def job(self) -> None:
        """The newest job has the highest priority."""
        self.post(QUEUES, "/v1/enqueue", queue="mails", name=self.key, value="payload", priority=self.number)

    def claim(self) -> None:
        self.job()
        job = self.post(QUEUES, "/v1/claim", queue="mails", ttl_ms=3_600_000, wait_ms=60_000)["job"]
        assert job["name"] == self.key, job
        self.values["claim"] = job["claim"]

    def failed_job(self) -> None:
        self.claim()
        self.post(QUEUES, "/v1/fail", claim=self.values["claim"], error="bounced", permanent=True)

    def held_queue(self) -> None:
        self.ensure("queue pause mails")

    def open_queue(self) -> None:
        self.ensure("queue resume mails")

    def schedule(self) -> None:
        self.cluster.run(f"schedule add mails {self.key} @yearly payload")


def start(cluster: HttpCluster) -> Fixtures:
    cluster.enable_tls(*CALLERS)
    cluster.launch([cluster.ledger], "--dashboard-data", "--call-history=1MiB", "--call-payloads")
    for name, grants in CALLERS.items():
        if name not in ("anonymous", "wrong", "root"):
            cluster.add_user(name, *grants)
    cluster.enable_auth()
    return Fixtures(cluster)


def read_data(cluster: HttpCluster) -> set[str]:
    """Returns the keys of all entities and jobs, with their values and revisions."""
    entries = json.loads(cluster.run("kv get _quorate/1/ --prefix --json"))["entries"]
    return {json.dumps(entry) for entry in entries if entry["key"].startswith(DATA_PREFIXES)}


def check_matrix(fixtures: Fixtures, matrix: str, perform: Callable[[str, str], Outcome], success: int,
                 refusal_of: Callable[[str], int]) -> None:
    """Reports all wrong cells together."""
    problems = []

    def check_cell(caller: str, mark: str, evidence: str, request: str) -> None:
        code, text = perform(caller, fixtures.fill(request))
        expected = refusal_of(caller) if mark == "." else success
        if code != expected or (evidence and (fixtures.fill(evidence) in text) != (mark in "rW")):
            problems.append(f"{request}: {caller} expects '{mark}' with {expected}, and gets {code}: {text[:300]}")

    for row in matrix.strip().splitlines():
        marks, fixture, evidence, request = (column.strip() for column in row.split("|"))
        cells = list(zip(CALLERS, marks.split(), strict=True))
        fixtures.create(fixture)
        before = read_data(fixtures.cluster)
        with ThreadPoolExecutor(2) as pool:
            for check in [pool.submit(check_cell, *cell, evidence, request) for cell in cells if cell[1] in ".ro"]:
                check.result()
        if changed := before ^ read_data(fixtures.cluster):
            problems.append(f"{request}: a refused or reading caller has changed {sorted(changed)}")
        for index, caller in enumerate(caller for caller, mark in cells if mark == "W"):
            if index > 0:
                fixtures.create(fixture)
            check_cell(caller, "W", evidence, request)
            # This also shows that `read_data` would have noticed a change by the other callers.
            if index == 0 and read_data(fixtures.cluster) == before:
                problems.append(f"{request}: {caller} has changed nothing")
    assert not problems, "\n" + "\n".join(problems)


def each_grant_permits_only_its_routes(cluster: HttpCluster) -> None:
    def perform(caller: str, request: str) -> Outcome:
        api, path, *words = request.replace("change ", "console /data/change action=").split()
        fields = {name: int(value) if value.isdigit() else value for name, value in (x.split("=", 1) for x in words)}
        headers = {"anonymous": {}, "wrong": credentials("root", "wrong")}.get(caller, credentials(caller))
        response = cluster.call_as(headers, PORTS[api], path, None if path == "/openapi.json" else fields)
        return Outcome(response.status, response.text)

    check_matrix(start(cluster), ROUTES, perform, 200, lambda caller: 401 if caller in ("anonymous", "wrong") else 403)


def each_grant_permits_only_its_commands(cluster: HttpCluster) -> None:
    def perform(caller: str, request: str) -> Outcome:
        done = cluster.attempt(request, caller)
        return Outcome(done.returncode, done.stdout)

    check_matrix(start(cluster), COMMANDS, perform, 0, lambda caller: 7)


if __name__ == "__main__":
    main(globals())
