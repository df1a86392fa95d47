"""Tests logins, and changes of users and grants while callers are connected."""

import signal
from contextlib import closing
from typing import Any

from fault_cluster import wait_until
from http_cluster import (CONSOLE, ENTITIES, QUEUES, HttpCluster, OpenRequests, connect, credentials, log_events,
                          main, receive, send)

GRANTS = ("--entities accounts", "--queue mails")
# One request for each port. All need write access, but may be repeated.
REQUESTS: list[tuple[int, str, Any]] = [
    (ENTITIES, "/accounts/ada/order", {"kind": "deposit", "amount": 1}),
    (QUEUES, "/v1/claim", {"queue": "mails"}),
    (CONSOLE, "/data/change", {"action": "cancel_job", "name": "mails", "key": "welcome"}),
]


def start(cluster: HttpCluster) -> None:
    cluster.enable_tls()
    cluster.launch([cluster.ledger], "--dashboard-data")
    cluster.add_user("ann", *GRANTS)
    cluster.enable_auth()


def statuses(cluster: HttpCluster, login: dict[str, str]) -> list[int]:
    return [cluster.call_as(login, *request).status for request in REQUESTS]


def a_command_without_credentials_is_refused(cluster: HttpCluster) -> None:
    cluster.launch([cluster.ledger])
    cluster.enable_auth()
    for line in ("""entity call accounts ada order '{"kind": "deposit", "amount": 1}'""", "entity ls accounts",
                 "queue add mails welcome text", "queue ls mails", "schedule add mails digest @yearly text"):
        assert (done := cluster.attempt(line)).returncode == 7, done
    assert cluster.call_as(credentials("root"), ENTITIES, "/accounts/ada/order", {}).json()["balance"] == "0"


def check_access_ends(cluster: HttpCluster, status: int, *commands: str) -> None:
    start(cluster)
    connections = {port: connect(port, cluster.tls_of(port)) for port, _, _ in REQUESTS}

    def established_statuses() -> set[int]:
        for port, path, body in REQUESTS:
            send(connections[port], path, body, credentials("ann"))
        return {receive(connection).status for connection in connections.values()}

    for _ in range(2):  # The second round uses the cached login and permit.
        assert established_statuses() == {200}
    for command in commands:
        cluster.run(command, "another password")
    wait_until(lambda: cluster.call_as(credentials("ann"), *REQUESTS[0]).status == status, "the permit is revoked")
    cluster.run("queue add mails welcome text")
    before = cluster.run("entity show accounts ada"), cluster.run("queue show mails welcome")
    assert (found := established_statuses()) == {status}, found
    assert (cluster.run("entity show accounts ada"), cluster.run("queue show mails welcome")) == before


def a_read_only_grant_ends_the_access_of_an_established_caller(cluster: HttpCluster) -> None:
    check_access_ends(cluster, 403, *(f"role grant ann {grant} --read-only" for grant in GRANTS))
    assert cluster.call_as(credentials("ann"), QUEUES, "/v1/job", {"queue": "mails", "name": "welcome"}).json()["job"]


def removing_a_user_ends_the_access_of_an_established_caller(cluster: HttpCluster) -> None:
    check_access_ends(cluster, 401, "user rm ann")


def a_new_password_ends_the_access_of_an_established_caller(cluster: HttpCluster) -> None:
    check_access_ends(cluster, 401, "user password ann --password-stdin")


def a_waiting_worker_gets_no_job_after_losing_its_grant(cluster: HttpCluster) -> None:
    start(cluster)
    leases = cluster.leases()
    with closing(connect(QUEUES, cluster.tls)) as worker:
        send(worker, "/v1/claim", {"queue": "mails", "wait_ms": 60_000, "ttl_ms": 3_600_000}, credentials("ann"))
        wait_until(lambda: cluster.leases() - leases, "the worker waits")
        cluster.run("role grant ann --queue mails --read-only")
        cluster.run("queue add mails welcome text")
        response = receive(worker)
    assert response.status == 403, response
    assert cluster.call_as(credentials("ann"), *REQUESTS[1]).status == 403
    wait_until(lambda: cluster.leases() <= leases, "the refused claims have no leases")
    job = cluster.call_as(credentials("root"), *REQUESTS[1]).json()["job"]
    assert (job["name"], job["attempt"]) == ("welcome", 1), job


def a_wrong_password_works_as_soon_as_it_becomes_right(cluster: HttpCluster) -> None:
    start(cluster)
    for _ in range(2):  # The second round uses the cached refusal.
        assert (found := statuses(cluster, credentials("ann", "next"))) == [401] * 3, found
    cluster.run("user password ann --password-stdin", "next")
    assert (found := statuses(cluster, credentials("ann", "next"))) == [200] * 3, found


def a_flood_of_wrong_passwords_delays_no_other_user(cluster: HttpCluster) -> None:
    """If logins were served in their order, the other user's would follow the whole flood, or time out."""
    cluster.launch([cluster.ledger], "--dashboard-data", "--access-log")
    cluster.add_user("ann", *GRANTS)
    cluster.run("user add bob --password-stdin", "costly")  # This hash has the default cost.
    cluster.enable_auth()
    flood_size = 60
    for port, path, body in REQUESTS:
        flood, other = OpenRequests(), OpenRequests()
        cluster.freeze(1)  # So the order doesn't depend on this client's speed.
        for attempt in range(flood_size):
            flood.add(port, path, body, credentials("bob", f"guess {attempt}"))
        other.add(port, path, body, credentials("ann"))
        cluster.process(1).send_signal(signal.SIGCONT)
        other.await_responses()[0].json()

        def logged_statuses() -> list[str]:
            return [fields["status"] for fields in log_events("n1.log", "request") if fields["path"] == path]

        wait_until(lambda: len(set(logged_statuses())) > 1 and "200" in logged_statuses(), "both users are logged")
        order = logged_statuses()
        assert order[:order.index("200")].count("401") < flood_size / 2, (path, order)
        flood.disconnect()


if __name__ == "__main__":
    main(globals())
