"""Runs what the files of deploy/ specify: deploy_test.py QUORATE TEST [SAGA]."""
import json
import os
import re
import shlex
import shutil
import sys
import time
from pathlib import Path

import yaml
from hosts import Network, run_test, shell, skip

PROJECT = Path(__file__).resolve().parents[3]
CREATE_FILES, APPLY, UPDATE, APPLY_SAGA, CALL_SAGA, ENABLE_AUTH = re.findall(
    r"```sh\n(.*?)```", (PROJECT / "docs/kubernetes.md").read_text(), re.S)
POST = CALL_SAGA.splitlines(keepends=True)[0]  # Defines the shell function `post`.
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
    def __init__(self, network, workload, name, image_files=None):
        self.name, self.labels = name, workload["spec"]["template"]["metadata"]["labels"]
        self.container = workload["spec"]["template"]["spec"]["containers"][0]
        self.ports = {port["name"]: port["containerPort"] for port in self.container.get("ports", ())}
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
        assert "--insecure" not in command
        self.process = network.start(name + DOMAIN, command, variables, mounts | (image_files or {}))

    def wait_until_ready(self):
        for probe in "startupProbe", "livenessProbe", "readinessProbe":
            request = self.container[probe]["httpGet"]
            shell(f"curl -sf http://{self.address}:{self.ports[request['port']]}{request['path']}", 60)


def create_secrets(script):
    """Runs the manual's commands, with a directory in place of each Secret."""
    shell("kubectl() { :; }\n" + script)
    for secret, entries in re.findall(r"(\S+) --from-file=(\S+)", script):
        os.mkdir(secret)
        for entry in entries.split(","):
            key, file = entry.split("=")
            os.symlink(f"../{file}", f"{secret}/{key}")


def copy_files_of_image(target: str) -> dict[str, str]:
    """Copies the files of a target of the Containerfile, and returns their mount."""
    stage = (PROJECT / "deploy/Containerfile").read_text().split(f" AS {target}\n")[1]
    *sources, destination = re.findall(r"^COPY (.*)", stage, re.M)[0].split()
    os.mkdir(target)
    for source in sources:
        shutil.copy(PROJECT / source, target)
    return {destination.rstrip("/"): target}


def panel_queries() -> list[tuple[str, str]]:
    """Returns the title and the expression of each query of the Grafana dashboard."""
    panels = json.loads((PROJECT / "deploy/monitoring/grafana.json").read_text())["panels"]
    return [(panel["title"], target["expr"].replace("$job", "quorate").replace("$__rate_interval", "10m"))
            for panel in panels for target in panel["targets"]]


def panels_have_valid_queries(_: Network) -> None:
    rules = [{"record": f"panel:{i}", "expr": query} for i, (_title, query) in enumerate(panel_queries())]
    Path("rules.yml").write_text(yaml.safe_dump({"groups": [{"name": "panels", "rules": rules}]}))
    shell("promtool check rules rules.yml")


def start_prometheus(network: Network, pods: list[Pod]) -> None:
    """Runs the scrape job, with the targets that Kubernetes' discovery would report: one for each port."""
    config = load("monitoring/kubernetes.yml")[0]
    job = config["scrape_configs"][0]
    del job["kubernetes_sd_configs"]
    meta = "__meta_kubernetes_pod_"
    job["static_configs"] = [
        {"targets": [f"{pod.address}:{number}"],
         "labels": {meta + "name": pod.name, meta + "label_app": pod.labels["app"], meta + "container_port_name": port}}
        for pod in pods for port, number in pod.ports.items()]
    config["global"] = {"scrape_interval": "2s"}
    Path("prometheus.yml").write_text(yaml.safe_dump(config))
    network.start_process("prometheus", """prometheus --config.file prometheus.yml --storage.tsdb.path series
        --log.level warn --web.listen-address 127.0.0.1:9090""".split())


