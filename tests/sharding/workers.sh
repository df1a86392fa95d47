# Processes of `shard_worker`, which share 12 shards. To be sourced behind tests/cases/lib.sh.
worker=$(realpath "$2")
declare -A workers=() former_lines=()

# work NAME option...: a process that shares the work of the cluster at $QUORATE_ADDRESS. What it says is in NAME.said,
# behind what a former one of that name has said.
work() { work_within "$1" --cluster "$QUORATE_ADDRESS" --work-lease 2s "${@:2}"; }

# work_within NAME option...: likewise, with a node of its own.
work_within() {
  local name=$1
  shift
  [[ ! -e $name.said ]] || former_lines[$name]=$(wc -l <"$name.said")
  "$worker" --name "$name" "$@" >>"$name.said" 2>>"$name.log" &
  workers[$name]=$!
  others+=($!)
}

# end SIGNAL NAME: it is gone when this returns.
end() {
  kill "-$1" "${workers[$2]}"
  wait "${workers[$2]}" 2>/dev/null
}

# has NAME: how many shards its user works on. A former one that was killed has never said that its own ended.
has() {
  awk -v former="${former_lines[$1]:-0}" '
    NR <= former { next }
    $2 == "begins" { has[$3] = 1 }
    $2 == "ends" { delete has[$3] }
    END { print length(has) }' "$1.said"
}

# share NAME=COUNT...: whether each has as many.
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

# moved: how often a shard has begun or ended.
moved() { cat ./*.said | grep -vc refused; }

# await_answers SECONDS NAME...: each of them gets answers for all keys, from now on.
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

# check_calls answered [ERROR...]: each call is handled once at most, in the order of its caller, and ends with one of
# these. Only `outcome_unknown` says nothing of whether it was handled. Tokens tell the holders apart. There may be more
# calls meanwhile.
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
