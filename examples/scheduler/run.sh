#!/usr/bin/env bash
# run.sh [SCHEDULER]: starts three scheduler processes in a temporary directory, submits jobs, kills the process that
# runs a long job, and waits until another process has completed that job.
set -euo pipefail
program=$(realpath "${1:-build/release/examples/scheduler}")
base=${QUORATE_SCHEDULER_PORT:-7540}

where=$(mktemp -d)
declare -A process
trap 'kill -9 "${process[@]}" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$where"' EXIT
cd "$where"

nodes=n1=127.0.0.1:$((base + 1)),n2=127.0.0.1:$((base + 2)),n3=127.0.0.1:$((base + 3))
for n in 1 2 3; do
  "$program" --name "n$n" --initial-nodes "$nodes" --data-dir "n$n" --process-ttl 3s --http off \
    --web "127.0.0.1:$((base + 10 + n))" 2>"n$n.log" &
  process[$n]=$!
done

# Sends the request to each process in turn until one responds.
ask() { # PATH [CURL OPTION...]
  local path=$1 n
  shift
  for _ in $(seq 300); do
    for n in 1 2 3; do
      curl --silent --fail --max-time 5 "$@" "http://127.0.0.1:$((base + 10 + n))$path" && return
    done
    sleep 0.1
  done
  echo "nobody answers $path" >&2
  tail n?.log >&2
  return 1
}

# Waits until a line of the job list matches PATTERN.
await_line() { # PATTERN
  for _ in $(seq 600); do
    ask /jobs | grep "$1" && return
    sleep 0.1
  done
  echo "there is no '$1': $(ask /jobs)" >&2
  return 1
}

for i in $(seq 20); do ask "/jobs/short$i" --request PUT --data "echo $i" >/dev/null; done
ask "/schedules/clock?rule=every%201s" --request PUT --data date >/dev/null
ask /jobs/long --request PUT --data "until test -e '$where/end'; do sleep 0.1; done; echo done" >/dev/null
holder=$(await_line "^long runs" | grep -o 'n[123]')
echo "the long job runs at $holder, which is killed"
kill -9 "${process[${holder#n}]}"
touch end
await_line "^long done"
await_line "^short20 done"
await_line "^clock@[0-9]* done" | head -1
echo "the others have done all jobs"
