# A node's server for etcd's v3 protocol. Uses only the public headers and doesn't link quorate, so that the tests can
# link the checked build.

# The protocol's messages, included as "etcd/proto/rpc.pb.h". protocol.hpp lists the services, with one line per RPC.
set(protocol "${PROJECT_BINARY_DIR}/service/etcd/protocol")
set(generated "")
foreach(name IN ITEMS auth election health kv lock rpc)
  set(from "${PROJECT_SOURCE_DIR}/service/etcd/proto/${name}.proto")
  set(to "${protocol}/etcd/proto/${name}")
  set(written "${to}.pb.cc" "${to}.pb.h")
  add_custom_command(
    OUTPUT ${written}
    COMMAND protobuf::protoc -I "${PROJECT_SOURCE_DIR}/service" --cpp_out "${protocol}" "${from}"
    DEPENDS "${from}"
    COMMENT "Generating etcd/proto/${name}.pb.h"
    VERBATIM)
  list(APPEND generated ${written})
endforeach()
file(MAKE_DIRECTORY "${protocol}")
# Generated code: no warnings, and not suitable for unity builds. Tests need it neither optimized nor instrumented by
# sanitizers.
set(generated_options -w "$<$<CONFIG:Debug>:-O0>")
if(QUORATE_SANITIZE)
  list(APPEND generated_options -fno-sanitize=all)
endif()
set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS "${generated_options}" SKIP_UNITY_BUILD_INCLUSION ON)

add_library(
  quorate_etcd STATIC
  rpc/alarms.cpp
  rpc/announcements.cpp
  rpc/auth/admission.cpp
  rpc/auth/authentication.cpp
  rpc/auth/roles.cpp
  rpc/auth/signed_tokens.cpp
  rpc/auth/stream_users.cpp
  rpc/auth/tokens.cpp
  rpc/auth/users.cpp
  rpc/rpc_context.cpp
  rpc/rpc_service.cpp
  rpc/cluster.cpp
  rpc/hashes.cpp
  rpc/headers.cpp
  rpc/health.cpp
  rpc/keep_alive.cpp
  rpc/kv.cpp
  rpc/leases.cpp
  rpc/locks/elections.cpp
  rpc/locks/locks.cpp
  rpc/locks/queued_lock.cpp
  rpc/maintenance.cpp
  rpc/member_list.cpp
  rpc/members.cpp
  rpc/membership.cpp
  rpc/ranges.cpp
  rpc/roster.cpp
  rpc/snapshot.cpp
  rpc/texts.cpp
  rpc/txns.cpp
  rpc/watches/pure/watch_events.cpp
  rpc/watches/pure/watch_multiplexer.cpp
  rpc/watches/pure/watch_progress.cpp
  rpc/watches/watch_responses.cpp
  rpc/watches/watch_stream.cpp
  front.cpp
  gateway/gateway.cpp
  gateway/json.cpp
  grpc/connection.cpp
  grpc/exchange.cpp
  grpc/server.cpp
  grpc/session.cpp
  metrics.cpp
  status_pages.cpp
  ${generated})
quorate_compile_settings(quorate_etcd)
# The service's archive contains these objects, too; the linker takes them from whichever comes first.
target_sources(quorate_etcd PRIVATE $<TARGET_OBJECTS:quorate_web> $<TARGET_OBJECTS:quorate_platform>)
target_include_directories(
  quorate_etcd PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                      $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
target_include_directories(quorate_etcd SYSTEM PUBLIC $<BUILD_INTERFACE:${protocol}>
                           PRIVATE ${quorate_boost_includes} ${quorate_json_includes}
                                   "${QUORATE_JWT_INCLUDE_DIR}" "${QUORATE_NGHTTP2_INCLUDE_DIR}")
# Private, because these libraries add -pthread, which is incompatible with the precompiled CAF header.
target_link_libraries(quorate_etcd PRIVATE protobuf::libprotobuf OpenSSL::Crypto Threads::Threads)
# The installed package names these two without the paths of the build machine.
target_link_libraries(quorate_etcd PRIVATE "$<BUILD_INTERFACE:${QUORATE_NGHTTP2_LIBRARY}>" $<INSTALL_INTERFACE:nghttp2>
                                           "$<BUILD_INTERFACE:${QUORATE_JWT_LIBRARY}>" $<INSTALL_INTERFACE:jwt>)

# The function exists since nghttp2 1.57 and in Debian's updates of 1.52. Older versions have no limit to raise.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_INCLUDES "${QUORATE_NGHTTP2_INCLUDE_DIR}")
set(CMAKE_REQUIRED_LIBRARIES "${QUORATE_NGHTTP2_LIBRARY}")
check_cxx_symbol_exists(nghttp2_option_set_stream_reset_rate_limit nghttp2/nghttp2.h QUORATE_NGHTTP2_LIMITS_RESETS)
if(QUORATE_NGHTTP2_LIMITS_RESETS)
  target_compile_definitions(quorate_etcd PRIVATE QUORATE_NGHTTP2_LIMITS_RESETS)
endif()

# The target that embedders link: the etcd server together with quorate.
if(TARGET quorate)
  add_library(quorate_with_etcd INTERFACE)
  add_library(quorate::etcd ALIAS quorate_with_etcd)
  set_target_properties(quorate_with_etcd PROPERTIES EXPORT_NAME etcd)
  target_link_libraries(quorate_with_etcd INTERFACE quorate_etcd quorate)
endif()
