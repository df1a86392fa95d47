"""Operates three processes of examples/ledger with PostgreSQL: operations.py QUORATE LEDGER CASE."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from typing import Callable, Optional

from fault_cluster import API_PORT, MONITOR_PORT, NODE_PORT, NODES, Cluster, fetch, request, require, wait_until
from server import PASSWORD, PORT, USER, Postgres, postgres_server

ACCOUNTS = [f"a{number}" for number in range(40)]
SUM = "SELECT coalesce(sum((state->>'balance')::bigint), 0) FROM quorate_entities WHERE entity_set = 'accounts'"


class Case:
    def __init__(self, cluster: Cluster, server: Postgres) -> None:
        self.cluster, self.server = cluster, server
        self.requests = 0

    def use(self, url: Optional[str]) -> None:
        self.cluster.arguments = ["--postgres", url, "--dashboard-data"] if url else []

    def deposit(self, amount: int) -> None:
        for account in ACCOUNTS:
            self.requests += 1
            request("accounts", account, "order", {"kind": "deposit", "amount": amount}, str(self.requests))

    def require_balances(self, balance: int) -> None:
        found = {int(request("accounts", account, "order", {})["balance"]) for account in ACCOUNTS}
        require(found == {balance}, f"the balances are {found}, not {balance}")

    def require_sum(self, balance: int, database: str = "postgres") -> None:
        found = self.server.sql(SUM, database)
        require(found == str(balance * len(ACCOUNTS)), f"the sum in '{database}' is {found}")

    def restart(self, while_stopped: Callable[[], object] = lambda: None) -> None:
        """Also empties the hosts' caches."""
        self.cluster.kill_all()
        while_stopped()
        self.cluster.start(*NODES)

    def start_with_accounts(self, url: str) -> None:
        """Each account has the balance 1."""
        self.use(url)
        self.cluster.start(*NODES)
        self.deposit(1)

    def copy_database(self, name: str) -> None:
        self.server.run("pg_dump", "-f", "copy.sql", self.server.url())
        self.server.sql(f"CREATE DATABASE {name}")
        self.server.run("psql", "-Xqf", "copy.sql", self.server.url(name))

    def await_waiting_hosts(self, advice: str) -> None:
        wait_until(lambda: advice in self.logs(), f"a host says '{advice}'")
        require(fetch(MONITOR_PORT + 1, "/readyz")[0] == 503, "the host is ready")

    def require_refusals(self) -> None:
        for account in ACCOUNTS[:10]:
            def is_refused(path: str = f"/accounts/{account}/order") -> bool:
                status, body = fetch(API_PORT + 1, path, "{}")
                require(status != 200, f"{path} is answered: {body}")
                return "database_unavailable" in body and status == 503 and json.loads(body)["error"]["retry"] == "safe"
            wait_until(is_refused, f"{account} is refused")

    def eventually_says(self, expected: str, *arguments: str) -> None:
        wait_until(lambda: expected in self.cluster.try_command(*arguments)[1], f"{arguments[:3]} says '{expected}'")

    def metric(self, name: str) -> float:
        prefix = f'quorate_durable_{name}{{shards="accounts"}} '
        lines = [line for node in NODES for line in fetch(MONITOR_PORT + node, "/metrics")[1].splitlines()]
        return sum(float(line[len(prefix):]) for line in lines if line.startswith(prefix))

    def logs(self) -> str:
        return "".join((self.cluster.directory / f"n{node}.log").read_text(errors="replace") for node in NODES)


