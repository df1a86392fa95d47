# The steps of .ci/run, which sources this file. Step NAME is the function step_NAME.
#
# The columns are the name, the tier, the inputs, the steps that must pass before, and the description. The gate runs the
# tier `first`, and then `tests` and `background` at the same time. The release check runs the tier `long` in this order:
# first the steps that find the most faults, and last the packaging, which every fix would invalidate. A step of the tier
# `needed` runs only for another step.
#
# A long step should fit into 30 minutes on two processors, not counting the steps that it needs, because an interruption
# loses the running step.
step_table=$(cat <<'END'
format             first       .           .           C++ format
test               first       .           .           scripts/test
build              first       .           .           the other programs and tests, except most benchmarks
demo               first       .           build       scripts/demo
process-tests      tests       .           build       the other tests; those of HTTP, streams and shutdown with ASan
simulator          tests       .           build       1,500 seeds
lint               background  .           .           clang-tidy, for the changed files
gcc-syntax         background  .           .           GCC accepts the product, and the public headers as C++17
scripts            background  .           .           lint of shell, Python and JavaScript
api-reference      background  .           build       Doxygen finds no error
more-seeds         long        simulator   build       30,000 seeds of the simulator
durable-seeds      long        simulator   build       20,000 seeds of the simulator's durable workload
sql-seeds          long        simulator   build       20,000 seeds of that workload with a set in SQL
soak               long        code        build       20 minutes of load and kills under caps on memory and disk
simulated-stack    long        code        build       quorate::simulation: many seeds of the API's tests
simulated-examples long        code        build       quorate::simulation: many seeds of the examples
simulated-saga     long        code        build       quorate::simulation: 500 seeds of the saga
simulated-events   long        code        build       quorate::simulation: 200 seeds of what callers notice of a fault or deployment
simulated-overload long        code        build       quorate::simulation: 200 seeds of overload, slow disks and hung handlers
simulated-hour     long        code        build       quorate::simulation: an hour of virtual time
all-seeds          long        code        build       the gate's seeded tests, with all of their seeds
slow-tests         long        code        build       the tests with the label `slow`, with five times the seeds
differential       long        code        build       100 seeds of random requests to etcd and to quorate
gate               long        all         .           the gate
tsan               long        code        .           durable services with TSan: requests, streams, jobs and shutdowns
asan-build         needed      .           .           the test programs and the fuzzers, with ASan and UBSan
asan               long        code        asan-build  these tests, except the slow tests
asan-slow          long        code        asan-build  the slow tests
fuzzers            long        code        asan-build  a minute for each fuzzer
saga               long        all         build       the saga under 20 minutes of faults; a client generated from OpenAPI; a polyfill; webhooks
postgres           long        code        build       the ledger with PostgreSQL under 20 minutes of faults; PgBouncer; failovers
leases             long        code        build       leases under 50 leader failures
etcd-clients       long        all         build       Patroni, Restate, Node.js, migration from etcd, Kubernetes
long-tests         long        all         build       all other tests with the label `long`
released           long        code        build       rolling upgrades from the previous release, and rollbacks
benchmarks         long        code        build       each benchmark builds, and measures for a moment
mutants            long        simulator   build       the simulator finds the planted bugs; renews the known seeds
model              long        model       .           the formal model, by Spin
lint-all           long        code        .           clang-tidy, for all files
single-files       long        code        .           GCC accepts each source of the product by itself
gcc-build          needed      .           .           the checked build by GCC, with the CAF 1.x in $QUORATE_CAF_DIR
gcc                long        code        build,gcc-build  the gate's tests in that build; seeds replay as with Clang
availability       long        all         .           the saga behind haproxy: failed requests in crashes and deployments
overload           long        code        .           goodput and latency during overloads, disk faults and backlogs
simulation-targets long        simulation  .           the figures of docs/performance.md#simulation
package            long        all         build       the optimized demo, the installation, and each way of embedding
bare-system        long        all         package     the Debian packages on a minimal system
fetch              long        all         build       the tutorial and the embedding example compile quorate through FetchContent
END
)

