# Records which long steps have passed with which inputs, so that `.ci/run --long` resumes. All clones share the records.

passes=${XDG_CACHE_HOME:-$HOME/.cache}/quorate/passed
declare -A initial_hashes=()

# hash_inputs KIND: hashes the files, committed or not, the compilers, and the variables that could shorten or alter a step.
hash_inputs() {
  local paths file
  read -ra paths <<<"${pathspecs[$1]}"
  {
    git ls-files -z --cached --others --exclude-standard -- "${paths[@]}" | LC_ALL=C sort -zu \
      | while IFS= read -r -d '' file; do [[ ! -f $file ]] || printf '%s\0' "$file"; done | xargs -0 sha256sum --
    g++ --version && clang++-22 --version
    env | grep -E '^(QUORATE_|GTEST_|CXX|[A-Z]*SAN_OPTIONS)' | grep -Ev '^QUORATE_(CAF_DIR|RELEASED_PROGRAMS)=' | LC_ALL=C sort
  } | sha256sum | cut -d ' ' -f 1
}

# Call it before the first build: the steps test the programs that were built from these files.
hash_all_inputs() {
  local kind
  for kind in "${!pathspecs[@]}"; do initial_hashes[$kind]=$(hash_inputs "$kind"); done
}

record_of() { echo "$passes/$1-${initial_hashes[$2]}"; } # STEP KIND
has_passed() { [[ -f $(record_of "$@") ]]; }             # STEP KIND

record_outcome() { # STEP KIND OUTCOME
  if [[ $3 != passed ]]; then
    rm -f "$(record_of "$1" "$2")"
  elif [[ $(hash_inputs "$2") == "${initial_hashes[$2]}" ]]; then
    mkdir -p "$passes"
    touch "$(record_of "$1" "$2")"
  else
    say "$1: the pass isn't recorded, because the inputs have changed during this run"
  fi
}
