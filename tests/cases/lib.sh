# Helpers for the scripts in this directory, each of which runs a scenario with real `quorate serve` processes. Usage:
# CASE QUORATE. A case runs in a temporary directory. It exits with 0 on success, and otherwise with 1 and a description
# of the failure.
set -uo pipefail
quorate=$(realpath "$1")
support=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../support")
where=$(mktemp -d)
# Reserve a block of ports below the ephemeral range, for cases that run without tests/isolated. A lock on a directory
# is the reservation; it ends with the case's processes.
for ((block = $$; block < $$ + 100; ++block)); do
  port=$((10000 + block % 100 * 20))
  (umask 022 && mkdir -p "/tmp/quorate-ports-$port") && exec {reservation}<"/tmp/quorate-ports-$port" || continue
  flock --nonblock "$reservation" && [[ -z $(ss -Htan "sport >= :$port and sport < :$((port + 20))") ]] && break
  exec {reservation}<&-
done
declare -A process=()
others=()
trap 'end_all; cd /; rm -rf "$where"' EXIT
cd "$where" || exit 1

right() {
  echo "right: $*"
  exit 0
}

wrong() {
  echo "wrong: $*" >&2
  tail -n 20 ./*.log >&2
  exit 1
}

end_all() {
  local all=("${process[@]}" ${others[@]+"${others[@]}"})
  ((${#all[@]} == 0)) || kill -9 "${all[@]}" 2>/dev/null
  wait 2>/dev/null
}

# within SECONDS command...: retries the command until it succeeds. SECONDS is enough on an idle machine. The timeout
# only guards against a hang, so it is a minute longer.
within() {
  local end=$((SECONDS + $1 + 60))
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || return 1
    sleep 0.1
  done
}

# address I, http I: print the listen addresses of node n<I>.
address() { echo "127.0.0.1:$((port + $1))"; }
http() { echo "127.0.0.1:$((port + 10 + $1))"; }

# shown I PATH: prints the HTTP response of n<I> for PATH, including the status.
shown() {
  local at
  at=$(http "$1")
  (exec 3<>"/dev/tcp/${at/://}" && printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3 && timeout 3 cat <&3) 2>/dev/null
}

# start I option...: starts node n<I>, by default with its data in d<I> and its log in n<I>.log.
# An option with an empty value, such as --seeds '', is omitted together with its default.
start() {
  local i=$1 all=() name value
  shift
  while read -r name value; do
    [[ " $* " == *" --$name "* ]] || all+=("--$name" "$value")
  done <<END
name n$i
listen $(address "$i")
http $(http "$i")
data-dir d$i
seeds $(address 1),$(address 2),$(address 3)
END
  for value in "$@"; do
    if [[ -n $value ]]; then all+=("$value"); else all=("${all[@]:0:${#all[@]}-1}"); fi
  done
  "$quorate" serve "${all[@]}" 2>>"n$i.log" &
  process[$i]=$!
}

# freeze I: pauses n<I>, and waits until all its threads have stopped; until then, the node still answers.
freeze() {
  kill -STOP "${process[$1]}"
  within 0 is_frozen "$1" || wrong "n$1 doesn't stop"
}
is_frozen() { [[ $(ps -L -o state= -p "${process[$1]}" | sort -u) == T ]]; }

# stop I: shuts n<I> down gracefully. crash I: kills it.
stop() { end_with TERM "$1"; }
crash() { end_with KILL "$1"; }
end_with() {
  kill "-$1" "${process[$2]}" 2>/dev/null
  wait "${process[$2]}" 2>/dev/null
  unset "process[$2]"
}

# cluster option...: starts three members, n1 to n3, and makes them the default of `quorate` commands.
cluster() {
  local i
  for i in 1 2 3; do start "$i" "$@"; done
  found --set warm_spares=0
}

# found option...: bootstraps a cluster on n1 that admits joining nodes immediately.
found() {
  QUORATE_ADDRESS=$(address 1),$(address 2),$(address 3)
  export QUORATE_ADDRESS
  within 20 "$quorate" bootstrap "$(address 1)" --set stabilization=0s --set pairing_wait=1s "$@" --timeout 2s \
    || wrong "no cluster can be founded"
  within 20 "$quorate" status --check --timeout 2s || wrong "the cluster doesn't become healthy"
}

# Prints the number of the leader.
leader() { "$quorate" status | awk '/^LEADER/ { print substr($NF, 2) }'; }

# Builds slow.so from tests/support/slow_disk.c.
slow_disk() {
  cc -shared -fPIC -o slow.so "$support/slow_disk.c" -ldl || wrong "slow.so doesn't compile"
}
