"""Hosts as network namespaces on a private bridge, with a private /etc/hosts."""
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Callable

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from launching import Launcher  # noqa: E402

BRIDGE = """mount -t tmpfs none /run && ip link set lo up && ip link add hub type bridge &&
ip address add 192.0.2.1/24 dev hub && ip link set hub up"""


def skip(reason):
    print("skipped:", reason)
    sys.exit(77)


def isolate():
    """Restarts this script in new namespaces. All its child processes end with it."""
    if os.getpid() == 1:
        return
    unshare = ["unshare", "-rnmp", "--kill-child", "--mount-proc"]
    probe = BRIDGE + " && ip netns add probe && ip link add type veth"
    if subprocess.run(unshare + ["sh", "-c", probe]).returncode != 0:
        skip("this user can't create network namespaces")
    os.execvp("unshare", unshare + [sys.executable, "-B"] + sys.argv)


def shell(command, retry_s=0):
    """Returns the output of a command that must succeed."""
    deadline = time.monotonic() + retry_s
    while True:
        done = subprocess.run(["bash", "-ec", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode == 0:
            return done.stdout
        assert time.monotonic() < deadline, f"{command}\n{done.stdout}"
        time.sleep(0.2)


class Network(Launcher):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.addresses = {"localhost": "127.0.0.1"}
        self.last = 1
        shell(BRIDGE + " && echo 127.0.0.1 localhost >/run/hosts && mount --bind /run/hosts /etc/hosts")

    def add(self, name):
        """Creates a host with a new address, and returns that address."""
        self.last += 1
        address = self.addresses[name] = f"192.0.2.{self.last}"
        shell(f"""ip netns add {address}
            ip link add v{self.last} type veth peer name eth0 netns {address}
            ip link set v{self.last} master hub up""")
        shell(self.on(name, f"sh -ec 'ip address add {address}/24 dev eth0; ip link set eth0 up; ip link set lo up'"))
        self.resolve(name, address)
        return address

    def resolve(self, name: str, address: str) -> None:
        self.addresses[name] = address
        Path("/run/hosts").write_text("".join(f"{ip} {host}\n" for host, ip in self.addresses.items()))

    def on(self, name, command=""):
        return f"nsenter --net=/run/netns/{self.addresses[name]} {command}"

    def start(self, name, command, variables, mounts):
        """`mounts` maps paths of the container to directories, which replace them in all settings."""
        def relocate(text):
            for path, directory in mounts.items():
                os.makedirs(directory, exist_ok=True)
                text = text.replace(path, os.path.abspath(directory))
            return text

        return self.start_process(name, self.on(name).split() + [relocate(word) for word in command],
                                  env=os.environ | {key: relocate(value) for key, value in variables.items()})


def run_test(test: Callable[[Network], None], programs: list[str]) -> None:
    """Runs a test in a new network and a temporary directory, with `programs` in the PATH."""
    isolate()
    search_path = [*(str(Path(each).resolve().parent) for each in programs), os.environ["PATH"], "/usr/sbin"]
    with tempfile.TemporaryDirectory() as directory:
        os.environ.clear()
        os.environ.update(PATH=":".join(search_path), HOME=directory)
        os.chdir(directory)
        with Network(Path(directory)) as network:
            test(network)