# The files of each kind of inputs, as git pathspecs. The release check repeats a step that has passed only if they have changed.
# `code` omits what dating a release and moving the pin change. The step `mutants` writes the known seeds.
unrelated=':!*.md :!tests/sim/known_seeds.txt'
tools='.ci CMakeLists.txt CMakePresets.json cmake'
declare -A pathspecs=(
  [all]='. :!tests/sim/known_seeds.txt'
  [code]=". $unrelated :!examples/embedding/CMakeLists.txt :!examples/tutorial/CMakeLists.txt"
  [simulator]="$tools include messages runtime service/etcd/rpc/watches/pure service/readiness.* tests/*.hpp tests/sim tests/history $unrelated"
  [simulation]="$tools actors include messages platform runtime simulation tests/simulation scripts/simulation-targets $unrelated"
  [model]="docs/internals/model scripts/model $unrelated")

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
    --exclude-regex 'hosts_with_faults\.(have|hear|lose_their|are_[^k]|grow)'
}

# The seeds depend on the state of the code: a change gets new seeds, and a rerun gets the same seeds.
simulate() { # SKIPPED-SEEDS SEEDS [OPTION...]
  local checksum
  checksum=$(git ls-files -z runtime messages tests/sim | xargs -0 cat | cksum | cut -d ' ' -f 1)
  build/unity/tests/sim/quorate_sim --seed $((checksum * 1000 + $1)) --seeds "$2" --jobs 2 "${@:3}"
}

step_simulator() { simulate 0 1500; }
step_api_reference() { quietly cmake --build --preset unity --target api_reference; }

step_demo() { scripts/demo; }

# check_gcc_syntax PRESET [CMAKE-OPTION...]: checks each translation unit of the preset, without generating code.
check_gcc_syntax() {
  local directory=build/syntax-$1
  quietly cmake --preset "$@" -B "$directory" -DCMAKE_CXX_COMPILER=g++ -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON
  ninja -C "$directory" -t targets rule CUSTOM_COMMAND | grep -E '\.(cc|cpp)$' | quietly xargs ninja -C "$directory"
  jq -r '.[] | select(.file | endswith(".pb.cc") | not) | "ccache \(.command) -fsyntax-only"' "$directory/compile_commands.json" \
    | env --chdir="$directory" "CCACHE_BASEDIR=$PWD" CCACHE_NOHASHDIR=1 xargs -d '\n' -n 1 -P "$(compile_jobs)" sh -c
}
step_gcc_syntax() {
  check_gcc_syntax package
  # A service may be C++17. The saga instantiates most templates of the public headers.
  { find include -name '*.hpp' ! -name coroutine.hpp -printf '#include <%P>\n' | sort && echo '#include "examples/saga/main.cpp"'; } \
    | g++ -std=c++17 -Wall -Wextra -Werror -fsyntax-only -I include -I . -x c++ -
}

# -- the long steps -----------------------------------------------------------------------------------------------------

step_gate() { .ci/run; }
step_model() { scripts/model; }
step_lint_all() { QUORATE_LINT_SINCE='' scripts/check cxx; }

# A unity build hides a missing include, and a name that shadows another name.
step_single_files() { check_gcc_syntax release -DCMAKE_UNITY_BUILD=OFF; }

step_asan_build() { build asan; }
step_asan() { ctest --preset asan --label-exclude 'slow|long'; }
step_asan_slow() { ctest --preset asan --label-regex 'slow|long'; }
step_fuzzers() { scripts/fuzz --seconds 60; }

step_tsan() {
  scripts/build-caf-tsan
  build tsan http_programs thread_tests
  build/tsan/tests/driver/thread_tests
  ctest --preset tsan
}

# By directory instead of by preset, because the preset shortens the tests.
unity_tests() { ctest --test-dir build/unity --output-on-failure --no-tests=error -j 2 "$@"; }

step_all_seeds() { QUORATE_SEEDS_PERCENT=100 unity_tests --label-regex 'quick|ci'; }
step_slow_tests() { QUORATE_SEEDS_PERCENT=500 unity_tests --label-regex slow; }

# The tests with the label `long` that have a step of their own. The step long-tests runs all others.
declare -A long_tests=(
  [etcd-clients]='^etcd_clients\.' [leases]='^leases\.' [simulated-hour]='^simulation\.whole_hour'
  [simulated-stack]='^simulation\.(durable_differential|embedded|failover|features|jobs|reports|shutdown|stack)_'
  [simulated-examples]='^simulation\.(backend|examples)_' [simulated-overload]='^simulation\.any_lasting_fault_'
  [postgres]='^postgres\.' [saga]='^saga\.|^http\.(both_event_sources|the_standardwebhooks)' [simulated-saga]='^simulation\.saga_' [simulated-events]='^simulation\.any_event_')