def attaches_and_detaches_a_set(case: Case) -> None:
    cluster, url = case.cluster, case.server.url()
    attach = ("entity", "attach", "accounts", "--postgres", url)
    cluster.start(*NODES)
    case.deposit(5)
    case.eventually_says(f"would move {len(ACCOUNTS)} states", *attach, "--dry-run")
    require("Stop all of its hosts" in case.cluster.try_command(*attach)[1], "the set is attached while it has hosts")
    passwords = cluster.directory / "pgpass"
    passwords.write_text(f"*:*:*:app:{PASSWORD}\n")
    passwords.chmod(0o600)
    os.environ.update(PGPASSFILE=str(passwords), PGUSER="app")
    case.use(f"postgresql://127.0.0.1:{PORT}/postgres")
    cluster.kill_all()
    cluster.spawn(*NODES)
    case.await_waiting_hosts("quorate entity attach accounts")
    case.eventually_says(f"moved {len(ACCOUNTS)} states", *attach)
    case.require_sum(5)
    request("accounts", "a0", "order", {"kind": "deposit", "amount": 5}, "1")  # The reply has moved too.
    case.require_balances(5)
    listing = fetch(MONITOR_PORT + 1, "/data/list", json.dumps({"kind": "states", "name": "accounts"}))[1]
    require(all(f'"{account}"' in listing for account in ACCOUNTS), f"the dashboard lacks states: {listing}")
    case.eventually_says('"balance":5', "entity", "show", "accounts", "a1")

    request("accounts", "gone", "order", {"kind": "deposit", "amount": len(ACCOUNTS)})
    case.require_sum(6)
    case.eventually_says("removed.", "entity", "rm", "accounts", "gone")
    case.require_sum(5)

    cluster.kill_all()
    serve_without_hosts(cluster)
    case.eventually_says('"balance":5', "entity", "show", "accounts", "a1", "--postgres", url)
    case.eventually_says(f"moved {len(ACCOUNTS)} states", "entity", "detach", "accounts", "--postgres", url)
    require(case.server.sql("SELECT count(*) FROM quorate_items") == "0", "the database keeps rows")
    case.server.stop()
    case.use(None)
    case.restart()
    case.require_balances(5)
    require(request("accounts", "gone", "order", {})["balance"] == "0", "a removed account is back")


def serve_without_hosts(cluster: Cluster) -> None:
    for node in NODES:
        cluster.start_process(f"n{node}", [
            cluster.quorate, "serve", "--name", f"n{node}", "--listen", f"127.0.0.1:{NODE_PORT + node}", "--http",
            "off", "--data-dir", cluster.directory / f"n{node}"])


def refuses_entities_without_the_right_database(case: Case) -> None:
    server = case.server
    case.start_with_accounts(server.url())
    case.deposit(2)
    server.sql("CREATE DATABASE other")
    case.use(server.url("other"))
    case.restart()
    case.require_refusals()
    wait_until(lambda: case.metric("refused_partitions") == 64, "the metric shows the refused shards")
    case.eventually_says("entity reconcile accounts", "status")
    case.eventually_says("Check the URL", "entity", "reconcile", "accounts", "--postgres", server.url("other"))
    require(server.sql("SELECT to_regclass('quorate_items')", "other") == "", "a host has written to another database")

    case.use(server.url())
    case.restart(lambda: server.signal(signal.SIGSTOP))
    case.require_refusals()
    server.signal(signal.SIGCONT)
    case.require_balances(3)
    server.kill()
    server.start()
    case.deposit(4)
    case.require_sum(7)
    require("Check the URL" in case.logs() and PASSWORD not in case.logs(), "the logs are wrong")


def restores_both_systems(case: Case) -> None:
    cluster, server = case.cluster, case.server
    case.start_with_accounts(server.url())
    case.copy_database("restored")
    case.deposit(2)  # Only the store's backup has these changes.
    backup = cluster.directory / "backup"
    case.eventually_says("needs the database of the set 'accounts'", "backup", "save", str(backup))
    require(PASSWORD.encode() not in backup.read_bytes(), "the store has the password")
    case.deposit(100)

    case.use(server.url("restored"))
    cluster.restore(backup)
    case.await_waiting_hosts("quorate entity reconcile --all")
    case.require_sum(1, "restored")
    case.eventually_says("entity adopt", "entity", "reconcile", "--all", "--postgres", server.url())
    case.eventually_says("reconciled", "entity", "reconcile", "--all", "--postgres", server.url("restored"))
    case.require_sum(3, "restored")
    case.eventually_says("Resumed sets of durable entities: accounts", "backup", "resume")
    case.require_balances(3)
    case.deposit(4)
    case.require_sum(7, "restored")
    case.require_sum(103)


