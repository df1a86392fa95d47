"""The etcd in the PATH, or else Debian's, with its defaults."""
import base64
import http.client
import json
import re
import shutil
import subprocess
import time

from peers.etcd_protocol import LoadedLikeEtcd
from peers.system import SERVERS
from stage import Failure, wait_for


def _asked(address, path, body, seconds=0.5):
    """Asks etcd's JSON gateway; None if it doesn't answer, or not well."""
    connection = http.client.HTTPConnection(address, timeout=seconds)
    try:
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        return json.loads(text) if answer.status == 200 else None
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


class Etcd(LoadedLikeEtcd):
    name = "etcd"
    groups = LoadedLikeEtcd.groups | {"grow", "new-member"}
    packages = () if shutil.which("etcd") else ("etcd-server",)
    # It takes a member only when the others have been connected for 5 s.
    change_seconds = 25

    def prepare(self):
        super().prepare()
        if not shutil.which("etcd"):
            raise Failure("etcd isn't in the PATH, though its package is installed.")

    def version(self):
        """What the program that `start_server` runs says of itself."""
        said = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=False).stdout
        found = re.search(r"^etcd Version: (\S+)", said, re.MULTILINE)
        return found[1] if found else "unknown"

    def start(self, servers=SERVERS):
        ports = self.stage.ports(2 * servers)
        self.endpoints = [f"127.0.0.1:{port}" for port in ports[:servers]]
        self._peer_urls = [f"http://127.0.0.1:{port}" for port in ports[servers:]]
        self._directory = self.stage.fresh("etcd")
        self._founders = servers
        self.servers = [None] * servers
        begin = time.monotonic()
        for which in range(servers):
            self.start_server(which)
        wait_for("etcd's first write", self._wrote, pause=0.003)
        first_ms = (time.monotonic() - begin) * 1e3
        self.wait_for_leader()
        return first_ms

    def start_server(self, which):
        name, address, peer = f"n{which}", self.endpoints[which], self._peer_urls[which]
        members = ",".join(f"n{i}={url}" for i, url in enumerate(self._peer_urls))
        words = ["etcd", "--name", name, "--data-dir", self._directory / name]
        words += ["--listen-client-urls", f"http://{address}"]
        words += ["--advertise-client-urls", f"http://{address}"]
        words += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
        state = "new" if which < self._founders else "existing"
        words += ["--initial-cluster", members, "--initial-cluster-state", state]
        words += ["--initial-cluster-token", "compare", "--logger", "zap"]
        words += ["--log-outputs", "stderr", "--quota-backend-bytes", 8 << 30]
        self.servers[which] = self.stage.start(words, self._directory / f"{name}.log")

    def _wrote(self):
        self.check_alive()
        text = base64.b64encode(b"first").decode()
        return _asked(self.endpoints[0], "/v3/kv/put", {"key": text, "value": text})

    def leader(self):
        for which, address in enumerate(self.endpoints):
            status = self.servers[which] and _asked(address, "/v3/maintenance/status", {})
            if status and status.get("leader") == status["header"]["member_id"]:
                return which
        return None

    def take_in(self, count):
        for _ in range(count):
            port, peer_port = self.stage.ports(2)
            peer = f"http://127.0.0.1:{peer_port}"
            self._change("add", {"peerURLs": [peer]}, lambda: peer in self._members())
            self.endpoints.append(f"127.0.0.1:{port}")
            self._peer_urls.append(peer)
            self.servers.append(None)
            self.start_server(len(self.servers) - 1)
            wait_for("a new member of etcd", lambda: self._reads(-1))

    def let_go(self, count):
        for _ in range(count):
            peer = self._peer_urls.pop()
            gone = {"ID": self._members()[peer]}
            self._change("remove", gone, lambda: peer not in self._members())
            self.endpoints.pop()
            self.stage.end(self.servers.pop())

    def _change(self, what, body, done):
        """Asks until it isn't refused any more."""

        def changed():
            return _asked(self.endpoints[0], f"/v3/cluster/member/{what}", body, 5) or done()

        wait_for(f"member {what} of etcd", changed)

    def _members(self):
        """The id of each, by its URL for peers."""
        said = wait_for(
            "a list of etcd's members",
            lambda: _asked(self.endpoints[0], "/v3/cluster/member/list", {}),
        )
        return {member["peerURLs"][0]: member["ID"] for member in said["members"]}

    def _reads(self, which):
        """Whether that server has all that was written when it is asked. It answers when it has."""
        self.check_alive()
        first = base64.b64encode(b"first").decode()
        found = _asked(self.endpoints[which], "/v3/kv/range", {"key": first}, 0.1)
        return found and found.get("kvs")
