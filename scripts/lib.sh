# Shared by the scripts beside it, which source it: what is going on, how long it took, and a
# sentence when it failed. Their current directory is the project's.

script=${0##*/}

# ccache appends the result of each compilation to this file. Scripts that this script calls use the same file.
if [[ -z ${CCACHE_STATSLOG:-} ]]; then
  export CCACHE_STATSLOG=$PWD/build/ccache-results.txt
  rm -f "$CCACHE_STATSLOG"
fi

say() { echo "[$script] $*"; }

fail() {
  echo "[$script] $*" >&2
  exit 1
}

# The processor time of all that a process has waited for, in seconds.
processor_seconds() { # PROCESS
  local stat
  stat=$(<"/proc/$1/stat")
  # shellcheck disable=SC2086
  set -- ${stat##*) } # From the third field on; proc(5).
  echo $(((${14} + ${15}) / $(getconf CLK_TCK)))
}

# step "what" command...: runs the command and says how long it took. `steps` has it for the end.
steps=
failed=
note_step() { # WHAT SECONDS PROCESSOR-SECONDS
  steps+=$(printf '%6d s  %6d s  %s' "$2" "$3" "$1")$'\n'
}
step() {
  local what=$1 started=$SECONDS shell=$BASHPID processor result="done"
  processor=$(processor_seconds "$shell")
  shift
  say "$what ..."
  noting_last_words "$@" || {
    [[ ${may_fail:-} ]] || fail "$what failed; the reason is above."
    result="FAILED, for the reason above,"
    failed+="${failed:+, }$what"
  }
  note_step "$what" $((SECONDS - started)) $(($(processor_seconds "$shell") - processor))
  say "$what: $result in $((SECONDS - started)) s"
}

# test_step: as `step`, but the next ones run, too, so that one run finds all that is wrong; `all_passed`
# ends the script if something was.
test_step() {
  local may_fail=yes # The commands themselves don't see it.
  step "$@"
}
all_passed() { [[ -z $failed ]] || fail "${last_words:-}failed: $failed"; }

# A CI shows the end of a long output only. So there `all_passed` repeats the last lines of what has failed.
noting_last_words() { # command...
  [[ ${CI:-} && ${may_fail:-} ]] || { "$@"; return; }
  local log status=0
  log=$(mktemp)
  "$@" > >(tee "$log") 2>&1 || status=$?
  ((status == 0)) || { sleep 1 && last_words+=$(tail -n 40 "$log" | cut -c 1-300)$'\n'; } # tee may be behind.
  rm -f "$log"
  return "$status"
}

# Prints the real time and the processor time of each step, and the hit rate of ccache.
say_steps() {
  printf '    time  processor\n%s%6d s  %6d s  together\n' "$steps" "$SECONDS" "$(processor_seconds "$$")"
  [[ ! -f $CCACHE_STATSLOG ]] || awk '/_cache_hit$/ { hits++ } /^cache_miss$/ { misses++ }
    END { if (all = hits + misses) printf "compiler cache: %d hits in %d compilations (%d %%)\n", hits, all, 100 * hits / all }' \
    "$CCACHE_STATSLOG"
}

# quietly command...: shows the output only if the command fails.
quietly() {
  local log status=0
  log=$(mktemp)
  "$@" >"$log" 2>&1 || status=$?
  ((status == 0)) || cat "$log" >&2
  rm -f "$log"
  return "$status"
}

# two_at_a_time FUNCTION: calls it for each line of standard input, with the line's words, on both of
# two processors. What a call says is shown whole when it ends. Fails if one of them does.
two_at_a_time() {
  local call=$1 line running=0 failed=0
  while IFS= read -r line; do
    if ((running == 2)); then
      wait -n || failed=1
      running=$((running - 1))
    fi
    # shellcheck disable=SC2086 # The words of the line.
    (said=$("$call" $line 2>&1) && status=0 || status=$?; [[ -z $said ]] || printf '%s\n' "$said"; exit "$status") </dev/null &
    running=$((running + 1))
  done
  while ((running > 0)); do
    wait -n || failed=1
    running=$((running - 1))
  done
  return "$failed"
}

# configure_unity [CMAKE-OPTION...]: CMake chooses the compiler only when it creates the build directory. With Clang 22, the
# compiler of .ci/run, warnings are always errors, so that all scripts compile with the same options and share ccache.
configure_unity() {
  if [[ -z ${CXX:-} ]] && command -v clang++-22 >/dev/null; then
    QUORATE_WERROR=${QUORATE_WERROR:-ON} cmake --preset unity --toolchain cmake/ClangToolchain.cmake "$@"
  else
    cmake --preset unity "$@"
  fi
}

# The benchmarks would need more packages than those of scripts/test.
configure_unity_once() {
  [[ -f build/unity/build.ninja ]] || step "configuring" quietly configure_unity -DQUORATE_BUILD_BENCH=OFF
}

# One compiler per processor, but at most one per 2 GiB of memory, because the units are large.
compile_jobs() {
  local fitting
  fitting=$(awk '/^MemTotal:/ { print int($2 / 2^21 + 0.5) }' /proc/meminfo)
  echo "${CMAKE_BUILD_PARALLEL_LEVEL:-$((fitting < 1 ? 1 : fitting < $(nproc) ? fitting : $(nproc)))}"
}

# build PRESET [TARGET...]: configures and builds; nothing to do takes a second.
build() {
  local preset=$1
  shift
  step "configuring $preset" quietly cmake --preset "$preset"
  step "building $preset${*:+: $*}" cmake --build --preset "$preset" ${1:+--target "$@"}
}

require_node() {
  node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' || fail "this needs Node.js 26 or later on the PATH, with npm."
}

# shellcheck disable=SC1091
debian_suite() (. /etc/os-release && echo "$VERSION_CODENAME")

debian_mirror() {
  local mirror
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' "Codename: $(debian_suite)")
  [[ $mirror ]] || fail "apt has no packages of $(debian_suite) on this machine; run apt-get update."
  head -n 1 <<<"$mirror"
}

# Our C++ files, committed or new, one a line.
cxx_files() {
  git ls-files --cached --others --exclude-standard -- '*.cpp' '*.hpp' | while IFS= read -r file; do
    [[ ! -f $file ]] || printf '%s\n' "$file"
  done
}

# The format is that of version 14, Debian 12's default. Other versions differ in details.
clang_format() {
  local program
  program=$(command -v clang-format-14 || command -v clang-format) \
    || fail "clang-format is missing; run scripts/install-packages."
  "$program" --style=file "$@"
}
