# Helpers for the scripts in this directory. Usage: SCRIPT QUORATE EXAMPLE..., where the examples host the entities in
# the data of $release. A release's further archives have a $variant.
archive=$(realpath "${0%/*}")/$release${variant:+-$variant}.tar.gz
example=${2:+$(realpath "$2")}
. "${0%/*}/../../cases/lib.sh"
port=7940 # The data contains the addresses of the nodes.
new_level=9
ttl_option=--process-ttl

# since RELEASE: whether the data is of that release or a later one.
since() { printf '%s\n' "$1" "$release" | sort -CV; }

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

# member I option...: starts n<I>, in the zone z<I> if the release has zones.
member() {
  local zone=()
  ! since 0.4.0 || zone=(--zone "z$1")
  as "n$1" start "$1" "${zone[@]}" "${@:2}"
}
healthy() { within 60 "$quorate" status --check --timeout 2s || wrong "the cluster isn't healthy: $("$quorate" status 2>&1)"; }

has_new_level() { [[ $("$quorate" status --json --timeout 2s | jq .feature_level) == "$new_level" ]]; }
reaches_new_level() { within 60 has_new_level || wrong "the feature level isn't $new_level: $("$quorate" status 2>&1)"; }

# start_example I option...: starts the example as the worker n<I>.
start_example() {
  QUORATE_TLS_CERT=n$1.pem QUORATE_TLS_KEY=n$1.key "$example" --name "n$1" --role worker --listen "$(address "$1")" \
    --seeds "$QUORATE_ADDRESS" "$ttl_option" 2s --http off --api "$(address 9)" "${@:2}" 2>>"n$1.log" &
  process[$1]=$!
}

# all_keys REVISION: prints every key and value at that revision, including internal keys.
all_keys() { "$quorate" kv get '' --prefix --rev "$1" --json | jq -S '.entries'; }

# send I IDEMPOTENCY-KEY PATH JSON curl-option...: prints the response of the example n<I>.
send() {
  curl -s --noproxy '*' --cacert ca.pem --cert "$QUORATE_TLS_CERT" --key "$QUORATE_TLS_KEY" --connect-to "n$1::$(address 9)" \
    -H "Idempotency-Key: $2" -H 'Content-Type: application/json' -d "$4" "${@:5}" "https://n$1/$3"
}

# request I IDEMPOTENCY-KEY PATH JSON: like send, but retries until the request succeeds.
request() { send "$@" --fail --retry 60 --retry-delay 1 --retry-all-errors; }

# prints PATTERN argument...: checks that a line of the command's output matches.
prints() {
  must "${@:2}"
  grep -Eq "$1" said || wrong "'quorate ${*:2}' doesn't print '$1': $(<said)"
}

# shows SET KEY TEXT: waits until the entity has the text in its state.
shows() { within 60 has_state "$@" || wrong "$1/$2 lacks $3: $("$quorate" entity show "$1" "$2" 2>&1)"; }
has_state() { "$quorate" entity show "$1" "$2" | grep "^state " | grep -F "$3"; }

start_members() {
  local i
  for i in 1 2 3; do member $i --initial-nodes "n1=$(address 1),n2=$(address 2),n3=$(address 3)" "$@"; done
  healthy
}

# provision_members option...: like start_members, for the releases before 0.4.0.
provision_members() {
  local i
  for i in 1 2 3; do member $i "$@"; done
  within 20 "$quorate" provision "$(address 1)" --set stabilization=0s --set pairing_wait=1s --timeout 2s \
    || wrong "no cluster can be founded"
  healthy
}

charges() { "$quorate" queue ls payments waiting | grep -o 'charge/[^ ]*'; }
has_charges() { (($(charges | wc -l) == $1)); }

# place ORDER CHARGES: orders one tea from the saga n4, and waits until that many charges are waiting.
place() {
  request 4 "$1" "orders/$1/place" '{"wanted": {"tea": 1}, "cents": 5, "timeout_ms": 600000}' || wrong "the saga fails"
  within 60 has_charges "$2" || wrong "the order $1 isn't charged"
  must entity rm orders "$1" --reminder timeout # It would be overdue in the test, and race with the payment.
}

# record_keys: saves the backup's revision, and the keys at that revision.
record_keys() {
  "$quorate" backup show backup --json | jq .revision >revision
  all_keys "$(<revision)" >keys.json || wrong "the keys can't be read"
}

# write_archive FILE...
write_archive() {
  tar -c --owner=0 --group=0 --numeric-owner "$@" | gzip -9n >"$archive"
  right "$archive has $(wc -c <"$archive") bytes"
}

stop_after_snapshots() {
  local i
  for i in {1..45}; do must kv put filler "$i"; done
  for i in 1 2 3; do stop $i; done
}

require_snapshots() {
  local i
  for i in 1 2 3; do compgen -G "d$i/image-*" >/dev/null || wrong "n$i has no snapshot"; done
}

# oversized_transaction: prints the input of `kv txn` for an entry that exceeds the frames of 0.3.0.
oversized_transaction() {
  local key marker=END-OF-THE-ENTRY # Twice in the value, because a block of the log file may end inside the marker.
  echo
  for key in 1 2 3 4 5 6 7; do put_line "$key" $((2097152 - 7)); done
  put_line 8 $((2097152 - 68 - 2 * ${#marker})) "$marker$marker"
}
put_line() { printf 'put %s ' "$1" && head -c "$2" /dev/zero | tr '\0' x && echo "${3:-}"; }

# archive_with_undelivered_reply CHARGE KEY-PREFIX...: cancels the charge, whose reply stays in the paused order's inbox. Then
# checks that the entities have keys with each prefix, crashes all processes, and writes the archive.
archive_with_undelivered_reply() {
  local i part
  must entity pause orders
  must queue cancel payments "$1"
  must backup save backup
  crash 4
  record_keys
  for part in "${@:2}"; do prints "$part" kv ls _quorate/1/entities/; done
  for i in 1 2 3; do crash $i; done
  write_archive d1 d2 d3 backup revision keys.json
}

unpack() { tar -xf "$archive" || wrong "the data can't be unpacked"; }

check_keys() {
  # A later build may add fields to an entry.
  all_keys "$(<revision)" | jq --slurpfile old keys.json 'map(with_entries(select(.key | in($old[0][0]))))' \
    | diff keys.json - >said || wrong "the keys differ from those of $release: $(<said)"
}

# check_archive: runs the script's check_contents on the data directories, and then on the restored backup.
check_archive() {
  unpack
  # n3 starts late, so its zone can only come from the data.
  member 1
  member 2
  ! since 0.4.0 || prints ' n3 .* z3' node ls
  member 3
  healthy
  reaches_new_level
  check_keys
  check_contents
  for i in 1 2 3; do crash $i; done

  rm -r d1
  must backup restore backup --name n1 --data-dir d1 --listen "$(address 1)" --keep-revision
  member 1
  check_keys
  must backup resume
  check_contents
  right "the data directories and the backup of $release have what was stored"
}
