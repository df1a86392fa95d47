# Microbenchmarks of the runtime. No actors, so that scripts/bench-regress needs none.
find_package(benchmark REQUIRED)

add_executable(quorate_micro kv.cpp kv_history.cpp kv_watches.cpp main.cpp membership.cpp raft.cpp storage.cpp
                             stores.cpp wire.cpp)
target_link_libraries(quorate_micro PRIVATE quorate_runtime benchmark::benchmark)
quorate_compile_settings(quorate_micro)
# In one unit, a new benchmark would change what the compiler inlines in the other benchmarks.
set_target_properties(quorate_micro PROPERTIES UNITY_BUILD OFF)

# A program of its own, because counting allocations would change the instructions of the others.
add_executable(quorate_counts counts.cpp)
target_link_libraries(quorate_counts PRIVATE quorate_runtime)
quorate_compile_settings(quorate_counts)
