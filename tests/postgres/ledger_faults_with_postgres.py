"""Kills examples/ledger and PostgreSQL under load, with eviction after a second, and then audits both."""

import random
import signal
import time

import ledger_faults
from fault_cluster import Cluster, main, require, wait_until
from operations import SUM
from server import postgres_server

with postgres_server() as server:
    def kill_postgres() -> None:
        server.kill()
        time.sleep(random.uniform(0, 3))
        server.start()

    def pause_postgres() -> None:
        server.signal(signal.SIGSTOP)
        time.sleep(random.uniform(0.5, 6))
        server.signal(signal.SIGCONT)

    def run(cluster: Cluster, seconds: float, pause: float) -> None:
        total = ledger_faults.run(cluster, seconds, pause, [kill_postgres, cluster.kill, pause_postgres])
        wait_until(lambda: cluster.command("entity", "ls")["sets"][0]["entities"] == 0, "all states are evicted")
        require(server.sql(SUM) == str(total), f"the sum in PostgreSQL is {server.sql(SUM)}, not {total}")
        reloads = int(server.sql("SELECT count(*) FROM quorate_superseded"))
        require(reloads > 0, "no evicted entity was changed")
        print(f"the sum in PostgreSQL is {total}, after {reloads} changes of evicted entities")

    ledger_faults.ACCOUNTS = [f"a{number}" for number in range(400)]  # Most accounts are idle for a second.
    main(__doc__, run, 0.02, ["--postgres", server.url(), "--evict-after", "1s"])
