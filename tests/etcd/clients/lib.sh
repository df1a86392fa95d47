# Shared by the scripts beside it, in each of which a real client of etcd uses a cluster: CASE PROGRAM.
# PROGRAM is `quorate`. With `etcd` it is three of its servers, which shows that the case is right.
# See tests/cases/lib.sh for the rest.
beside=$(realpath "${BASH_SOURCE[0]%/*}")
. "$beside/../../cases/lib.sh"
python=/usr/bin/python3 # Debian's, which has the packages.

endpoint() { echo "127.0.0.1:$((port + 5 + $1))"; }

# certificates: for three nodes, the operator `jo`, as whom `quorate` asks, and the client `web`.
certificates() {
  local i
  "$quorate" cert ca --cluster quorate --out ca >/dev/null || wrong "no authority can be made"
  for i in 1 2 3; do "$quorate" cert node "n$i" --ca-dir ca --host 127.0.0.1 >/dev/null; done
  "$quorate" cert operator jo --ca-dir ca >/dev/null
  "$quorate" cert client web --ca-dir ca >/dev/null
  export QUORATE_TLS_CA=ca/ca.pem QUORATE_TLS_CERT=jo.pem QUORATE_TLS_KEY=jo.key
}

# rights_for PREFIX: switches rights on. The user `app`, with the password `open-sesame`, has the keys that begin so.
rights_for() {
  {
    "$quorate" user add root --password-stdin <<<root-secret && "$quorate" user grant root root &&
      "$quorate" user add app --password-stdin <<<open-sesame && "$quorate" role add app &&
      "$quorate" role grant app "$1" --prefix && "$quorate" user grant app app && "$quorate" auth enable
  } >said 2>&1 || wrong "rights aren't switched on: $(<said)"
}

# serve I option...: node n<I>, which clients of etcd find at its endpoint.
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

# three_nodes: `etcdctl` uses all of them unless it is told otherwise. With RIGHTS=PREFIX or `all` in the
# environment, rights are on, and $LOGIN has the name and the password of a user who has these keys.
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

# real_etcd DIRECTORY option...: one member at the fourth endpoint, which `of_etcd` asks.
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

# all_of command: the revision, keys and leases that `etcdctl` or `of_etcd` finds, in a form that can be compared.
all_of() {
  local lease
  "$@" get '' --prefix -w json | jq -cS '.header.revision, .kvs[]?'
  for lease in $("$@" lease list | tail -n +2 | sort); do
    "$@" lease timetolive "$lease" --keys | sed 's/ remaining([0-9]*s),//'
  done
}

# The number of the node that leads, as etcd's clients see it.
leads() {
  local at
  at=$(etcdctl endpoint status -w json 2>/dev/null |
    jq -r '.[] | select(.Status.leader == .Status.header.member_id).Endpoint')
  echo $((${at##*:} - port - 5))
}

# in_a_line command...: what it says, errors included, with single spaces.
in_a_line() {
  local said
  said=$("$@" 2>&1 </dev/null | tr '\n' ' ' | tr -s ' ')
  echo "${said% }"
}

# is "WORDS" command...: the command says these words and no others.
is() {
  local expected=$1 said
  shift
  said=$(in_a_line "$@")
  [[ $said == "$expected" ]] || wrong "'$*' says '$said', not '$expected'"
}

# says "REGEX" command...: it says what matches.
says() {
  local expected=$1 said
  shift
  said=$(in_a_line "$@")
  [[ $said =~ $expected ]] || wrong "'$*' says '$said', which doesn't match '$expected'"
}

# part "FILTER" command...: of what the command says in JSON.
part() {
  local filter=$1
  shift
  "$@" -w json | jq -r "$filter"
}

# txn LINE...: comparisons, an empty line, what is done if they hold, an empty line, and what otherwise.
txn() { printf '%s\n' "$@" '' '' | etcdctl txn; }

# meanwhile NAME command...: it goes on, and says what it says in the file NAME.
meanwhile() {
  local name=$1
  shift
  "$@" >"$name" 2>&1 </dev/null &
  process[$name]=$!
}

# heard NAME LINES: waits until the file has so many.
heard() { within 10 has_lines "$@" || wrong "'$1' has only: $(<"$1")"; }
has_lines() { (($(wc -l <"$1") >= $2)); }

# stubs: the protocol's messages for Python, from the project's own definitions.
project=$(realpath "$beside/../../..")
stubs() {
  mkdir -p stubs
  protoc --proto_path="$project" --python_out=stubs "$project"/etcd/proto/{kv,auth,rpc}.proto \
    || wrong "protoc can't read the protocol"
  touch stubs/etcd/__init__.py # Else Debian's package of the same name, which Patroni brings, goes first.
  export PYTHONPATH=$PWD/stubs:$beside/probe
}