def query_labels(expression: str, label: str) -> set[str]:
    """Returns the values of a label in the result of a query."""
    found = shell(f"promtool query instant -o json http://127.0.0.1:9090 {shlex.quote(expression)}", 60)
    return {series["metric"].get(label, "") for series in json.loads(found)}


def wait_for_labels(expression: str, label: str, expected: set[str], traffic: str = ":") -> None:
    deadline = time.monotonic() + 120
    while (found := query_labels(expression, label)) != expected:
        assert time.monotonic() < deadline, f"{expression}: {found}"
        shell(traffic)
        time.sleep(0.5)


def start_saga(network: Network) -> tuple[list[Pod], Pod]:
    """Returns the pods with a node, and the payment worker. The Service's name resolves to the last of the former."""
    create_secrets(CREATE_FILES + APPLY + APPLY_SAGA)
    service, budget, saga = load("kubernetes/saga/saga.yaml")
    pods = [Pod(network, load("kubernetes/servers.yaml")[-1], f"quorate-{i}") for i in range(3)]
    pods += [Pod(network, saga, f"saga-{i}") for i in range(saga["spec"]["replicas"])]
    for pod in pods:
        pod.wait_until_ready()
    assert service["spec"]["selector"] == budget["spec"]["selector"]["matchLabels"] == pods[-1].labels
    assert all(pods[-1].ports[port["name"]] == port["port"] for port in service["spec"]["ports"])
    network.resolve("saga.default.svc", pods[-1].address)
    return pods, Pod(network, load("kubernetes/saga/payments.yaml")[0], "payments-0", copy_files_of_image("payments"))


def a_durable_service_serves(network: Network) -> None:
    pods, payments = start_saga(network)
    assert '"available":5' in shell(CALL_SAGA)
    shell(POST + "post orders/17/show {} | grep confirmed", 60)
    # Port forwarding connects from within the pod.
    history = """curl -sf {}:7403/data/list --json '{{"kind": "history", "name": "orders", "key": "17"}}'"""
    assert '"charge"' in shell(network.on("quorate-0" + DOMAIN, history.format("127.0.0.1")))
    shell("! " + history.format(pods[0].address))

    shell(network.on("quorate-0" + DOMAIN, f"env QUORATE_TLS_SECRET=cluster.secret sh -ec {shlex.quote(ENABLE_AUTH)}"))
    shell(POST.replace("app.", "payments.") + "post orders/17/show {} 2>&1 | grep 403", 60)
    pods[3].process.stop()
    pods[-1].wait_until_ready()
    shell(CALL_SAGA.replace("/17/", "/18/"))
    shell(POST + "post orders/18/show {} | grep confirmed", 60)
    shell(f"curl -sf http://{pods[-1].address}:{pods[-1].ports['http']}/metrics | grep ^quorate_http_requests_total")
    payments.process.stop()


def prometheus_scrapes_a_durable_service(network: Network) -> None:
    pods, _ = start_saga(network)
    start_prometheus(network, pods)
    shell(CALL_SAGA)
    wait_for_labels("up == 1", "instance", {pod.name for pod in pods})
    assert not query_labels("up == 0", "instance")

    refusal = POST + "! post orders/19/place {}"
    (_, requests), (_, errors), (_, share), (_, latency), _, (_, queue_latency), _ = (
        each for each in panel_queries() if each[0].startswith("HTTP"))
    wait_for_labels(errors, "status", {"409"}, refusal)
    assert "place" in query_labels(requests, "message") & query_labels(f"({latency}) > 0", "message")
    assert "refused" in query_labels("quorate_calls_total", "code")
    assert {"orders"} <= query_labels(f"({share}) == 0", "set")
    wait_for_labels('rate(quorate_http_request_duration_seconds_count{api="queues"}[10m])', "message",
                    {"claim", "complete"})
    assert query_labels(queue_latency, "message") == {"complete"}

    check = re.findall(r"```sh\n(.*promtool check metrics)\n", (PROJECT / "docs/metrics.md").read_text())[0]
    shell("set -o pipefail; " + check.replace("localhost", pods[-1].address))


