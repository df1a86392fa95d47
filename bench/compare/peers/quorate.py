"""quorate: three processes with or without TLS, and a cluster within the load program's process."""
import http.client
import json
import re
import time

from peers.load import figures_of, seconds_allowed
from peers.system import KEYS, SERVERS, VALUE_BYTES, System
from stage import Failure, wait_for

_CLUSTER = "compare"
# The peers' members are told to them, so none waits here until it has proved itself.
_POLICY = ["stabilization=0s", "warm_spares=0"]
_SERVERS_MAX = 5  # That a cluster grows to.


def page_text(address, path):
    """What a node shows of itself over HTTP; None if it doesn't."""
    connection = http.client.HTTPConnection(address, timeout=0.5)
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        text = answer.read().decode()
        return text if answer.status == 200 else None
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def _shown(address, path):
    text = page_text(address, path)
    try:
        return json.loads(text) if text else None
    except ValueError:
        return None


class _Loaded(System):
    """What kv_load says, wherever the cluster is."""

    def prepare(self):
        self._quorate = self.built("apps/quorate/quorate")
        self._kv_load = self.built("bench/kv_load")

    def version(self):
        said = self.stage.run([self._quorate, "--version"], 20)
        found = re.search(r"\d+\.\d+\.\d+\S*", said)
        return found.group(0) if found else "unknown"

    def where(self):
        """The words that tell kv_load where the cluster is."""
        raise NotImplementedError

    def load_words(self, operation, clients, seconds, warmup, rate=0):
        words = [self._kv_load, "--json", "--value-bytes", VALUE_BYTES, "--clients", clients]
        words += ["--seconds", seconds, "--warmup-seconds", warmup, "--rate", round(rate)]
        words += ["--read-share", 100 if operation == "get" else 0]
        return words + self.where()

    def load(self, operation, clients, seconds, warmup, rate=0):
        words = self.load_words(operation, clients, seconds, warmup, rate) + ["--keys", KEYS]
        # It ends with 1 if operations failed, which its figures say better.
        said = self.stage.run(words, seconds_allowed(seconds, warmup), codes=(0, 1))
        return figures_of("kv_load", said)


class QuorateInProcess(_Loaded):
    """Three nodes on disk in kv_load's own process: no sockets and no other processes."""

    name = "quorate-in-process"
    groups = frozenset({"load"})
    settle_seconds = 0

    def start(self):
        return 0.0

    def where(self):
        directory = self.stage.fresh("quorate-in-process")
        return ["--nodes", SERVERS, "--storage", "rocksdb", "--data-dir", directory]

    def stop(self):
        self.stage.fresh("quorate-in-process")


