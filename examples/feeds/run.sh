#!/usr/bin/env bash
# run.sh [FEEDS]: starts three service processes in a temporary directory, adds feeds, kills one process, updates the
# feeds, and waits until both survivors serve all updates.
set -euo pipefail
program=$(realpath "${1:-build/release/examples/feeds}")
base=${QUORATE_FEEDS_PORT:-7440}
names=(ada ben cyd dan eve fay gus hal)

where=$(mktemp -d)
declare -A process
trap 'kill -9 "${process[@]}" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$where"' EXIT
cd "$where"

nodes=n1=127.0.0.1:$((base + 1)),n2=127.0.0.1:$((base + 2)),n3=127.0.0.1:$((base + 3))
start() { # NUMBER
  local n=$1
  "$program" --name "n$n" --cluster-name feeds --initial-nodes "$nodes" --data-dir "n$n" --process-ttl 3s \
    --http "127.0.0.1:$((base + 10 + n))" 2>"n$n.log" &
  process[$n]=$!
}

say() {
  printf '%s\n' "$*"
}

# Sends a request to one process.
ask_at() { # NUMBER PATH [CURL OPTION...]
  curl --silent --fail --max-time 15 "${@:3}" "http://127.0.0.1:$((base + 10 + $1))$2"
}

# Sends the request to each process in turn until one responds.
ask() { # PATH [CURL OPTION...]
  local path=$1 n
  shift
  for _ in $(seq 300); do
    for n in 1 2 3; do
      ask_at "$n" "$path" "$@" && return
    done
    sleep 0.1
  done
  say "nobody answers $path"
  return 1
}

# Waits until COUNT processes own shards and every shard has an owner.
await_holders() { # COUNT
  local state
  for _ in $(seq 600); do
    state=$(ask /state)
    [[ $(grep -o '"n[123]"' <<<"$state" | sort -u | wc -l) == "$1" && $state != *'""'* ]] && return
    sleep 0.1
  done
  say "not $1 processes share the work: $state"
  return 1
}

publish() { # TEXT: the new content of all feeds
  local name
  mkdir -p site
  for name in "${names[@]}"; do echo "$name: $1" >"site/$name"; done
}

# Waits until each listed process returns TEXT for every feed, whichever process owns the feed.
await_news() { # TEXT NUMBER...
  local name n
  for n in "${@:2}"; do
    for name in "${names[@]}"; do
      until [[ $(ask_at "$n" "/feeds/$name") == "$name: $1" ]]; do sleep 0.2; done
    done
  done
}

publish hello
python3 -m http.server --bind 127.0.0.1 --directory site "$((base + 10))" >site.log 2>&1 &
process[site]=$!
start 1
start 2
start 3
await_holders 3
say "three processes share the work: $(ask /state)"
for name in "${names[@]}"; do
  ask "/feeds/$name" --request PUT --data "http://127.0.0.1:$((base + 10))/$name" >/dev/null
done
await_news hello 1 2 3
say "each of them answers for all feeds"

kill -9 "${process[2]}"
publish "one of us is gone"
await_news "one of us is gone" 1 3
await_holders 2
say "n2 was killed, and the others answer for its feeds: $(ask /state)"
start 2
await_holders 3
say "n2 is back: $(ask /state)"

for n in 1 2 3; do
  kill "${process[$n]}"
  wait "${process[$n]}"
  start "$n"
  await_holders 3
done
publish "all of us are new"
await_news "all of us are new" 1 2 3
say "each was restarted in turn, and the feeds go on"
