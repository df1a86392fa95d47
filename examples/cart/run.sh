#!/usr/bin/env bash
# run.sh [CART]: starts three shop processes in a temporary directory and restarts them in turn, the last with SIGKILL,
# while customers add items to their carts. Every confirmed item must be in its cart afterwards.
set -euo pipefail
program=$(realpath "${1:-build/release/examples/cart}")
base=${QUORATE_CART_PORT:-7470}
customers=(ada ben cyd dan eve fay)

where=$(mktemp -d)
declare -A process
trap '{ kill -9 "${process[@]}"; wait; } 2>/dev/null || true; rm -rf "$where"' EXIT
cd "$where"

nodes=n1=127.0.0.1:$((base + 1)),n2=127.0.0.1:$((base + 2)),n3=127.0.0.1:$((base + 3))
start() { # NUMBER
  local n=$1
  "$program" --name "n$n" --cluster-name cart --initial-nodes "$nodes" --data-dir "n$n" --process-ttl 3s \
    --http off --api "127.0.0.1:$((base + 10 + n))" 2>"n$n.log" &
  process[$n]=$!
}

# Sends the request to each process in turn until one responds.
ask() { # PATH [CURL OPTION...]
  local path=$1 n
  shift
  for _ in $(seq 300); do
    for n in 1 2 3; do
      curl --silent --fail --max-time 15 "$@" "http://127.0.0.1:$((base + 10 + n))$path" && return
    done
    sleep 0.1
  done
  printf 'nobody answers %s\n' "$path"
  return 1
}

shop() { # CUSTOMER: adds items one at a time
  local item=0
  while [[ ! -e closed ]]; do
    item=$((item + 1))
    ask "/carts/$1/item$item" --request PUT --data "$item" >/dev/null
    printf '"item%d":%d\n' "$item" "$item" >>"$1.confirmed"
  done
}

start 1
start 2
start 3
ask /carts/ada >/dev/null
for customer in "${customers[@]}"; do
  touch "$customer.confirmed"
  shop "$customer" &
  process[$customer]=$!
done
for n in 1 2 3; do
  if ((n == 3)); then
    kill -9 "${process[$n]}"
  else
    kill "${process[$n]}"
  fi
  wait "${process[$n]}" 2>/dev/null || true
  start "$n"
  before=$(wc -l <ada.confirmed)
  until (($(wc -l <ada.confirmed) > before + 5)) && curl --silent --fail "http://127.0.0.1:$((base + 10 + n))/carts/ada" >/dev/null; do
    sleep 0.1
  done
  printf 'n%d was restarted, and customers go on\n' "$n"
done
touch closed
for customer in "${customers[@]}"; do wait "${process[$customer]}"; done

for customer in "${customers[@]}"; do
  ask "/carts/$customer" | tr -d '{}' | tr , '\n' | sort >"$customer.cart"
  sort "$customer.confirmed" | diff - "$customer.cart"
done
printf 'all %d items are in their carts\n' "$(cat ./*.confirmed | wc -l)"
