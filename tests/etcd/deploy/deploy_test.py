"""Runs what the files of deploy/ specify: deploy_test.py QUORATE TEST [SAGA]."""
import contextlib
import json
import os
import re
import shlex
import shutil
import sys
import tempfile
from pathlib import Path

import yaml
from hosts import Network, isolate, shell, skip

PROJECT = Path(__file__).resolve().parents[3]
CREATE_FILES, APPLY, UPDATE, APPLY_SAGA, CALL_SAGA = re.findall(
    r"```sh\n(.*?)```", (PROJECT / "docs/kubernetes.md").read_text(), re.S)
DOMAIN = ".quorate-peers.default.svc"


def load(path):
    return list(yaml.safe_load_all((PROJECT / "deploy" / path).read_text()))


def compose_forms_a_cluster(network):
    services = load("compose.yaml")[0]["services"]
    for name, service in services.items():
        network.add(name)
        volume, path = service["volumes"][0].split(":")
        network.start(name, service["command"], service["environment"], {path: volume})
    for name, service in services.items():
        shell(network.on(name, shlex.join(service["healthcheck"]["test"][1:])), 60)
        shell(f"curl -sf http://{name}:7401/readyz", 60)
    shell("etcdctl --endpoints n1:2379 put key value", 60)
    assert shell("etcdctl --endpoints n3:2379 get key", 60).endswith("key\nvalue\n")


class Pod:
    def __init__(self, network, workload, name):
        self.container = workload["spec"]["template"]["spec"]["containers"][0]
        self.address = network.add(name + DOMAIN)
        fields = {"metadata.name": name, "metadata.namespace": "default", "status.podIP": self.address}
        variables = {}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], text)

        for entry in self.container["env"]:
            variables[entry["name"]] = (expand(entry["value"]) if "value" in entry
                                        else fields.get(entry["valueFrom"]["fieldRef"]["fieldPath"], ""))
        secrets = {volume["name"]: volume["secret"]["secretName"]
                   for volume in workload["spec"]["template"]["spec"]["volumes"] if "secret" in volume}
        mounts = {mount["mountPath"]: name if mount["name"] == "data" else secrets[mount["name"]]
                  for mount in self.container["volumeMounts"] if mount["mountPath"] != "/tmp"}
        command = [expand(word) for word in self.container["command"] + self.container["args"]]
        self.process = network.start(name + DOMAIN, command, variables, mounts)

    def wait_until_ready(self):
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        for probe in "startupProbe", "livenessProbe", "readinessProbe":
            request = self.container[probe]["httpGet"]
            shell(f"curl -sf http://{self.address}:{ports[request['port']]}{request['path']}", 60)


def create_secrets(script):
    """Runs the manual's commands, with a directory in place of each Secret."""
    shell("kubectl() { :; }\n" + script)
    for secret, entries in re.findall(r"(\S+) --from-file=(\S+)", script):
        os.mkdir(secret)
        for entry in entries.split(","):
            key, file = entry.split("=")
            os.symlink(f"../{file}", f"{secret}/{key}")


def a_durable_service_serves(network):
    create_secrets(CREATE_FILES + APPLY + APPLY_SAGA)
    for i in range(3):
        Pod(network, load("kubernetes/servers.yaml")[-1], f"quorate-{i}")
    pod = Pod(network, load("kubernetes/saga/saga.yaml")[-1], "saga-a")
    pod.wait_until_ready()
    assert '"available":5' in shell(f"{CALL_SAGA.strip()} --resolve saga.default.svc:8080:{pod.address}")


def pods_form_a_cluster(network):
    create_secrets(CREATE_FILES + APPLY)
    servers, workers = load("kubernetes/servers.yaml")[-1], load("kubernetes/workers.yaml")[0]
    pods = [Pod(network, servers, f"quorate-{i}") for i in range(servers["spec"]["replicas"] + 1)]
    pods.append(Pod(network, workers, "quorate-worker-a"))
    for pod in pods:
        pod.wait_until_ready()
    etcdctl = f"etcdctl --cacert ca.pem --cert app.pem --key app.key --endpoints https://quorate-0{DOMAIN}:2379"
    shell(etcdctl + " put key value", 60)
    pods[0].process.terminate()
    assert pods[0].process.wait() == 0
    Pod(network, servers, "quorate-0").wait_until_ready()
    assert shell(etcdctl + " get key", 60).endswith("key\nvalue\n")
    shell(network.on("quorate-0" + DOMAIN, "quorate status --tls-secret cluster.secret | grep '3/3 live'"), 60)


def apply_manifests(network, *programs):
    """Starts kube-apiserver, and applies the manifests as the manual says."""
    for program in ("kube-apiserver", "kubectl", *programs):
        if not shutil.which(program):
            skip(f"{program} isn't in the PATH")
    shell(CREATE_FILES + "echo test-token,admin,1,system:masters >tokens.csv")
    network.spawn(["quorate", "etcd"])
    network.spawn("""kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir . --advertise-address 192.0.2.1
        --token-auth-file tokens.csv --service-account-issuer test --service-account-key-file app.pem
        --service-account-signing-key-file app.key --service-cluster-ip-range 198.51.100.0/24""".split())
    os.symlink(PROJECT / "deploy", "deploy")
    shell("""kubectl config set-cluster test --server https://192.0.2.1:6443 --certificate-authority apiserver.crt
        kubectl config set-credentials admin --token test-token
        kubectl config set-context test --cluster test --user admin
        kubectl config use-context test""")
    shell("kubectl get --raw /readyz", 200)
    shell("kubectl label namespace default pod-security.kubernetes.io/warn=restricted", 30)
    return shell('kubectl() { command kubectl "$@" --warnings-as-errors; }\n' + APPLY + APPLY_SAGA)


def api_server_accepts_the_manifests(network):
    assert apply_manifests(network).count(" created\n") == 11


def update_waits_for_unready_servers(network):
    """Kubernetes' own controllers run the StatefulSet and the disruption budget. The test plays the kubelet."""
    def images():
        return shell("kubectl get pods -l app=quorate-server -o jsonpath='{..containers[0].image}'").split()

    def report(pod, is_ready):
        status = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}}
        shell(f"kubectl patch pod quorate-{pod} --subresource status -p {shlex.quote(json.dumps(status))}", 120)

    apply_manifests(network, "kube-controller-manager")
    network.spawn("""kube-controller-manager --kubeconfig .kube/config --leader-elect=false --secure-port 0
        --controllers statefulset,disruption,serviceaccount""".split())
    for pod in range(3):
        report(pod, pod != 1)
    shell("kubectl set image statefulset/quorate quorate=quorate:next")
    network.spawn(["bash", "-c", "{ " + UPDATE + "} 2>>refusals"])
    for step, unready in enumerate((1, 0, 1)):
        shell(": >refusals")
        shell("grep 'disruption budget' refusals", 120)
        assert images() == ["quorate:next"] * step + ["quorate:local"] * (3 - step)
        report(unready, True)
        shell(f"kubectl get pod quorate-{step} -o yaml | grep quorate:next", 120)
        report(step, False)


if __name__ == "__main__":
    isolate()
    programs = [sys.argv[1], *sys.argv[3:]]
    search_path = ":".join([*(str(Path(each).resolve().parent) for each in programs), os.environ["PATH"]])
    with tempfile.TemporaryDirectory() as directory:
        os.environ.clear()
        os.environ.update(PATH=search_path, HOME=directory)
        os.chdir(directory)
        with contextlib.closing(Network()) as test_network:
            globals()[sys.argv[2]](test_network)