def pods_form_a_cluster(network):
    create_secrets(CREATE_FILES + APPLY)
    servers, workers = load("kubernetes/servers.yaml")[-1], load("kubernetes/workers.yaml")[0]
    pods = [Pod(network, servers, f"quorate-{i}") for i in range(servers["spec"]["replicas"] + 1)]
    pods.append(Pod(network, workers, "quorate-worker-a"))
    for pod in pods:
        pod.wait_until_ready()
    etcdctl = f"etcdctl --cacert ca.pem --cert app.pem --key app.key --endpoints https://quorate-0{DOMAIN}:2379"
    shell(etcdctl + " put key value", 60)
    pods[0].process.stop()
    Pod(network, servers, "quorate-0").wait_until_ready()
    assert shell(etcdctl + " get key", 60).endswith("key\nvalue\n")
    shell(network.on("quorate-0" + DOMAIN, "quorate status --tls-secret cluster.secret | grep '3/3 live'"), 60)


def apply_manifests(network, *programs):
    """Starts kube-apiserver, and applies the manifests as the manual says."""
    for program in ("kube-apiserver", "kubectl", *programs):
        if not shutil.which(program):
            skip(f"{program} isn't in the PATH")
    shell(CREATE_FILES + "echo test-token,admin,1,system:masters >tokens.csv")
    network.start_process("etcd", ["quorate", "etcd"])
    network.start_process("apiserver", """kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir .
        --advertise-address 192.0.2.1 --token-auth-file tokens.csv --service-account-issuer test
        --service-account-key-file app.pem --service-account-signing-key-file app.key
        --service-cluster-ip-range 198.51.100.0/24""".split())
    os.symlink(PROJECT / "deploy", "deploy")
    shell("""kubectl config set-cluster test --server https://192.0.2.1:6443 --certificate-authority apiserver.crt
        kubectl config set-credentials admin --token test-token
        kubectl config set-context test --cluster test --user admin
        kubectl config use-context test""")
    shell("kubectl get --raw /readyz", 200)
    shell("kubectl label namespace default pod-security.kubernetes.io/warn=restricted", 30)
    return shell('kubectl() { command kubectl "$@" --warnings-as-errors; }\n' + APPLY + APPLY_SAGA)


def api_server_accepts_the_manifests(network):
    assert apply_manifests(network).count(" created\n") == 13


def update_waits_for_unready_servers(network):
    """Kubernetes' own controllers run the StatefulSet and the disruption budget. The test plays the kubelet."""
    def images():
        return shell("kubectl get pods -l app=quorate-server -o jsonpath='{..containers[0].image}'").split()

    def report(pod, is_ready):
        status = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}}
        shell(f"kubectl patch pod quorate-{pod} --subresource status -p {shlex.quote(json.dumps(status))}", 120)

    apply_manifests(network, "kube-controller-manager")
    network.start_process("controllers", """kube-controller-manager --kubeconfig .kube/config --leader-elect=false
        --secure-port 0 --controllers statefulset,disruption,serviceaccount""".split())
    for pod in range(3):
        report(pod, pod != 1)
    shell("kubectl set image statefulset/quorate quorate=quorate:next")
    network.start_process("update", ["bash", "-c", "{ " + UPDATE + "} 2>>refusals"])
    for step, unready in enumerate((1, 0, 1)):
        shell(": >refusals")
        shell("grep 'disruption budget' refusals", 120)
        assert images() == ["quorate:next"] * step + ["quorate:local"] * (3 - step)
        report(unready, True)
        shell(f"kubectl get pod quorate-{step} -o yaml | grep quorate:next", 120)
        report(step, False)


if __name__ == "__main__":
    run_test(globals()[sys.argv[2]], [sys.argv[1], *sys.argv[3:]])
