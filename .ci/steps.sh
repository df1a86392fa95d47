# The steps of .ci/run, which sources this file. Step NAME is the function step_NAME; step NAME-2 is `step_NAME 2`.
#
# The columns are the name, the tier, the steps that must pass before, and the description. The gate runs the tier
# `first`, then `tests` and `background` at the same time, then `last`. A long step must fit into 30 minutes on two
# processors, not counting the steps that it needs; split a step that outgrows that.
step_table=$(cat <<'END'
format               first       .                        C++ format
test                 first       .                        scripts/test
build                first       .                        all other programs and tests
scripts              tests       .                        lint of shell, Python and JavaScript
process-tests        tests       build                    the other tests, most of them with real processes
simulator            tests       build                    1,500 seeds
api-reference        tests       build                    Doxygen finds no error
package-build        background  .                        library, command and etcd server, by GCC
lint                 background  .                        clang-tidy
demo                 last        package-build            scripts/demo
package              long        build,package-build      installation, and each way of embedding
model                long        .                        the formal model, by Spin
all-seeds            long        build                    the gate's seeded tests, with all of their seeds
sanitizers-build     long        .                        the code that parses network input, with ASan and UBSan
sanitizers           long        sanitizers-build         the tests of that code
fuzzers              long        sanitizers-build         3 seconds for each fuzzer
all-sanitizers-build long        .                        all code and tests, with ASan and UBSan
all-sanitizers       long        all-sanitizers-build     these tests, except the slow ones
slow-sanitizers      long        all-sanitizers-build     the slow ones
tsan                 long        .                        the runtime's threads, with TSan
slow-tests           long        build                    the tests with the label `slow`, with five times the seeds
etcd-clients         long        build                    Patroni, Restate, Node.js, migration from etcd, Kubernetes
differential         long        build                    100 seeds of random requests to etcd and to quorate
soak                 long        build                    20 minutes of load and kills under caps on memory and disk
ledger               long        build                    durable entities under 20 minutes of faults
saga                 long        build                    the saga under 20 minutes of faults; a client generated from OpenAPI
availability         long        .                        the saga behind haproxy: failed requests in crashes and deployments
postgres             long        build                    the ledger with PostgreSQL under 20 minutes of faults; PgBouncer; failovers
leases               long        build                    leases under 50 leader failures
simulated-stack      long        build                    quorate::simulation: many seeds of the API's tests
simulated-examples   long        build                    quorate::simulation: many seeds of the examples
simulated-saga       long        build                    quorate::simulation: 500 seeds of the saga
simulated-events     long        build                    quorate::simulation: 200 seeds of what callers notice of a fault or deployment
simulated-hour       long        build                    quorate::simulation: an hour of virtual time
long-tests           long        build                    all other tests with the label `long`
released             long        build                    upgrades from releases that are built from their commits
more-seeds-1         long        build                    10,000 seeds of the simulator
more-seeds-2         long        build                    the next 10,000
more-seeds-3         long        build                    the next 10,000
durable-seeds        long        build                    20,000 seeds of the simulator's durable workload
database-seeds       long        build                    20,000 seeds of entities with a database, with restores and failovers
mutants              long        build                    the simulator finds the planted bugs; renews the known seeds
plain-fuzzers        long        .                        a minute for each fuzzer, without sanitizers
release              long        build                    the steps demo and package, fully optimized
simulation-targets   long        release                  the figures of docs/simulation.md
bare-system          long        release                  the Debian packages on a minimal system
fetch                long        .                        a service compiles quorate through FetchContent
pinned               long        build                    the tutorial, with FetchContent from the commit that it pins
gcc-build-1          long        .                        all programs and tests, optimized by GCC: first half
gcc-build-2          long        .                        second half
gcc-tests            long        gcc-build-1,gcc-build-2  the tests of the gate in that build
gcc-seeds            long        build                    the simulator's seeds replay identically with GCC
clang-files-1        long        .                        each source compiles by itself with Clang: first half
clang-files-2        long        .                        second half
dev-command          long        .                        each source of the library and the command compiles by itself with GCC
dev-files-1          long        dev-command              each other source and test does: first quarter
dev-files-2          long        dev-command              second quarter
dev-files-3          long        dev-command              third quarter
dev-files-4          long        dev-command              fourth quarter
dev                  long        dev-files-1,dev-files-2,dev-files-3,dev-files-4  the preset `dev` links
END
)

# -- the gate -----------------------------------------------------------------------------------------------------------

