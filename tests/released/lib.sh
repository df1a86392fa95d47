# Helpers for the scripts in this directory, each of which tests an upgrade or a downgrade with real processes.
# Usage: CASE QUORATE, where QUORATE is the new build. See tests/cases/lib.sh for more helpers.
old_release=0.7.0
old_level=8
new_level=9
old=$(realpath "${0%/*}/../..")/build/released/$old_release/quorate
[[ -x $old ]] || { echo "wrong: $old is missing; run scripts/build-release $old_release" >&2 && exit 1; }
. "${0%/*}/../cases/lib.sh"
new=$quorate
writers=()

# of old|new command...: runs the command with that build.
of() {
  local -n build=$1
  shift
  quorate=$build "$@"
}

# await_exit PID NAME: like `wait`, but fails the script if the process hangs.
await_exit() {
  within 30 has_exited "$1" 2>/dev/null || wrong "$2 doesn't exit: $(ps -o pid,stat,wchan,args -p "$1" --ppid "$1")"
  wait "$1" 2>/dev/null
}
has_exited() { ! kill -0 "$1"; }

# Replaces the function of tests/cases/lib.sh, so that `stop` and `crash` report a node that hangs.
end_with() {
  kill "-$1" "${process[$2]}" 2>/dev/null
  await_exit "${process[$2]}" "n$2"
  unset "process[$2]"
}

# Snapshots are taken often, so that each build reads those of the other.
often=(--snapshot-entries 60 --snapshot-log-ratio 0)

# begin_load: starts clients that write keys sequentially and record the acknowledged writes.
begin_load() {
  local writer
  for writer in a b c; do
    for ((i = 1; ; i++)); do
      [[ ! -e enough ]] || break
      "$old" kv put "$writer$i" "of-$writer$i" >/dev/null 2>>load.log && echo "$writer$i of-$writer$i" >>"known-$writer"
    done &
    writers+=($!)
  done
  others+=("${writers[@]}")
}

has_load() { (($(cat known-* | wc -l) >= $1)); }

# end_load: stops the clients, and checks that every acknowledged write is stored.
end_load() {
  local all lost writer
  within 30 has_load 100 || wrong "hardly any write is acknowledged"
  touch enough
  for writer in "${writers[@]}"; do await_exit "$writer" "a writer"; done
  all=$(cat known-* | wc -l)
  lost=$(comm -23 <(sort known-*) <("$new" kv get '' --prefix | sort))
  [[ -z $lost ]] || wrong "of $all acknowledged writes are lost or wrong: ${lost//$'\n'/, }"
}

# level: prints the cluster's feature level.
level() { "$new" status | sed -n 's/^VERSION.*feature level //p'; }
has_level() { [[ $(level) == "$1" ]]; }

healthy() { within 20 "$new" status --check --timeout 2s || wrong "the cluster isn't healthy 20 s after $*"; }
