# Helpers for the scripts in this directory, each of which tests an upgrade or a downgrade with real processes.
# Usage: CASE QUORATE RELEASE, where QUORATE is the new build and RELEASE is the version of the old one.
# See tests/cases/lib.sh for more helpers.
released=$(realpath "${0%/*}/../released")/quorate-$2.xz
built=$(realpath "${0%/*}/../..")/build/released/$2/quorate
. "${0%/*}/../cases/lib.sh"
new=$quorate
old=$where/quorate-$2
declare -A levels=([0.1.0]=2 [0.2.0]=3 [0.3.0]=4 [0.4.0]=5 [0.5.0]=6 [0.6.0]=7)
old_level=${levels[$2]}
new_level=8
if [[ -f $released ]]; then
  xz -dc "$released" >"$old" && chmod +x "$old" || wrong "the released build can't be unpacked"
else
  old=$built
  [[ -x $old ]] || { echo "wrong: $old is missing; run scripts/build-release $2" >&2 && exit 1; }
fi
writers=()

# of old|new command...: runs the command with that build.
of() {
  local -n build=$1
  shift
  quorate=$build "$@"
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

# stored: prints the load's keys that the cluster holds, one key and value per line.
stored() {
  if (($(level) >= 3)); then
    "$new" kv get '' --prefix
  else
    cut -d ' ' -f 1 known-* | xargs -P 4 -I{} sh -c 'echo "{} $("$0" kv get {})"' "$old"
  fi
}

# end_load: stops the clients, and checks that every acknowledged write is stored.
end_load() {
  local all lost
  within 30 has_load 100 || wrong "hardly any write is acknowledged"
  touch enough
  wait "${writers[@]}"
  all=$(cat known-* | wc -l)
  lost=$(comm -23 <(sort known-*) <(stored | sort))
  [[ -z $lost ]] || wrong "of $all acknowledged writes are lost or wrong: ${lost//$'\n'/, }"
}

# level: prints the cluster's feature level.
level() { "$new" status | sed -n 's/^VERSION.*feature level //p'; }
has_level() { [[ $(level) == "$1" ]]; }

healthy() { within 20 "$new" status --check --timeout 2s || wrong "the cluster isn't healthy 20 s after $*"; }

# lacks_ranges TEXT: checks that a feature missing from 0.1.0 is refused, eventually with a message containing TEXT. A
# restarted node is healthy shortly before the node table records its new build.
lacks_ranges() {
  local end=$((SECONDS + 10))
  ((old_level < 3)) || return 0
  while ! "$new" kv ls 2>said >/dev/null; do
    grep -q feature_level_too_low said || wrong "a range is refused for another reason: $(<said)"
    grep feature_level_too_low said | grep -q "$1" && return 0
    ((SECONDS < end)) || wrong "a range is refused, but not with '$1': $(<said)"
    sleep 0.1
  done
  wrong "ranges are answered at feature level $(level)"
}
