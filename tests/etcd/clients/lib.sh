# Helpers for the scripts in this directory, each of which runs a real etcd client against a cluster.
# Usage: CASE PROGRAM. PROGRAM is `quorate`, or `etcd` to validate the case itself against three etcd servers.
# See tests/cases/lib.sh for more helpers.
beside=$(realpath "${BASH_SOURCE[0]%/*}")
. "$beside/../../cases/lib.sh"
python=/usr/bin/python3 # Debian's interpreter, which finds the client packages.

# etcdctl's own timeouts of 2 and 5 s expire under load, and most of its commands ignore ETCDCTL_COMMAND_TIMEOUT.
mkdir patient
printf '#!/bin/sh\nexec "%s" --dial-timeout 30s --command-timeout 30s "$@"\n' "$(type -P etcdctl)" >patient/etcdctl
chmod +x patient/etcdctl
PATH=$PWD/patient:$PATH

endpoint() { echo "127.0.0.1:$((port + 5 + $1))"; }

# certificates: issues certificates for three nodes, the operator `jo` (used by `quorate`) and the client `web`.
certificates() {
  local i
  "$quorate" cert ca --cluster quorate --out ca >/dev/null || wrong "no authority can be made"
  for i in 1 2 3; do "$quorate" cert node "n$i" --ca-dir ca --host 127.0.0.1 >/dev/null; done
  "$quorate" cert operator jo --ca-dir ca >/dev/null
  "$quorate" cert client web --ca-dir ca >/dev/null
  export QUORATE_TLS_CA=ca/ca.pem QUORATE_TLS_CERT=jo.pem QUORATE_TLS_KEY=jo.key
}

# rights_for PREFIX: enables auth, and grants PREFIX to the user `app` with the password `open-sesame`.
rights_for() {
  {
    "$quorate" user add root --password-stdin <<<root-secret && "$quorate" user grant root root &&
      "$quorate" user add app --password-stdin <<<open-sesame && "$quorate" role add app &&
      "$quorate" role grant app "$1" --prefix && "$quorate" user grant app app && "$quorate" auth enable
  } >said 2>&1 || wrong "rights aren't switched on: $(<said)"
}

# serve I option...: starts node n<I> with an etcd endpoint.
serve() {
  if [[ ${quorate##*/} != etcd ]]; then
    local own=()
    [[ ! -e n$1.pem ]] || own=(--tls-ca ca/ca.pem --tls-cert "n$1.pem" --tls-key "n$1.key" --etcd-tls "${etcd_tls:-off}")
    start "$1" --etcd "$(endpoint "$1")" "${own[@]}" "${@:2}"
    return
  fi
  local client peer members
  client=http://$(endpoint "$1") peer=http://$(address "$1")
  members=n1=http://$(address 1),n2=http://$(address 2),n3=http://$(address 3)
  "$quorate" --name "n$1" --data-dir "d$1" --logger zap --log-level error --initial-cluster "$members" \
    --listen-client-urls "$client" --advertise-client-urls "$client" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" 2>>"n$1.log" &
  process[$1]=$!
}

# three_nodes: starts a cluster, and makes its endpoints the default of `etcdctl`. With RIGHTS=PREFIX or RIGHTS=all in
# the environment, enables auth and sets $LOGIN to the name and password of a user with access to those keys.
three_nodes() {
  local i
  [[ -z ${RIGHTS:-} ]] || certificates
  for i in 1 2 3; do serve "$i"; done
  [[ ${quorate##*/} == etcd ]] || found --set warm_spares=0
  ETCDCTL_ENDPOINTS=$(endpoint 1),$(endpoint 2),$(endpoint 3)
  export ETCDCTL_ENDPOINTS
  if [[ -n ${RIGHTS:-} ]]; then
    rights_for "${RIGHTS#all}"
    export LOGIN=app:open-sesame ETCDCTL_USER=root:root-secret
    [[ ${etcd_tls:-off} == off ]] || export ETCDCTL_CACERT=$PWD/ca/ca.pem
  fi
  within 20 etcdctl endpoint health || wrong "not every endpoint is healthy"
}

# real_etcd DIRECTORY option...: starts a single etcd member on the fourth endpoint, which `of_etcd` uses.
real_etcd() {
  local client peer
  client=http://$(endpoint 4) peer=http://$(address 4)
  command -v etcd >/dev/null || wrong "there is no etcd; scripts/install-packages etcd-server brings it"
  etcd --data-dir "$@" --listen-client-urls "$client" --advertise-client-urls "$client" --listen-peer-urls "$peer" \
    --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" --logger zap --log-level error 2>>etcd.log &
  process[etcd]=$!
  within 60 of_etcd endpoint health || wrong "etcd doesn't start"
}
of_etcd() { ETCDCTL_ENDPOINTS=$(endpoint 4) "$(type -P etcdctl)" "$@"; }

# all_of command: prints the revision, keys and leases, read with `etcdctl` or `of_etcd`, in a comparable form.
all_of() {
  local lease
  "$@" get '' --prefix -w json | jq -cS '.header.revision, .kvs[]?'
  for lease in $("$@" lease list | tail -n +2 | sort); do
    "$@" lease timetolive "$lease" --keys | sed 's/ remaining([0-9]*s),//'
  done
}

# Prints the number of the leader, as reported to etcd clients.
leads() {
  local at
  at=$(etcdctl endpoint status -w json 2>/dev/null |
    jq -r '.[] | select(.Status.leader == .Status.header.member_id).Endpoint')
  echo $((${at##*:} - port - 5))
}

# in_a_line command...: prints the command's stdout and stderr with whitespace collapsed.
in_a_line() {
  local said
  said=$("$@" 2>&1 </dev/null | tr '\n' ' ' | tr -s ' ')
  echo "${said% }"
}

# is "TEXT" command...: checks that the command prints exactly TEXT.
is() {
  local expected=$1 said
  shift
  said=$(in_a_line "$@")
  [[ $said == "$expected" ]] || wrong "'$*' says '$said', not '$expected'"
}

# says "REGEX" command...: checks that the command's output matches.
says() {
  local expected=$1 said
  shift
  said=$(in_a_line "$@")
  [[ $said =~ $expected ]] || wrong "'$*' says '$said', which doesn't match '$expected'"
}

# part "FILTER" command...: applies a jq filter to the command's JSON output.
part() {
  local filter=$1
  shift
  "$@" -w json | jq -r "$filter"
}

# txn LINE...: runs a transaction. Empty lines separate the comparisons, success operations and failure operations.
txn() { printf '%s\n' "$@" '' '' | etcdctl txn; }

# meanwhile NAME command...: runs the command in the background, with its output in the file NAME.
meanwhile() {
  local name=$1
  shift
  "$@" >"$name" 2>&1 </dev/null &
  process[$name]=$!
}

# heard NAME LINES: waits until the file NAME has at least LINES lines.
heard() { within 60 has_lines "$@" || wrong "'$1' has only: $(<"$1")"; }
has_lines() { (($(wc -l <"$1") >= $2)); }

# stubs: generates Python modules from the project's .proto files.
project=$(realpath "$beside/../../..")
stubs() {
  mkdir -p stubs
  protoc --proto_path="$project/service" --python_out=stubs "$project"/service/etcd/proto/{kv,auth,rpc}.proto \
    || wrong "protoc can't read the protocol"
  touch stubs/etcd/__init__.py # Otherwise Debian's `etcd` package, a dependency of Patroni, takes precedence.
  export PYTHONPATH=$PWD/stubs:$beside/probe
}
