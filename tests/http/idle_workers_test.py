"""Tests many HTTP workers that wait for jobs at one process."""

import signal
from typing import Any

from fault_cluster import wait_until
from http_cluster import QUEUES, HttpCluster, OpenRequests, call, main

# No lease expires during a test, so a lease that is left behind stays visible.
CLAIM = {"queue": "mails", "wait_ms": 60_000, "ttl_ms": 3_600_000}
EXTRA_THREADS_MAX = 8


class Workers:
    """Each worker polls until it has one job."""

    def __init__(self, cluster: HttpCluster) -> None:
        self.cluster = cluster
        self.polls = OpenRequests()
        self.jobs: list[Any] = []
        self.other_leases = cluster.leases()

    def lease_count(self) -> int:
        return len(self.cluster.leases() - self.other_leases)

    def collect_jobs(self) -> int:
        for response in self.polls.take_responses():
            if job := response.json()["job"]:
                self.jobs.append(job)
            else:
                self.polls.add(QUEUES, "/v1/claim", CLAIM)
        return len(self.jobs)

    def start(self, count: int) -> None:
        for _ in range(count):
            self.polls.add(QUEUES, "/v1/claim", CLAIM)
        wait_until(lambda: self.collect_jobs() + len(self.polls) <= self.lease_count(), "all workers wait")

    def check_each_job_is_claimed_once(self, count: int) -> None:
        names = [f"job{number}" for number in range(count)]
        for first in range(0, count, 10):
            call(QUEUES, "/v1/enqueue", {"queue": "mails", "jobs": [{"name": x} for x in names[first:][:10]]}).json()
        wait_until(lambda: self.collect_jobs() >= count, "all jobs are claimed")
        assert sorted((job["name"], job["attempt"]) for job in self.jobs) == sorted((name, 1) for name in names)
        assert len(self.cluster.keys("_quorate/1/claims/mails/")) == count


def start(cluster: HttpCluster) -> Workers:
    cluster.launch([cluster.ledger])
    return Workers(cluster)


def idle_workers_are_served_until_the_shutdown(cluster: HttpCluster, count: int = 100) -> None:
    workers = start(cluster)
    threads_max = cluster.thread_count() + EXTRA_THREADS_MAX
    workers.start(count)
    assert cluster.thread_count() <= threads_max, (cluster.thread_count(), threads_max)
    workers.check_each_job_is_claimed_once(count // 10)
    assert cluster.thread_count() <= threads_max, (cluster.thread_count(), threads_max)
    cluster.stop(1, signal.SIGTERM)  # The drain would close these polls before they time out.
    assert [response.json() for response in workers.polls.await_responses()] == [{"job": None}] * (count - count // 10)


def two_thousand_idle_workers_are_served_without_threads(cluster: HttpCluster) -> None:
    idle_workers_are_served_until_the_shutdown(cluster, 2_000)


def workers_that_disconnect_leave_no_claim_and_no_lease(cluster: HttpCluster) -> None:
    workers = start(cluster)
    workers.start(300)
    for _ in range(100):  # These disconnect while their polls start.
        workers.polls.add(QUEUES, "/v1/claim", CLAIM)
    workers.polls.disconnect()
    wait_until(lambda: workers.lease_count() == 0, "the leases are revoked")
    assert not cluster.keys("_quorate/1/claims/mails/")
    workers.start(20)
    workers.check_each_job_is_claimed_once(20)
    wait_until(lambda: workers.lease_count() == 20, "only the claims have leases")


def polls_that_time_out_leave_no_lease(cluster: HttpCluster) -> None:
    workers = start(cluster)
    for wait_ms in range(300):
        workers.polls.add(QUEUES, "/v1/claim", {**CLAIM, "wait_ms": wait_ms})
    assert [response.json() for response in workers.polls.await_responses()] == [{"job": None}] * 300
    wait_until(lambda: workers.lease_count() == 0, "the leases are revoked")


if __name__ == "__main__":
    main(globals())
