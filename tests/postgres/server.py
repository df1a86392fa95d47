"""Starts PostgreSQL servers in temporary directories. `server.py [--tls] COMMAND...` sets $POSTGRES_URL."""

import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Iterator, Optional

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from launching import Launcher, Process  # noqa: E402

PORT = 7680
PASSWORD = "open-sesame"
USER: dict[str, Any] = {"user": "nobody"} if os.geteuid() == 0 else {}  # PostgreSQL refuses to run as root.


def program(name: str) -> str:
    return str(Path(subprocess.check_output(["pg_config", "--bindir"], text=True).strip()) / name)


def query(url: str, statement: str) -> str:
    return subprocess.check_output([program("psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", statement, url],
                                   text=True).strip()


class Postgres:
    def __init__(self, directory: Path, port: int) -> None:
        self.directory, self.data, self.port = directory, directory / f"pg{port}", port
        self.process: Optional[Process] = None

    def url(self, database: str = "postgres") -> str:
        return f"postgresql://app:{PASSWORD}@127.0.0.1:{self.port}/{database}"

    def run(self, name: str, *arguments: str) -> str:
        return subprocess.check_output([program(name), *arguments], text=True, cwd=self.directory, **USER).strip()

    def sql(self, statement: str, database: str = "postgres") -> str:
        return query(self.url(database), statement)

    def create(self) -> None:
        (self.directory / "password").write_text(PASSWORD)
        self.run("initdb", "-D", str(self.data), "-U", "app", "-A", "scram-sha-256", "--pwfile=password", "-E", "UTF8",
                 "--no-locale", "--no-sync")

    def start(self, *settings: str) -> None:
        """A start fails while processes of a killed server remain, so it is repeated."""
        deadline = time.monotonic() + 180
        while self.process is None or subprocess.call([program("pg_isready"), "-q", "-d", self.url()]) != 0:
            if time.monotonic() > deadline:
                raise TimeoutError("PostgreSQL doesn't start")
            if self.process is None or self.process.poll() is not None:
                command = [program("postgres"), "-D", self.data, "-p", str(self.port), "-k", "", "-h", "127.0.0.1",
                           *(f"--{each}" for each in settings)]
                self.process = Process(command, self.directory / f"pg{self.port}.log", cwd=self.directory, **USER)
            time.sleep(0.1)

    def require_tls(self) -> dict[str, str]:
        """Restarts the server. Returns the variables with which libpq verifies the server's certificate."""
        self.stop()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=127.0.0.1", "-keyout",
                        "server.key", "-out", "server.crt"], cwd=self.data, capture_output=True, check=True, **USER)
        (self.data / "pg_hba.conf").write_text("hostssl all all 127.0.0.1/32 scram-sha-256\n")
        self.start("ssl=on")
        return {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": str(self.data / "server.crt")}

    def signal(self, signal_number: int) -> None:
        """Signals all processes of the server, each of which has its own process group."""
        if self.process is not None:
            self.process.send_signal(signal.SIGSTOP)
            children = subprocess.run(["pgrep", "-P", str(self.process.pid)], stdout=subprocess.PIPE, check=False)
            for pid in [*map(int, children.stdout.split()), self.process.pid]:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal_number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        if self.process is not None:
            self.process.wait()
        self.process = None

    def stop(self) -> None:
        """Unlike a kill, this frees the server's shared memory."""
        self.signal(signal.SIGCONT)
        if self.process is not None:
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait()
        self.process = None


@contextmanager
def postgres_server(*settings: str) -> Iterator[Postgres]:
    with Launcher() as launcher:
        if USER:
            shutil.chown(launcher.directory, "nobody")
        server = Postgres(launcher.directory, PORT)
        try:
            server.create()
            server.start(*settings)
            yield server
        finally:
            server.stop()


if __name__ == "__main__":
    with postgres_server() as started:
        tls = started.require_tls() if sys.argv[1] == "--tls" else {}
        sys.exit(subprocess.call(sys.argv[2 if tls else 1:], env={**os.environ, **tls, "POSTGRES_URL": started.url()}))
