# Load programs over whole clusters. The microbenchmarks are a room of their own, without actors.
find_package(Boost REQUIRED COMPONENTS program_options)
find_package(nlohmann_json 3 REQUIRED)

# For random.hpp. A static library has it, and a shared one doesn't show it.
set(checks "")
if(QUORATE_SHARED)
  set(checks "${PROJECT_SOURCE_DIR}/runtime/base/check.cpp")
endif()

# Drives clusters through the public interface, as any service does.
quorate_executable(
  NAME quorate_kv_load
  OUTPUT kv_load
  SOURCES kv_load/chaos.cpp kv_load/chaos_counts.cpp kv_load/disk.cpp kv_load/histogram.cpp kv_load/history.cpp
          kv_load/load_client.cpp kv_load/main.cpp kv_load/options.cpp kv_load/pacer.cpp kv_load/report.cpp
          kv_load/run.cpp kv_load/tally.cpp kv_load/target.cpp kv_load/transactions.cpp
          kv_load/watches/watch_log.cpp kv_load/watches/watchers.cpp kv_load/workload.cpp own_process.cpp
          ${checks}
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
# Its own headers and runtime/base/random.hpp are included from the project's root.
target_include_directories(quorate_kv_load PRIVATE "${PROJECT_SOURCE_DIR}")

# What a snapshot of a large store costs those who write meanwhile.
quorate_executable(
  NAME snapshot_pause
  SOURCES snapshot_pause/main.cpp snapshot_pause/pauses.cpp snapshot_pause/writers.cpp
          kv_load/histogram.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(snapshot_pause PRIVATE "${PROJECT_SOURCE_DIR}")

# The nodes that one process carries, and what one more costs.
quorate_executable(
  NAME join_storm
  SOURCES join_storm/main.cpp join_storm/storm.cpp own_process.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(join_storm PRIVATE "${PROJECT_SOURCE_DIR}")

# How long a writer waits when the leader of three processes dies.
quorate_executable(
  NAME quorate_failover
  OUTPUT failover
  SOURCES cluster_files.cpp failover/main.cpp failover/processes.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json Threads::Threads)
target_include_directories(quorate_failover PRIVATE "${PROJECT_SOURCE_DIR}")

# How long shards are nobody's when their process ends, and what many processes cost.
quorate_executable(
  NAME shard_moves
  SOURCES cluster_files.cpp failover/processes.cpp own_process.cpp shard_moves/crowd.cpp shard_moves/main.cpp
          shard_moves/workers.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json Threads::Threads)
target_include_directories(shard_moves PRIVATE "${PROJECT_SOURCE_DIR}")

# What it takes to ask the process that holds a shard.
quorate_executable(
  NAME quorate_calls
  OUTPUT calls
  INTERNAL
  SYSTEM_MALLOC
  SOURCES calls/callers.cpp calls/echo.cpp calls/entity_load.cpp calls/main.cpp calls/two_nodes.cpp cluster_files.cpp
          kv_load/histogram.cpp own_process.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)

# What many entities cost in one process, most of which are idle.
quorate_executable(
  NAME entity_crowd
  INTERNAL
  SOURCES entity_crowd/main.cpp own_process.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)

# Throughput, latency and idle cost of durable entities.
quorate_executable(
  NAME quorate_durable
  OUTPUT durable
  INTERNAL
  SOURCES cluster_files.cpp durable/main.cpp durable/service.cpp kv_load/histogram.cpp own_process.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)

if(TARGET quorate_with_service)
  quorate_executable(NAME quorate_durable_http OUTPUT durable_http SOURCES durable_http/main.cpp LIBRARIES quorate::service)
  if(TARGET quorate::postgres)
    target_compile_definitions(quorate_durable_http PRIVATE WITH_POSTGRES)
    target_link_libraries(quorate_durable_http PRIVATE quorate::postgres)
  endif()
  if(TARGET protobuf::protoc)
    set(generated "${CMAKE_CURRENT_BINARY_DIR}/generated")
    file(MAKE_DIRECTORY "${generated}")
    add_custom_command(
      OUTPUT "${generated}/document.pb.cc" "${generated}/document.pb.h" DEPENDS durable_http/document.proto VERBATIM
      COMMAND protobuf::protoc -I "${CMAKE_CURRENT_SOURCE_DIR}/durable_http" --cpp_out "${generated}" document.proto)
    target_sources(quorate_durable_http PRIVATE "${generated}/document.pb.cc")
    set_source_files_properties("${generated}/document.pb.cc" PROPERTIES COMPILE_OPTIONS -w)
    target_include_directories(quorate_durable_http SYSTEM PRIVATE "${generated}")
    target_compile_definitions(quorate_durable_http PRIVATE WITH_PROTOBUF)
    target_link_libraries(quorate_durable_http PRIVATE quorate::protobuf)
  endif()
  quorate_executable(NAME overload_service SOURCES availability/overload_service.cpp LIBRARIES quorate::service)
  target_include_directories(overload_service PRIVATE "${PROJECT_SOURCE_DIR}")
endif()

quorate_executable(NAME saga_load SOURCES saga_load/main.cpp LIBRARIES nlohmann_json::nlohmann_json)
target_include_directories(saga_load PRIVATE "${PROJECT_SOURCE_DIR}")

if(TARGET quorate_with_postgres)
  quorate_executable(
    NAME quorate_durable_postgres
    OUTPUT durable_postgres
    SOURCES cluster_files.cpp durable_postgres/main.cpp kv_load/histogram.cpp own_process.cpp
    LIBRARIES quorate::postgres nlohmann_json::nlohmann_json)
  target_include_directories(quorate_durable_postgres PRIVATE "${PROJECT_SOURCE_DIR}")
endif()

# How many jobs a queue takes, does and records, and what many cost that wait.
quorate_executable(
  NAME quorate_queue
  OUTPUT queue
  SOURCES cluster_files.cpp own_process.cpp queue/adding.cpp queue/backlog.cpp queue/main.cpp queue/throughput.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(quorate_queue PRIVATE "${PROJECT_SOURCE_DIR}")

# Procedures on keys that all clients write, beside what they would do without.
quorate_executable(
  NAME quorate_procedures
  OUTPUT procedures
  SOURCES procedures/main.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(quorate_procedures PRIVATE "${PROJECT_SOURCE_DIR}")

# What growing, shrinking and replaced members cost those who write meanwhile.
quorate_executable(
  NAME membership_churn
  SOURCES membership_churn/churn.cpp membership_churn/main.cpp membership_churn/samples.cpp
          snapshot_pause/writers.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(membership_churn PRIVATE "${PROJECT_SOURCE_DIR}")

# How the cost of one operation grows with what a cluster has.
quorate_executable(
  NAME quorate_scale
  OUTPUT scale
  SOURCES kv_load/histogram.cpp own_process.cpp scale/axes.cpp scale/changes.cpp scale/loop.cpp scale/main.cpp
          scale/point.cpp snapshot_pause/writers.cpp
  LIBRARIES Boost::program_options nlohmann_json::nlohmann_json)
target_include_directories(quorate_scale PRIVATE "${PROJECT_SOURCE_DIR}")

# The same load for whatever speaks etcd's protocol, and a server that only answers.
if(QUORATE_BUILD_ETCD)
  find_package(gRPC CONFIG)
endif()
if(gRPC_FOUND)
  add_executable(
    etcd_load etcd_load/clients.cpp etcd_load/connections.cpp etcd_load/gap.cpp etcd_load/main.cpp
              etcd_load/options.cpp etcd_load/request_builder.cpp etcd_load/restate.cpp etcd_load/watchers.cpp kv_load/histogram.cpp)
  add_executable(etcd_ceiling etcd_load/ceiling.cpp)
  foreach(program IN ITEMS etcd_load etcd_ceiling)
    quorate_compile_settings(${program})
    target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}")
    target_link_libraries(${program} PRIVATE quorate_etcd absl::synchronization gRPC::grpc++ protobuf::libprotobuf)
    target_compile_options(${program} PRIVATE -Wno-cpp) # Debian's Abseil includes <ciso646>.
  endforeach()
  target_link_libraries(etcd_load PRIVATE Boost::program_options nlohmann_json::nlohmann_json Threads::Threads)
endif()
