"""A PostgreSQL primary with the table of counters, whose commits wait for one of its standbys if it has any."""

import os
import re
import subprocess
import tempfile
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import Any

from processes import wait_until

PORT = 7690
LOGIN = ["-h127.0.0.1", f"-p{PORT}", "-Ubench"]


class Postgres(AbstractContextManager["Postgres"]):
    url = f"postgresql://bench@127.0.0.1:{PORT}/postgres"

    def __init__(self, standbys: int) -> None:
        self.programs = Path(subprocess.check_output(["pg_config", "--bindir"], text=True).strip())
        with ExitStack() as self.cleanup:
            self.directory = self.cleanup.enter_context(tempfile.TemporaryDirectory())
            os.chmod(self.directory, 0o777)
            self.run("initdb", "-Dpg0", "-Ubench", "-Atrust", "--no-sync")
            self.start(0)
            self.sql("CREATE TABLE counters (id int PRIMARY KEY, count int, padding text) WITH (fillfactor = 50);"
                     "INSERT INTO counters SELECT generate_series(1, 1000), 0, repeat('x', 200)")
            for number in range(1, standbys + 1):
                self.run("pg_basebackup", *LOGIN, f"-Dpg{number}", "-R", "--checkpoint=fast")
                self.start(number)
            if standbys:
                self.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'; SELECT pg_reload_conf()")
                wait_until(lambda: self.sql("SELECT sync_state FROM pg_stat_replication").count("quorum") == standbys,
                           "the standbys are synchronous")
            os.sync()
            self.cleanup = self.cleanup.pop_all()

    def __exit__(self, *failure: Any) -> None:
        self.cleanup.close()

    def run(self, program: str, *arguments: str, script: str = "") -> str:
        return subprocess.check_output([self.programs / program, *arguments], input=script, text=True,
                                       cwd=self.directory,
                                       user="nobody" if os.geteuid() == 0 else None)  # PostgreSQL refuses root.

    def start(self, number: int) -> None:
        self.run("pg_ctl", f"-Dpg{number}", f"-lpg{number}.log", f"-o-k{self.directory} -p{PORT + number}", "start")
        self.cleanup.callback(self.run, "pg_ctl", f"-Dpg{number}", "-mimmediate", "stop")

    def sql(self, script: str) -> str:
        return self.run("psql", "-vON_ERROR_STOP=1", *LOGIN, "postgres", script=script)

    def pgbench(self, seconds: int, clients: int) -> float:
        """Returns the updates per second."""
        report = self.run("pgbench", "-n", "-Mprepared", f"-c{clients}", f"-T{seconds}", "-f-", *LOGIN, "postgres",
                          script="\\set id random(1, 1000)\n"
                                 "UPDATE counters SET count = count + 1 WHERE id = :id RETURNING count")
        return float(re.findall(r"^tps = (\S+)", report, re.MULTILINE)[0])