long_tests_of() { unity_tests --label-regex '^long$' --tests-regex "${long_tests[$1]}"; }

step_etcd_clients() {
  scripts/install-packages patroni
  require_node
  long_tests_of etcd-clients
}
step_saga() {
  require_node
  quietly npm install --prefix build/openapi --no-audit --no-fund swagger-typescript-api@13.15.0 @apidevtools/swagger-cli@4.0.4 \
    event-source-polyfill@1.0.31 standardwebhooks@1.4.2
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
step_simulated_overload() { long_tests_of simulated-overload; }
step_simulated_hour() { long_tests_of simulated-hour; }
step_long_tests() { unity_tests --label-regex '^long$' --exclude-regex "$(IFS='|' && echo "${long_tests[*]}")"; }

step_differential() {
  local checksum
  checksum=$(git ls-files -z service/etcd runtime/kv tests/etcd/differential | xargs -0 cat | cksum | cut -d ' ' -f 1)
  tests/isolated python3 -B tests/etcd/differential/differential.py build/unity/apps/quorate/quorate \
    --seed $((checksum * 1000)) --seeds 100
}

step_soak() {
  tests/isolated python3 -B tests/soak/soak.py build/unity --seconds "${QUORATE_SOAK_SECONDS:-1200}" \
    ${QUORATE_SOAK_SEED:+--seed "$QUORATE_SOAK_SEED"}
}

# Builds the command and an example or a benchmark with the optimized library of the preset `package`, and restores that preset.
build_optimized() { # TARGET
  quietly cmake --preset package -DQUORATE_BUILD_EXAMPLES=ON -DQUORATE_BUILD_BENCH=ON
  cmake --build --preset package --target quorate_app "$1"
  quietly cmake --preset package
}

step_availability() {
  build_optimized quorate_saga
  bench/availability/availability.py build/package/apps/quorate/quorate build/package/examples/saga \
    --logs build/availability --json build/availability.json
}

step_overload() {
  build_optimized overload_service
  bench/availability/lasting.py build/package/apps/quorate/quorate build/package/bench/overload_service \
    --logs build/overload --json build/overload.json
}

step_released() {
  scripts/build-release 0.7.0
  unity_tests --label-regex long-released
}

step_benchmarks() {
  scripts/install-packages wrk
  require_node
  cmake --build --preset unity --target benchmarks
  unity_tests --label-regex long-benchmarks
}

step_more_seeds() { simulate 1500 30000; }
step_durable_seeds() { simulate 0 20000 --workload durable; }
step_sql_seeds() { simulate 0 20000 --workload sql; }

step_mutants() {
  build/unity/tests/sim/quorate_mutants --cpu-seconds-each 600 --jobs 2 --known tests/sim/known_seeds.txt
}

step_package() {
  QUORATE_PRESET=package scripts/demo
  scripts/package-test
}
step_simulation_targets() {
  build package
  quietly cmake --install build/package --prefix "$PWD/build/package/installed"
  scripts/simulation-targets build/package/installed
}
step_bare_system() { scripts/bare-system; }
step_fetch() { scripts/package-test --fetch; }

step_gcc_build() {
  [[ ${QUORATE_CAF_DIR:-} ]] || fail "QUORATE_CAF_DIR isn't set; let it name the directory lib/cmake/CAF of a static CAF 1.x."
  quietly cmake --preset unity -B build/gcc -DCMAKE_CXX_COMPILER=g++ "-DCAF_DIR=$QUORATE_CAF_DIR"
  cmake --build build/gcc -j 2
}

compare_traces() { # OPTION...
  local clang gcc
  clang=$(build/unity/tests/sim/quorate_sim "$@" --trace | tail -n 1)
  gcc=$(build/gcc/tests/sim/quorate_sim "$@" --trace | tail -n 1)
  [[ $clang == "trace hash "* && $clang == "$gcc" ]] || fail "quorate_sim $* ends with '$clang', but with GCC with '$gcc'."
}
step_gcc() {
  QUORATE_HOSTS_SECONDS=4 ctest --test-dir build/gcc --label-exclude long -j 4 --output-on-failure
  printf '%s\n' '--seed '{1..300} '--workload '{calls,durable,sql}' --seed '{1..100} | two_at_a_time compare_traces
}