step_format() { scripts/check format; }
step_scripts() { scripts/check shell python javascript; }
step_lint() { scripts/check cxx; }

step_test() { scripts/test; }

step_build() {
  quietly configure_unity -DQUORATE_BUILD_BENCH=ON
  cmake --build --preset unity
}

# The excluded tests have the label `slow`, so the step slow-tests runs them.
step_process_tests() {
  QUORATE_SEEDS_PERCENT=20 ctest --preset unity -j 6 --label-exclude 'quick|long' \
    --exclude-regex 'compare\.measures|hosts_with_faults\.(have|hear|lose_their|are_[^k]|grow)'
}

# The seeds depend on the state of the code: a change gets new seeds, and a rerun gets the same seeds.
simulate() { # SKIPPED-SEEDS SEEDS [OPTION...]
  local checksum
  checksum=$(git ls-files -z runtime messages tests/sim | xargs -0 cat | cksum | cut -d ' ' -f 1)
  build/unity/tests/sim/quorate_sim --seed $((checksum * 1000 + $1)) --seeds "$2" --jobs 2 "${@:3}"
}

step_simulator() { simulate 0 1500; }
step_api_reference() { quietly cmake --build --preset unity --target api_reference; }

step_package_build() { build package-check all quorate_demo; }
step_demo() { QUORATE_PRESET=package-check scripts/demo; }

# -- the long steps -----------------------------------------------------------------------------------------------------

step_package() { QUORATE_PRESET=package-check scripts/package-test; }
step_model() { scripts/model; }

step_sanitizers_build() { build asan; }
step_sanitizers() { ctest --preset asan --label-exclude slow; }
step_fuzzers() { scripts/fuzz --seconds 3; }

step_all_sanitizers_build() { build asan-all; }
step_all_sanitizers() { ctest --preset asan-all --label-exclude 'slow|long'; }
step_slow_sanitizers() { ctest --preset asan-all --label-regex 'slow|long'; }

# The optimizer would take longer than the test.
step_tsan() {
  quietly cmake --preset tsan "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -g1"
  cmake --build --preset tsan --target thread_tests
  build/tsan/tests/driver/thread_tests
}

# By directory instead of by preset, because the preset shortens the tests.
unity_tests() { ctest --test-dir build/unity --output-on-failure --no-tests=error -j 2 "$@"; }

step_all_seeds() { QUORATE_SEEDS_PERCENT=100 unity_tests --label-regex 'quick|ci'; }
step_slow_tests() { QUORATE_SEEDS_PERCENT=500 unity_tests --label-regex slow; }

# The tests with the label `long` that have a step of their own. The step long-tests runs all others.
declare -A long_tests=(
  [etcd-clients]='^etcd_clients\.' [ledger]='^ledger\.' [leases]='^leases\.' [simulated-hour]='^simulation\.whole_hour'
  [simulated-stack]='^simulation\.(durable_differential|failover|features|jobs|reports|shutdown|stack)_'
  [simulated-examples]='^simulation\.examples_'
  [postgres]='^postgres\.' [saga]='^saga\.' [simulated-saga]='^simulation\.saga_' [simulated-events]='^simulation\.any_event_')
long_tests_of() { unity_tests --label-regex '^long$' --tests-regex "${long_tests[$1]}"; }

step_etcd_clients() {
  scripts/install-packages patroni
  command -v npm >/dev/null || scripts/install-packages nodejs npm
  long_tests_of etcd-clients
}
step_ledger() { long_tests_of ledger; }
step_saga() {
  command -v npm >/dev/null || scripts/install-packages nodejs npm
  quietly npm install --prefix build/openapi --no-audit --no-fund swagger-typescript-api@13.2.7 @apidevtools/swagger-cli@4.0.4
  QUORATE_NPM_TOOLS=$PWD/build/openapi/node_modules long_tests_of saga
}
step_postgres() {
  scripts/install-packages pgbouncer
  long_tests_of postgres
}
step_leases() { long_tests_of leases; }
step_simulated_stack() { long_tests_of simulated-stack; }
step_simulated_examples() { long_tests_of simulated-examples; }
step_simulated_saga() { long_tests_of simulated-saga; }
step_simulated_events() { long_tests_of simulated-events; }
step_simulated_hour() { long_tests_of simulated-hour; }
step_long_tests() { unity_tests --label-regex '^long$' --exclude-regex "$(IFS='|' && echo "${long_tests[*]}")"; }