def protects_the_original_database_from_a_copy(case: Case) -> None:
    original, backup = case.server.url(), case.cluster.directory / "backup"
    case.start_with_accounts(original)
    case.copy_database("copy")
    case.cluster.command("backup", "save", str(backup))
    case.deposit(2)
    case.use(case.server.url("copy"))
    case.cluster.restore(backup, "--copy")
    for command in (("reconcile",), ("adopt", "--accept-loss")):
        case.eventually_says("may be the original's", "entity", *command, "accounts", "--postgres", original)
    case.server.sql("COMMENT ON DATABASE copy IS 'quorate copy'")
    case.eventually_says("reconciled", "entity", "reconcile", "--all", "--postgres", case.server.url("copy"))
    case.require_balances(1)
    case.require_sum(3)


def adopts_the_states_after_the_store_is_lost(case: Case) -> None:
    database = ("--all", "--postgres", case.server.url())
    case.start_with_accounts(case.server.url())
    case.cluster.kill_all()
    case.cluster.replace_directories(None)
    case.cluster.spawn(*NODES)
    case.await_waiting_hosts("quorate entity adopt")
    case.eventually_says(f"continue from the {len(ACCOUNTS)} states", "entity", "adopt", *database)
    case.eventually_says("accounts: adopted", "entity", "adopt", *database, "--accept-loss")
    case.eventually_says("quorate backup resume", "status")
    case.eventually_says("Resumed sets of durable entities: accounts", "backup", "resume")
    case.deposit(2)
    case.restart()
    case.require_balances(3)
    case.eventually_says("nothing is lost", "entity", "adopt", *database)


def notices_a_store_from_copied_directories(case: Case) -> None:
    copy = case.server.directory / "copy"
    case.start_with_accounts(case.server.url())
    case.restart(lambda: shutil.copytree(case.cluster.directory, copy))
    case.deposit(5)
    case.restart(lambda: case.cluster.replace_directories(copy))
    case.require_refusals()
    case.eventually_says("adopted", "entity", "adopt", "accounts", "--postgres", case.server.url(), "--accept-loss")
    case.require_balances(6)


def moves_to_a_logical_replica(case: Case) -> None:
    old, new = case.server, Postgres(case.server.directory, PORT + 1)
    old.stop()
    old.start("wal_level=logical")
    try:
        new.create()
        new.start()
        new.sql(subprocess.check_output([case.cluster.quorate, "entity", "ddl"], text=True))
        case.start_with_accounts(old.url())
        old.sql("CREATE PUBLICATION move FOR TABLE quorate_items")
        new.sql(f"CREATE SUBSCRIPTION move CONNECTION '{old.url()}' PUBLICATION move")
        wait_until(lambda: new.sql("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t", "it is ready")
        new.sql("ALTER SUBSCRIPTION move DISABLE")
        wait_until(lambda: old.sql("SELECT count(*) FROM pg_stat_replication") == "0", "the subscriber lags")
        case.deposit(2)
        case.use(new.url())
        case.restart()
        case.require_refusals()
        wait_until(lambda: "subscription" in case.logs(), "the hosts name the subscription")
        new.sql("DROP SUBSCRIPTION move")
        case.deposit(4)
        require(new.sql(SUM) == str(7 * len(ACCOUNTS)), "the view lacks changes")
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
    case.server.sql("ALTER DATABASE postgres SET default_transaction_isolation = serializable")
    case.use(start_pgbouncer(case.cluster, case.server))
    case.cluster.start(*NODES)
    for balance in (1, 2, 3):
        case.deposit(1)
        case.require_sum(balance)
        case.restart()
        case.require_balances(balance)
        time.sleep(4)  # PgBouncer closes the idle connections.
    require("PostgreSQL:" not in case.logs(), "a request has failed")


def keeps_hosts_without_the_database_out(case: Case) -> None:
    """The host joins after all other processes have left the set, when it may replace the shard count."""
    cluster = case.cluster
    case.start_with_accounts(case.server.url())
    cluster.kill_all()
    serve_without_hosts(cluster)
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
