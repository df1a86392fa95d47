"""Operates three processes of examples/ledger with PostgreSQL: operations.py QUORATE LEDGER CASE."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable, Optional

from fault_cluster import API_PORT, MONITOR_PORT, NODE_PORT, NODES, Cluster, fetch, request, require, wait_until
from server import PASSWORD, PORT, USER, Postgres, postgres_server

ACCOUNTS = [f"a{number}" for number in range(40)]
SUM = "SELECT coalesce(sum((state->>'balance')::bigint), 0) FROM quorate_entities WHERE entity_set = 'accounts'"


class Case:
    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        self.cluster, self.server = cluster, server
        self.requests = 0

    def use(self, url: Optional[str], evict_after: str = "200ms") -> None:
        self.cluster.arguments = ["--postgres", url, "--evict-after", evict_after] if url else []

    def deposit(self, amount: int) -> None:
        for account in ACCOUNTS:
            self.requests += 1
            request("accounts", account, "order", {"kind": "deposit", "amount": amount}, str(self.requests))

    def require_balances(self, balance: int) -> None:
        found = {int(request("accounts", account, "order", {})["balance"]) for account in ACCOUNTS}
        require(found == {balance}, f"the balances are {found}, not {balance}")

    def await_eviction(self) -> None:
        wait_until(lambda: self.cluster.command("entity", "ls")["sets"][0]["entities"] == 0, "all states are evicted")

    def restart(self, while_stopped: Callable[[], object] = lambda: None) -> None:
        """Also empties the hosts' caches."""
        for node in NODES:
            self.cluster.stop(node, signal.SIGKILL)
        while_stopped()
        self.cluster.start(*NODES)

    def start_with_evicted_accounts(self, url: str) -> None:
        """Each account has the balance 1."""
        self.use(url)
        self.cluster.start(*NODES)
        self.deposit(1)
        self.await_eviction()

    def replace_directories(self, source: Optional[Path]) -> None:
        for node in NODES:
            shutil.rmtree(self.cluster.directory / f"n{node}")
            if source:
                shutil.copytree(source / f"n{node}", self.cluster.directory / f"n{node}")

    def require_refusals(self) -> None:
        for account in ACCOUNTS[:10]:
            def is_refused(path: str = f"/accounts/{account}/order") -> bool:
                status, body = fetch(API_PORT + 1, path, "{}")
                require(status != 200, f"{path} is answered: {body}")
                return "database_unavailable" in body and status == 503 and json.loads(body)["error"]["retry"] == "safe"
            wait_until(is_refused, f"{account} is refused")

    def quorate(self, *arguments: str) -> tuple[int, str]:
        done = subprocess.run([self.cluster.quorate, *arguments, "--address", f"127.0.0.1:{NODE_PORT + 1}"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return done.returncode, done.stdout

    def eventually_says(self, expected: str, *arguments: str) -> None:
        wait_until(lambda: expected in self.quorate(*arguments)[1], f"{arguments[:3]} says '{expected}'")

    def metric(self, name: str) -> float:
        prefix = f'quorate_durable_{name}{{shards="accounts"}} '
        lines = [line for node in NODES for line in fetch(MONITOR_PORT + node, "/metrics")[1].splitlines()]
        return sum(float(line[len(prefix):]) for line in lines if line.startswith(prefix))

    def logs(self) -> str:
        return "".join((self.cluster.directory / f"n{node}.log").read_text(errors="replace") for node in NODES)


def attaches_and_detaches_a_running_set(case: Case) -> None:
    url = case.server.url()
    case.cluster.start(*NODES)
    case.deposit(5)
    passwords = case.cluster.directory / "pgpass"
    passwords.write_text(f"*:*:*:app:{PASSWORD}\n")
    passwords.chmod(0o600)
    os.environ.update(PGPASSFILE=str(passwords), PGUSER="app")
    case.use(f"postgresql://127.0.0.1:{PORT}/postgres")
    case.cluster.arguments = [*case.cluster.arguments, "--dashboard-data"]
    case.cluster.rolling_restart()
    case.await_eviction()
    require(case.server.sql(SUM) == str(5 * len(ACCOUNTS)), "the view lacks states")
    wait_until(lambda: '"omits_evicted":true' in fetch(MONITOR_PORT + 1, "/data/list", json.dumps(
        {"kind": "states", "name": "accounts"}))[1], "the dashboard says that states are evicted")
    case.eventually_says("--postgres URL reads it", "entity", "show", "accounts", "a1")
    case.eventually_says('"balance":5', "entity", "show", "accounts", "a1", "--postgres", url)

    request("accounts", "gone", "order", {"kind": "deposit", "amount": 1000})
    wait_until(lambda: case.server.sql(SUM) == str(5 * len(ACCOUNTS) + 1000), "the view has the new account")
    case.await_eviction()
    case.eventually_says("removed.", "entity", "rm", "accounts", "gone")
    wait_until(lambda: case.server.sql(SUM) == str(5 * len(ACCOUNTS)), "the view lacks the removed account")

    case.eventually_says("detached", "entity", "detach", "accounts", "--postgres", url)
    case.server.stop()
    case.use(None)
    case.restart()
    case.require_balances(5)
    require(request("accounts", "gone", "order", {})["balance"] == "0", "a removed account is back")


def refuses_evicted_entities_without_the_right_database(case: Case) -> None:
    case.start_with_evicted_accounts(case.server.url())
    case.server.sql("CREATE DATABASE other")
    case.server.run("pg_dump", "-f", "old.sql", case.server.url())
    case.deposit(2)
    case.await_eviction()
    case.server.sql("CREATE DATABASE old")
    case.server.run("psql", "-Xqf", "old.sql", case.server.url("old"))
    for database in ("other", "old"):
        case.use(case.server.url(database))
        case.restart()
        case.require_refusals()
        wait_until(lambda: case.metric("refused_partitions") > 0, "the metric shows refused partitions")
        case.eventually_says("entity reconcile accounts", "status")
    case.eventually_says("lacks evicted states", "entity", "reconcile", "accounts", "--postgres",
                         case.server.url("old"))

    case.use(case.server.url(), "1h")
    case.restart(lambda: case.server.signal(signal.SIGSTOP))
    case.require_refusals()
    case.server.signal(signal.SIGCONT)
    case.require_balances(3)
    case.deposit(1)
    case.server.kill()
    case.deposit(3)  # These entities are resident.
    wait_until(lambda: case.metric("export_lag_seconds") > 3, "the metric shows the lag")
    case.server.start()
    wait_until(lambda: case.server.sql(SUM) == str(7 * len(ACCOUNTS)), "the view catches up")
    require("lacks evicted states" in case.logs() and PASSWORD not in case.logs(), "the logs are wrong")


def restores_both_systems(case: Case) -> None:
    cluster, server = case.cluster, case.server
    case.start_with_evicted_accounts(server.url())
    backup = str(cluster.directory / "backup")
    case.eventually_says("lacks the evicted states of the set 'accounts'", "backup", "save", backup)
    require(PASSWORD.encode() not in Path(backup).read_bytes(), "the store has the password")
    case.deposit(2)
    request("accounts", "later", "order", {"kind": "deposit", "amount": 1000})
    case.await_eviction()
    server.run("pg_dump", "-f", "dump.sql", server.url())

    for node in NODES:
        cluster.stop(node, signal.SIGKILL)
    case.replace_directories(None)
    server.sql("CREATE DATABASE restored")
    server.run("psql", "-Xqf", "dump.sql", server.url("restored"))
    subprocess.check_call([cluster.quorate, "backup", "restore", backup, "--name", "n1", "--listen",
                           f"127.0.0.1:{NODE_PORT + 1}", "--data-dir", str(cluster.directory / "n1")])
    case.use(server.url("restored"))
    cluster.spawn(*NODES)
    wait_until(lambda: "entity reconcile --roll-back" in case.logs(), "the hosts refuse the set")
    require("the set 'accounts'" in case.logs() and fetch(MONITOR_PORT + 1, "/readyz")[0] == 503, "the host is ready")
    reconcile = ("entity", "reconcile", "--all", "--postgres", server.url("restored"))
    case.eventually_says("has to be rolled back", *reconcile)
    require(server.sql(SUM, "restored") == str(3 * len(ACCOUNTS) + 1000), "a host has written before the rollback")
    case.eventually_says("reconciled", *reconcile, "--roll-back")
    require(server.sql(SUM, "restored") == str(len(ACCOUNTS)), "the view isn't rolled back")
    case.eventually_says("Resumed sets of durable entities: accounts", "backup", "resume")
    case.require_balances(1)
    case.deposit(4)
    wait_until(lambda: server.sql(SUM, "restored") == str(5 * len(ACCOUNTS)), "the exports go on")


def protects_the_original_database_from_a_copy(case: Case) -> None:
    original, backup = case.server.url(), str(case.cluster.directory / "backup")
    case.start_with_evicted_accounts(original)
    case.cluster.command("backup", "save", backup)
    case.deposit(2)
    case.await_eviction()
    case.server.run("pg_dump", "-f", "dump.sql", original)
    case.server.sql("CREATE DATABASE copy")
    case.server.run("psql", "-Xqf", "dump.sql", case.server.url("copy"))
    members = ",".join(f"n{node}=127.0.0.1:{NODE_PORT + node}" for node in NODES)
    for node in NODES:
        case.cluster.stop(node, signal.SIGKILL)
    case.replace_directories(None)
    case.use(case.server.url("copy"))
    for node in NODES:
        subprocess.run([case.cluster.quorate, "backup", "restore", backup, "--copy", "--name", f"n{node}", "--data-dir",
                        case.cluster.directory / f"n{node}", "--initial-nodes", members], check=True)
        case.cluster.spawn(node)
    for verb, option in (("reconcile", "--roll-back"), ("adopt", "--accept-loss")):
        case.eventually_says("may be the original's", "entity", verb, "accounts", option, "--postgres", original)
    case.server.sql("COMMENT ON DATABASE copy IS 'quorate copy'")
    case.eventually_says("reconciled", "entity", "reconcile", "--all", "--roll-back", "--postgres",
                         case.server.url("copy"))
    case.require_balances(1)
    require(case.server.sql(SUM) == str(3 * len(ACCOUNTS)), "the original database has changed")


def adopts_the_states_after_the_store_is_lost(case: Case) -> None:
    database = ("--all", "--postgres", case.server.url())
    case.start_with_evicted_accounts(case.server.url())
    case.restart(lambda: case.replace_directories(None))
    case.require_refusals()
    case.eventually_says(f"would take over {len(ACCOUNTS)} states", "entity", "adopt", *database)
    require("entity adopt" in case.logs() and "delete" not in case.logs(), "the hosts give wrong advice")
    case.eventually_says("accounts: adopted", "entity", "adopt", *database, "--accept-loss")
    case.deposit(2)
    case.await_eviction()
    case.restart()
    case.require_balances(3)
    require(case.cluster.command("entity", "reconcile", *database)["sets"][0]["unaudited_partitions"] == 0, "no audit")
    case.server.sql("DELETE FROM quorate_states WHERE key = 'a7'")
    for verb in ("reconcile", "detach"):
        case.eventually_says("Missing rows, current or superseded: 1.", "entity", verb, *database)


def notices_a_store_from_copied_directories(case: Case) -> None:
    copy = case.server.directory / "copy"
    case.start_with_evicted_accounts(case.server.url())
    case.restart(lambda: shutil.copytree(case.cluster.directory, copy))
    for outcome, verb, option, balance in (("rolled the", "reconcile", "--roll-back", 1),
                                           ("adopted", "adopt", "--accept-loss", 6)):
        case.deposit(5)
        case.await_eviction()
        case.restart(lambda: case.replace_directories(copy))
        case.require_refusals()
        case.eventually_says(outcome, "entity", verb, "accounts", "--postgres", case.server.url(), option)
        case.require_balances(balance)


def moves_to_a_logical_replica(case: Case) -> None:
    old, new = case.server, Postgres(case.server.directory, PORT + 1)
    old.stop()
    old.start("wal_level=logical")
    try:
        new.create()
        new.start()
        new.sql(subprocess.check_output([case.cluster.quorate, "entity", "ddl"], text=True))
        case.start_with_evicted_accounts(old.url())
        old.sql("CREATE PUBLICATION move FOR TABLE quorate_states, quorate_superseded, quorate_partitions, "
                "quorate_exports")
        new.sql(f"CREATE SUBSCRIPTION move CONNECTION '{old.url()}' PUBLICATION move")
        wait_until(lambda: new.sql("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t", "it is ready")
        new.sql("ALTER SUBSCRIPTION move DISABLE")
        wait_until(lambda: old.sql("SELECT count(*) FROM pg_stat_replication") == "0", "the subscriber lags")
        case.deposit(2)
        case.await_eviction()
        case.use(new.url())
        case.restart()
        case.require_refusals()
        new.sql("ALTER SUBSCRIPTION move ENABLE")
        case.deposit(4)
        wait_until(lambda: "then drop it" in case.logs(), "the hosts refuse to export")
        new.sql("DROP SUBSCRIPTION move")
        case.await_eviction()
        case.eventually_says("reconciled", "entity", "reconcile", "accounts", "--postgres", new.url())
        require(new.sql(SUM) == str(7 * len(ACCOUNTS)), "the view lacks states")
    finally:
        new.stop()


def start_pgbouncer(cluster: Cluster, server: Postgres) -> str:
    """Returns the URL of the database through PgBouncer."""
    directory = server.directory
    (directory / "users.txt").write_text(f'"app" "{PASSWORD}"\n')
    (directory / "pgbouncer.ini").write_text(
        f"[databases]\npostgres = host=127.0.0.1 port={PORT}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
        f"listen_port = {PORT + 2}\nunix_socket_dir =\nauth_type = scram-sha-256\nauth_file = users.txt\n"
        "pool_mode = transaction\ndefault_pool_size = 2\nserver_round_robin = 1\nserver_lifetime = 2\n"
        "client_idle_timeout = 3\n")
    program = shutil.which("pgbouncer", path=os.environ["PATH"] + ":/usr/sbin") or "pgbouncer"
    cluster.start_process("pgbouncer", [program, "-q", "pgbouncer.ini"], cwd=directory, **USER)
    return server.url().replace(str(PORT), str(PORT + 2))


def works_through_pgbouncer(case: Case) -> None:
    case.use(start_pgbouncer(case.cluster, case.server))
    case.cluster.start(*NODES)
    for balance in (1, 2, 3):
        case.deposit(1)
        case.await_eviction()
        case.restart()
        case.require_balances(balance)
        time.sleep(4)  # PgBouncer closes the idle connections.
    require(case.server.sql(SUM) == str(3 * len(ACCOUNTS)), "the view lacks states")
    require("PostgreSQL:" not in case.logs(), "a request has failed")


def detects_a_failover_to_a_replica_that_is_behind(case: Case) -> None:
    primary = case.server
    replica = Postgres(primary.directory, PORT + 1)
    both = f"postgresql://app:{PASSWORD}@127.0.0.1:{replica.port},127.0.0.1:{PORT}/postgres"

    def fail_over(old: Postgres, new: Postgres, while_behind: Callable[[], None]) -> None:
        shutil.rmtree(new.data, ignore_errors=True)
        old.run("pg_basebackup", "-D", str(new.data), "-R", "-c", "fast", "-d", old.url())
        new.start("primary_conninfo=")
        while_behind()
        old.stop()
        new.sql("SELECT pg_promote()")

    def export_without_eviction() -> None:
        case.deposit(2)
        wait_until(lambda: primary.sql(SUM) == str(3 * len(ACCOUNTS)), "the states are exported")

    def export_and_evict() -> None:
        case.deposit(4)
        case.await_eviction()

    try:
        case.start_with_evicted_accounts(both)
        case.use(both, "1h")
        case.restart()
        fail_over(primary, replica, export_without_eviction)
        wait_until(lambda: replica.sql(SUM) == str(3 * len(ACCOUNTS)), "the lost exports are repeated")

        case.use(both)
        case.restart()
        case.await_eviction()
        fail_over(replica, primary, export_and_evict)
        case.restart()
        case.require_refusals()
        time.sleep(6)  # Later exports must not hide the gap.
        case.require_refusals()
        case.eventually_says("accepted the loss", "entity", "reconcile", "accounts", "--postgres", both,
                             "--accept-loss")
        case.require_balances(3)
    finally:
        replica.stop()


def keeps_hosts_without_the_database_out(case: Case) -> None:
    """The host joins after all other processes have left the set, when it may replace the shard count."""
    cluster = case.cluster
    case.start_with_evicted_accounts(case.server.url())
    for node in NODES:
        cluster.stop(node, signal.SIGTERM)
        cluster.start_process(f"n{node}", [
            cluster.quorate, "serve", "--name", f"n{node}", "--listen", f"127.0.0.1:{NODE_PORT + node}", "--http",
            "off", "--data-dir", cluster.directory / f"n{node}"])
    wait_until(lambda: not cluster.command("shard", "ls", "accounts")["sets"][0]["members"], "the set is empty")
    done = subprocess.run(
        [cluster.program, "--name", "plain", "--listen", f"127.0.0.1:{NODE_PORT + 4}", "--http", "off", "--seeds",
         f"127.0.0.1:{NODE_PORT + 1}", "--api", f"127.0.0.1:{API_PORT + 4}", "--data-dir",
         str(cluster.directory / "plain")], stderr=subprocess.PIPE, text=True, timeout=120, check=False)
    require(done.returncode != 0 and "durable_options::database" in done.stderr,
            f"the host isn't refused: {done.stderr}")


if __name__ == "__main__":
    with postgres_server() as postgres, Cluster(sys.argv[1], sys.argv[2]) as processes:
        globals()[sys.argv[3]](Case(processes, postgres))
