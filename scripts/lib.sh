# Shared by the scripts beside it, which source it: what is going on, how long it took, and a
# sentence when it failed. Their current directory is the project's.

script=${0##*/}

# The compiler says what a file has included, so a new one isn't preprocessed twice.
export CCACHE_DEPEND=1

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
  local what=$1 started=$SECONDS processor outcome="done"
  processor=$(processor_seconds_of_steps)
  shift
  say "$what ..."
  noting_last_words "$@" || {
    [[ ${may_fail:-} ]] || fail "$what failed; the reason is above."
    outcome="FAILED, for the reason above,"
    failed+="${failed:+, }$what"
  }
  note_step "$what" $((SECONDS - started)) $(($(processor_seconds_of_steps) - processor))
  say "$what: $outcome in $((SECONDS - started)) s"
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

# beside "what" command...: begins a step that takes what the next ones leave of the processors. There
# is one at a time, and what is next must be `test_step`s until `join` waits for its end.
beside() {
  beside_what=$1
  beside_in=$(mktemp -d)
  shift
  say "$beside_what, beside what follows ..."
  (
    started=$SECONDS status=0 own=$BASHPID
    nice -n 19 "$@" >"$beside_in/said" 2>&1 || status=$?
    echo "$status $((SECONDS - started)) $(processor_seconds "$own")" >"$beside_in/ended"
  ) &
  beside_process=$!
}

# Shows what the step beside says, until it has ended. If it failed, so does the script.
join() {
  local status seconds processor
  say "$beside_what ..."
  tail -n +1 -f --pid="$beside_process" "$beside_in/said"
  wait "$beside_process" || true
  read -r status seconds processor <"$beside_in/ended" || fail "$beside_what was ended."
  rm -rf "$beside_in"
  beside_process=
  beside_processor=$((beside_processor + processor))
  note_step "$beside_what" "$seconds" "$processor"
  ((status == 0)) || fail "$beside_what failed; the reason is above.${failed:+ So did: $failed.}"
  say "$beside_what: done in $seconds s"
}

# Of this script without steps beside others. One that has ended counts as soon as the shell has seen it.
beside_process=
beside_processor=0
processor_seconds_of_steps() {
  local others=$beside_processor last=0
  [[ -z $beside_process || -e /proc/$beside_process ]] || read -r _ _ last <"$beside_in/ended" || true
  echo $(($(processor_seconds "$$") - others - last))
}

# What each step took, by the clock and of the processors.
say_steps() { printf '    time  processor\n%s%6d s  %6d s  together\n' "$steps" "$SECONDS" "$(processor_seconds "$$")"; }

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

# configure_unity [CMAKE-OPTION...]: CMake reads CXX only when it creates the build directory.
configure_unity() {
  CXX=${CXX:-$(command -v clang++ || echo c++)} cmake --preset unity "$@"
}

# build PRESET [TARGET...]: configures and builds; nothing to do takes a second.
build() {
  local preset=$1
  shift
  step "configuring $preset" quietly cmake --preset "$preset"
  step "building $preset${*:+: $*}" cmake --build --preset "$preset" ${1:+--target "$@"}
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