step_differential() {
  local checksum
  checksum=$(git ls-files -z etcd runtime/kv tests/etcd/differential | xargs -0 cat | cksum | cut -d ' ' -f 1)
  tests/isolated python3 -B tests/etcd/differential/differential.py build/unity/apps/quorate/quorate \
    --seed $((checksum * 1000)) --seeds 100
}

step_soak() {
  tests/isolated python3 -B tests/soak/soak.py build/unity --seconds "${QUORATE_SOAK_SECONDS:-1200}" \
    ${QUORATE_SOAK_SEED:+--seed "$QUORATE_SOAK_SEED"}
}

# The targets are for an optimized build.
step_availability() {
  build release quorate_app quorate_saga
  bench/availability/availability.py build/release/apps/quorate/quorate build/release/examples/saga \
    --streams 1000 --logs build/availability --json build/availability.json
}

step_released() {
  scripts/build-release 0.4.0
  scripts/build-release 0.5.0
  unity_tests --label-regex long-released
}

step_more_seeds() { simulate $((1500 + 10000 * ($1 - 1))) 10000; }
step_durable_seeds() { simulate 0 20000 --workload durable; }

step_database_seeds() {
  local checksum
  checksum=$(git ls-files -z runtime messages tests/sim | xargs -0 cat | cksum | cut -d ' ' -f 1)
  printf '%s,10000\n' $((checksum * 1000)) $((checksum * 1000 + 10000)) | xargs -P 2 -I {} \
    env QUORATE_DATABASE_SEEDS={} build/unity/tests/sim/sim_database_tests '--gtest_filter=simulated_database.*'
}

step_mutants() {
  build/unity/tests/sim/quorate_mutants --cpu-seconds-each 600 --jobs 2 --known tests/sim/known_seeds.txt
}

step_plain_fuzzers() { scripts/fuzz --plain --seconds 60; }

step_release() {
  scripts/demo
  scripts/package-test
}
step_simulation_targets() { scripts/simulation-targets build/package-test/prefix-static; }
step_bare_system() { scripts/bare-system; }
step_fetch() { scripts/package-test --fetch; }
step_pinned() { scripts/package-test --pinned; }

# compile_part DIRECTORY PART PARTS: compiles a share of a build's objects.
compile_part() {
  ninja -C "$1" -t inputs all | grep '\.o$' | sort -u | awk "NR % $3 == $2 - 1" | xargs -d '\n' ninja -C "$1" -j 2 -k 0
}

configure_gcc() { quietly cmake --preset unity -B build/gcc -DCMAKE_CXX_COMPILER=g++ -DQUORATE_OPTIMIZED=all; }
step_gcc_build() { # PART
  configure_gcc
  compile_part build/gcc "$1" 2
}
step_gcc_tests() {
  cmake --build build/gcc -j 2
  QUORATE_HOSTS_SECONDS=4 ctest --test-dir build/gcc --label-exclude long -j 4 --output-on-failure
}

compare_traces() { # OPTION...
  local clang gcc
  clang=$(build/unity/tests/sim/quorate_sim "$@" --trace | tail -n 1)
  gcc=$(build/gcc/tests/sim/quorate_sim "$@" --trace | tail -n 1)
  [[ $clang == "trace hash "* && $clang == "$gcc" ]] || fail "quorate_sim $* ends with '$clang', but with GCC with '$gcc'."
}
hash_database_traces() { # BUILD-DIRECTORY
  "$1/tests/sim/sim_database_tests" --gtest_filter=database_seeds.replay_identically | grep '^trace hash ' >"$1/database-traces.txt"
}
step_gcc_seeds() {
  configure_gcc
  cmake --build build/gcc -j 2 --target quorate_sim sim_database_tests
  hash_database_traces build/unity
  hash_database_traces build/gcc
  diff build/{unity,gcc}/database-traces.txt || fail "these seeds of sim_database_tests replay differently with GCC."
  printf '%s\n' '--seed '{1..300} '--workload '{calls,durable}' --seed '{1..100} | two_at_a_time compare_traces
}

# A unity build hides a missing include, and a name that shadows another name.
step_clang_files() { # PART
  quietly cmake --preset dev -B build/clang-files -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_FLAGS_DEBUG=-O0 \
    -DQUORATE_BUILD_TESTS=OFF
  compile_part build/clang-files "$1" 2
}
# Some objects wait for whole programs, so the first quarter would otherwise build the library and the command too.
step_dev_command() { build dev quorate_app; }
step_dev_files() { # PART
  quietly cmake --preset dev
  compile_part build/dev "$1" 4
}
step_dev() { build dev; }
