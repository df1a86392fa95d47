# Helpers that control `lease_holder` processes through their stdin and stdout. Source this file after
# tests/cases/lib.sh.
holder=$(realpath "$2")
declare -A holders=() ears=() mouths=()
heard=

# begin NAME argument...: starts a process that connects to the cluster.
begin() {
  local name=$1 from to
  shift
  mkfifo "$name.in" "$name.out"
  "$holder" "$QUORATE_ADDRESS" "$@" <"$name.in" >"$name.out" 2>>"$name.log" &
  holders[$name]=$!
  others+=($!)
  exec {to}>"$name.in" {from}<"$name.out"
  mouths[$name]=$to
  ears[$name]=$from
}

# tell NAME: makes the process take its next step.
tell() { echo >&"${mouths[$1]}"; }

# hears NAME PATTERN SECONDS: skips to the next output line that matches, and stores it in $heard.
hears() {
  local end=$((SECONDS + $3 + 1))
  while ((SECONDS < end)); do
    IFS= read -r -t 0.5 -u "${ears[$1]}" heard || continue
    # shellcheck disable=SC2053 # Pattern matching is intended.
    [[ $heard == $2 ]] && return 0
  done
  return 1
}
