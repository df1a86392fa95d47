# Helpers that set up a Kubernetes control plane as docs/etcd.md describes. A private network and /etc let the test use
# the documented hosts, ports and paths, and isolate it from the outside.
skipped() {
  echo "skipped: $*"
  exit 77
}
for each in kubeadm kube-apiserver kube-controller-manager kubectl; do
  command -v "$each" >/dev/null || skipped "$each isn't in the PATH; Kubernetes' releases have it among their server's programs"
done
if [[ -z ${IS_APART:-} ]]; then
  unshare -rnm true || skipped "this user may make no namespaces"
  IS_APART=1 exec unshare -rnm bash "$0" "$@"
fi
. "${BASH_SOURCE[0]%/*}/lib.sh"

# machines: sets up the hosts db1 to db3 and a host for the control plane.
machines() {
  local i
  cp -r /etc etc 2>/dev/null
  rm -rf etc/{hosts,kubernetes,quorate}
  mkdir -p etc/quorate etc/kubernetes/pki/quorate
  echo "127.0.0.1 localhost" >etc/hosts
  ip link set lo up && ip address add 192.0.2.10/32 dev lo && ip route add default dev lo || wrong "there is no network"
  for i in 1 2 3; do
    ip address add "192.0.2.$i/32" dev lo
    echo "192.0.2.$i db$i.example.net" >>etc/hosts
  done
  mount --bind etc /etc || wrong "there is no /etc of its own"
  export PATH=${quorate%/*}:$PATH KUBECONFIG=/etc/kubernetes/super-admin.conf HOME=$PWD
}

# block LANGUAGE: prints the section's code in that language.
block() {
  awk -v begin="   \`\`\`$1" '/^## /{ here = $0 == "## Kubernetes" } shown && /^ *```$/ { exit }
    shown { print substr($0, 4) } here && $0 == begin { shown = 1 }' "$project/docs/etcd.md"
}

# files_of_the_page: creates and distributes the files of the first three documented steps. kubeadm is given a container
# runtime that doesn't exist.
files_of_the_page() {
  local i
  block sh | bash -e >said 2>&1 || wrong "no certificates are made: $(<said)"
  cp ca.pem n?.pem n?.key /etc/quorate
  cp ca.pem apiserver.pem apiserver.key /etc/kubernetes/pki/quorate
  for i in 1 2 3; do block ini | sed "4,\$ s/\(n\|db\)1/\1$i/" >"node$i.conf"; done
  cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.10}
nodeRegistration: {name: control, criSocket: "unix://$PWD/none.sock", imagePullPolicy: Never}
---
$(block yaml)
kubernetesVersion: $(kubeadm version -o short | grep -o '^v[0-9.]*')
END
}

# node I: starts n<I> as its systemd unit would.
node() {
  "$quorate" serve --config "node$1.conf" --name "n$1" --data-dir "d$1" --http "$(http "$1")" 2>>"n$1.log" &
  process[$1]=$!
}

phase() { kubeadm init phase "$@" --config kubeadm.yaml >said 2>&1 || wrong "kubeadm's phase '$*' fails: $(<said)"; }

# pod NAME option...: runs the command of that manifest, as a kubelet would.
pod() {
  local words
  mapfile -t words < <(awk '/^  - command:/ { shown = 1; next } shown && !/^    - / { exit } shown { print $2 }' \
    "/etc/kubernetes/manifests/$1.yaml")
  "${words[@]}" "${@:2}" >>"$1.log" 2>&1 &
  process[$1]=$!
}

is_ready() { [[ $(kubectl get --raw /readyz) == ok ]]; }
# has COUNT KIND option...
has() { (($(kubectl get "${@:2}" -o name | wc -l) == $1)); }
