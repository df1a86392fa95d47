# Shared by the scripts beside it, each of which is a situation on real machines, played with real
# processes of `quorate serve`: CASE QUORATE. It works in a directory of its own, and ends with 0
# if the product behaves right, else with 1 and a sentence on what it did.
set -uo pipefail
quorate=$(realpath "$1")
where=$(mktemp -d)
# Below those that the kernel gives to clients, and apart from those of a case that runs beside it.
for ((block = $$; block < $$ + 100; ++block)); do
  port=$((10000 + block % 1100 * 20))
  [[ -n $(ss -Htan "sport >= :$port and sport < :$((port + 20))") ]] || break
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

# within SECONDS command...: tries it until it succeeds.
within() {
  local end=$((SECONDS + $1))
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || return 1
    sleep 0.1
  done
}

# address I, http I: where node n<I> listens.
address() { echo "127.0.0.1:$((port + $1))"; }
http() { echo "127.0.0.1:$((port + 10 + $1))"; }

# shown I PATH: what n<I> answers there by HTTP, with its status.
shown() {
  local at
  at=$(http "$1")
  (exec 3<>"/dev/tcp/${at/://}" && printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3 && timeout 3 cat <&3) 2>/dev/null
}

# start I option...: node n<I> with its data in d<I> and its log in n<I>.log, unless an option says otherwise.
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
  "$quorate" serve "${all[@]}" "$@" 2>>"n$i.log" &
  process[$i]=$!
}

# stop I: in order. crash I: as a power cut does it.
stop() { end_with TERM "$1"; }
crash() { end_with KILL "$1"; }
end_with() {
  kill "-$1" "${process[$2]}" 2>/dev/null
  wait "${process[$2]}" 2>/dev/null
  unset "process[$2]"
}

# cluster option...: three members, n1 to n3, that the command finds by itself.
cluster() {
  local i
  for i in 1 2 3; do start "$i" "$@"; done
  found --set warm_spares=0
}

# found option...: founds a cluster at n1 that takes in whoever asks at once.
found() {
  QUORATE_ADDRESS=$(address 1),$(address 2),$(address 3)
  export QUORATE_ADDRESS
  within 20 "$quorate" provision "$(address 1)" --set stabilization=0s --set pairing_wait=1s "$@" --timeout 2s \
    || wrong "no cluster can be founded"
  within 20 "$quorate" status --check --timeout 2s || wrong "the cluster doesn't become healthy"
}

# The number of the node that leads.
leader() { "$quorate" status | awk '/^LEADER/ { print substr($3, 2) }'; }

# slow_disk: makes slow.so. A process with it in LD_PRELOAD and a file's name in SLOW_DISK waits in
# each sync while that file is there: for so many milliseconds as it says, or for as long as it is empty.
slow_disk() {
  cat >slow.c <<'C'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static void lag(void) {
  const char* name = getenv("SLOW_DISK");
  FILE* file;
  while (name != NULL && (file = fopen(name, "r")) != NULL) {
    int ms = 0;
    int said = fscanf(file, "%d", &ms);
    fclose(file);
    usleep(said == 1 ? ms * 1000 : 50000);
    if (said == 1)
      return;
  }
}
int fdatasync(int f) {
  lag();
  return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(f);
}
int fsync(int f) {
  lag();
  return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(f);
}
C
  cc -shared -fPIC -o slow.so slow.c -ldl || wrong "slow.so doesn't compile"
}
