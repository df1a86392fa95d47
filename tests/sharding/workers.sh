# Helpers for `shard_worker` processes, which share 12 shards. Source this file after tests/cases/lib.sh.
worker=$(realpath "$2")
declare -A workers=() former_lines=()

# work NAME option...: starts a worker for the cluster at $QUORATE_ADDRESS. Its output is appended to NAME.said.
work() { work_within "$1" --cluster "$QUORATE_ADDRESS" --process-ttl 2s "${@:2}"; }

# work_within NAME option...: like `work`, with an embedded node.
work_within() {
  local name=$1
  shift
  [[ ! -e $name.said ]] || former_lines[$name]=$(wc -l <"$name.said")
  "$worker" --name "$name" "$@" >>"$name.said" 2>>"$name.log" &
  workers[$name]=$!
  others+=($!)
}

# end SIGNAL NAME: signals the process and waits until it has exited.
end() {
  kill "-$1" "${workers[$2]}"
  wait "${workers[$2]}" 2>/dev/null
}

# has NAME: prints the number of shards that the worker owns. Skips the output of earlier processes of that name,
# because a killed process never logs the release of its shards.
has() {
  awk -v former="${former_lines[$1]:-0}" '
    NR <= former { next }
    $2 == "begins" { has[$3] = 1 }
    $2 == "ends" { delete has[$3] }
    END { print length(has) }' "$1.said"
}

# share NAME=COUNT...: whether each worker owns COUNT shards.
share() {
  local each
  for each in "$@"; do [[ $(has "${each%=*}") == "${each#*=}" ]] || return 1; done
}

# await_share SECONDS NAME=COUNT...
await_share() {
  local each now=
  within "$1" share "${@:2}" && return
  for each in "${@:2}"; do now+=" ${each%=*}=$(has "${each%=*}")"; done
  wrong "after $1 s the shards are at$now, and not at ${*:2}"
}

# moved: prints the total number of shard acquisitions and releases.
moved() { cat ./*.said | grep -vc refused; }

# await_answers SECONDS NAME...: waits until each worker has received a new reply for every key.
await_answers() {
  local name key
  for name in "${@:2}"; do
    for key in key{0..7}; do
      within "$1" answered_since "$(grep -c "^answered $key" "$name.said")" "$name" "$key" \
        || wrong "$name gets no answer for $key within $1 s: $(grep " $key " "$name.said" | tail -n 3)"
    done
  done
}
answered_since() { (($(grep -c "^answered $3" "$2.said") > $1)); }

# check_calls answered [ERROR...]: checks that each call is handled at most once, in its caller's order, and has one of
# the listed outcomes. Only `outcome_unknown` leaves open whether the call was handled. Fencing tokens identify the
# owners. Calls may continue during the check.
check_calls() {
  local faults
  grep -hE '^[a-z_]+ key' ./*.said | grep -v '^handled' >ends
  grep -h '^handled key' ./*.said | sort -s -n -k 5,5 >handled
  faults=$(awk -v may=" $* " '
    FILENAME == "handled" {
      if ($4 + 0 <= last[$2, $3]) print "late or once more:", $0
      last[$2, $3] = $4 + 0
      handled[$2, $3, $4] = 1
      next
    }
    !index(may, " " $1 " ") { print }
    $1 != "outcome_unknown" && ($1 == "answered") != (($2, $3, $4) in handled) { print "another end than it says:", $0 }
  ' handled ends)
  [[ -z $faults ]] || wrong "calls don't go as they should: $(head -n 5 <<<"$faults")"
}