class Quorate(_Loaded):
    """Three processes of `quorate serve`, with default options and without TLS."""

    name = "quorate"
    groups = System.groups | {"grow", "new-member"}
    secured = False

    def prepare(self):
        super().prepare()
        if self.secured:
            self._certificates = self.stage.fresh("certificates")
            self._make_certificates()

    def _make_certificates(self):
        at = self._certificates
        make = [self._quorate, "cert"]
        self.stage.run([*make, "ca", "--cluster", _CLUSTER, "--out", at], 20)
        issued = [("node", self._node(which)) for which in range(_SERVERS_MAX)]
        for role, name in [*issued, ("operator", "operator")]:
            self.stage.run([*make, role, name, "--ca-dir", at, "--out", at], 20)

    @staticmethod
    def _node(which):
        return f"n{which + 1}"

    def _tls(self, name):
        """The words by which somebody shows who it is."""
        if not self.secured:
            return []
        at = self._certificates
        own = ["--tls-cert", at / f"{name}.pem", "--tls-key", at / f"{name}.key"]
        return ["--tls-ca", at / "ca.pem", *own]

    def start(self, servers=SERVERS):
        self._directory = self.stage.fresh(self.name)
        self._addresses, self.pages, self.servers = [], [], []
        # Several are told of each other, as those of etcd are. One that others join later is founded.
        self._founders = servers if servers > 1 else 0
        begin = time.monotonic()
        self._start_more(servers)
        if not self._founders:
            wait_for("founding a cluster of quorate", lambda: self._founded(servers))
        wait_for("quorate's first write", self._wrote)
        took_ms = (time.monotonic() - begin) * 1e3
        self._wait_for_voters(servers)
        if self._founders:
            wait_for("a policy", lambda: self._command("policy", "set", *_POLICY))
        return took_ms

    def _start_more(self, count):
        ports = self.stage.ports(2 * count)
        self._addresses += [f"127.0.0.1:{port}" for port in ports[:count]]
        self.pages += [f"127.0.0.1:{port}" for port in ports[count:]]
        self.servers += [None] * count
        for which in range(len(self.servers) - count, len(self.servers)):
            self.start_server(which)

    def start_server(self, which):
        name = self._node(which)
        words = [self._quorate, "serve", "--name", name, "--cluster-name", _CLUSTER]
        words += ["--listen", self._addresses[which], "--http", self.pages[which]]
        words += ["--data-dir", self._directory / name]
        if which < self._founders:
            founders = enumerate(self._addresses[: self._founders])
            words += ["--initial-nodes", ",".join(f"{self._node(i)}={at}" for i, at in founders)]
        else:
            words += ["--seeds", ",".join(self._addresses)]
        log = self._directory / f"{name}.log"
        words += self._tls(name) + self.more_options(which)
        self.servers[which] = self.stage.start(words, log)

    def more_options(self, _which):
        """Of one server."""
        return []

    def _command(self, *words):
        """Whether the command did what it was asked for."""
        self.check_alive()
        address = [word for each in self._addresses for word in ("--address", each)]
        asked = [self._quorate, *words, *address, *self._tls("operator"), "--timeout", "2s"]
        process = self.stage.begin(asked)
        self.stage.result(process, 30, codes=range(256))
        return process.returncode == 0

    def _founded(self, members):
        policy = [*_POLICY, f"target_members={members}"]
        settings = [word for knob in policy for word in ("--set", knob)]
        return self._command("bootstrap", self._addresses[0], *settings)

    def _wait_for_voters(self, count):
        wait_for(f"{count} members of quorate", lambda: self._voters() == count, pause=0.003)

    def _voters(self):
        self.check_alive()
        table = _shown(self.pages[0], "/nodes")
        if not table or table["joint"]:
            return None
        return sum(node["role"] == "voter" for node in table["nodes"])

    def _aim_at(self, members):
        if not self._command("target", members, "--allow-even"):
            raise Failure(f"quorate wouldn't have {members} members.")
        self._wait_for_voters(members)

    def take_in(self, count):
        before = self._voters()
        self._start_more(count)
        self._aim_at(before + count)

    def let_go(self, count):
        self._aim_at(self._voters() - count)

    def _wrote(self):
        return self._command("kv", "put", "first", "first")

    def leader(self):
        for which, page in enumerate(self.pages):
            status = self.servers[which] and _shown(page, "/status")
            if status and status["leads"]:
                return which
        return None

    def where(self):
        words = ["--remote", ",".join(self._addresses), "--cluster-name", _CLUSTER]
        return words + self._tls("operator")

    def fill(self, puts):
        # Before it reads, kv_load writes every key once.
        words = self.load_words("get", 1, 0.1, 0) + ["--keys", puts]
        figures_of("kv_load", self.stage.run(words, 600, codes=(0, 1)))

    def begin_writer(self, seconds):
        warmup = 1
        return self.stage.begin(self.load_words("put", 1, seconds - warmup, warmup))

    def longest_gap_ms(self, writer, seconds):
        said = self.stage.result(writer, seconds_allowed(seconds, 0), codes=(0, 1))
        return figures_of("kv_load", said, ("longest_gap_ms",))["longest_gap_ms"]


class QuorateTls(Quorate):
    """The same with TLS 1.3 on every connection, between servers and to clients."""

    name = "quorate-tls"
    secured = True
