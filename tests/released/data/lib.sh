# Helpers for the scripts in this directory. Usage: SCRIPT QUORATE LEDGER, where LEDGER is examples/ledger.
archive=$(realpath "${0%/*}")/0.4.0.tar.gz
ledger=$(realpath "$2")
. "${0%/*}/../../cases/lib.sh"
port=7940 # The data contains the addresses of the nodes.

# The data contains no certificates, so each run creates its own. Commands use that of an operator by default.
"$quorate" cert ca --cluster quorate >/dev/null || wrong "no CA can be created"
for subject in node:n{1..5} operator:admin client:web; do
  "$quorate" cert "${subject%:*}" "${subject#*:}" >/dev/null || wrong "no certificate can be created for $subject"
done
export QUORATE_TLS_CA=ca.pem QUORATE_TLS_CERT=admin.pem QUORATE_TLS_KEY=admin.key QUORATE_TIMEOUT=60s
QUORATE_ADDRESS=$(address 1),$(address 2),$(address 3)
export QUORATE_ADDRESS

# as NAME command...: runs the command with that certificate.
as() { QUORATE_TLS_CERT=$1.pem QUORATE_TLS_KEY=$1.key "${@:2}"; }

# must argument...: runs `quorate`, and fails the script if it fails.
must() { "$quorate" "$@" >said 2>&1 || wrong "'quorate $*' fails: $(<said)"; }

# member I option...: starts n<I> in the zone z<I>.
member() { as "n$1" start "$1" --zone "z$1" "${@:2}"; }
healthy() { within 60 "$quorate" status --check --timeout 2s || wrong "the cluster isn't healthy: $("$quorate" status 2>&1)"; }

# start_ledger I: starts the ledger as the worker n<I>.
start_ledger() {
  QUORATE_TLS_CERT=n$1.pem QUORATE_TLS_KEY=n$1.key "$ledger" --name "n$1" --role worker --listen "$(address "$1")" \
    --seeds "$QUORATE_ADDRESS" --work-lease 2s --http off --api "$(address 9)" 2>>"n$1.log" &
  process[$1]=$!
}

# all_keys REVISION: prints every key and value at that revision, including internal keys.
all_keys() { "$quorate" kv get '' --prefix --rev "$1" --json | jq -S '.entries'; }
