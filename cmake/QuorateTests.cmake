# Declares test programs, and which tests scripts/test runs: those with the label `quick`.

include_guard(GLOBAL)

# Every test runs in a network namespace of its own, where the system allows that.
set(quorate_isolated "${PROJECT_SOURCE_DIR}/tests/isolated")
if(QUORATE_BUILD_TESTS)
  execute_process(COMMAND "${quorate_isolated}" --available RESULT_VARIABLE quorate_tests_share_ports)
endif()

# Declares a test that runs a command, which may start with the name of a target:
#   quorate_add_test(NAME name [FIXED_PORTS] COMMAND command...)
# FIXED_PORTS: the test doesn't choose its ports. Without network namespaces, such tests run one at a time.
function(quorate_add_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg "FIXED_PORTS" "NAME" "COMMAND")
  list(POP_FRONT arg_COMMAND program)
  if(TARGET "${program}")
    set(program $<TARGET_FILE:${program}>)
  endif()
  add_test(NAME ${arg_NAME} COMMAND "${quorate_isolated}" "${program}" ${arg_COMMAND})
  if(arg_FIXED_PORTS AND quorate_tests_share_ports)
    set_tests_properties(${arg_NAME} PROPERTIES RESOURCE_LOCK fixed_ports)
  endif()
endfunction()

# Declares a test of the services of tests/sanitizers, which have ASan in the gate and TSan in the long step `tsan`:
#   quorate_add_sanitized_test(name command...)
function(quorate_add_sanitized_test name)
  quorate_add_test(NAME ${name} FIXED_PORTS COMMAND "${PROJECT_SOURCE_DIR}/tests/sanitizers/fail_on_reports" ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS sanitized TIMEOUT 600)
endfunction()

# scripts/test builds these targets, and so does `scripts/test MODULE` for the current directory of tests/.
function(quorate_quick_targets)
  file(RELATIVE_PATH module "${PROJECT_SOURCE_DIR}/tests" "${CMAKE_CURRENT_SOURCE_DIR}")
  string(REGEX REPLACE "/.*" "" module "${module}")
  if(NOT TARGET quick_${module})
    add_custom_target(quick_${module})
    add_dependencies(quick quick_${module})
  endif()
  add_dependencies(quick_${module} ${ARGN})
endfunction()

# Adds end-to-end tests of the current directory to scripts/test:
#   quorate_quick_tests(readme.starts_three_nodes NEEDS quorate_app)
function(quorate_quick_tests)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "NEEDS")
  set_tests_properties(${arg_UNPARSED_ARGUMENTS} PROPERTIES LABELS quick)
  quorate_quick_targets(${arg_NEEDS})
endfunction()

# Runs the tests of a program in four processes.
function(quorate_add_test_parts name label)
  set(parts 4)
  math(EXPR last "${parts} - 1")
  foreach(part RANGE ${last})
    quorate_add_test(NAME ${name}.part_${part} COMMAND ${name} --gtest_brief=1)
    set_tests_properties(
      ${name}.part_${part}
      PROPERTIES TIMEOUT 1200 LABELS ${label} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
                 ENVIRONMENT "GTEST_TOTAL_SHARDS=${parts};GTEST_SHARD_INDEX=${part}")
  endforeach()
endfunction()

# Precompiles GoogleTest and common headers for the tests of the preset `unity` with Clang. All test programs of a `kind`
# share the result; the other arguments are that kind's compiler options. CMake's own precompiled headers contain the
# clone's path, so ccache would miss in other clones. These are made only of system headers. Call it in the
# top directory, to which ccache makes the paths in the dependency file relative.
function(quorate_precompile_test_headers kind)
  if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_UNITY_BUILD AND QUORATE_OPTIMIZED STREQUAL "runtime"
          AND CMAKE_BUILD_TYPE STREQUAL "Debug") OR QUORATE_SANITIZE OR CMAKE_CXX_FLAGS OR CMAKE_DISABLE_PRECOMPILE_HEADERS)
    return()
  endif()
  set(file "${PROJECT_BINARY_DIR}/${kind}_tests.pch")
  separate_arguments(compiler_arguments UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
  set(includes chrono deque filesystem fstream future list random)
  list(TRANSFORM includes PREPEND "-include;")
  get_target_property(directories GTest::gmock INTERFACE_INCLUDE_DIRECTORIES)
  list(GET directories 0 directory)
  # An upgraded header has its package's date, so Ninja may take it as unchanged while Clang refuses the old result.
  file(GLOB package_database /var/lib/dpkg/status)
  add_custom_command(
    OUTPUT "${file}" DEPFILE "${file}.d" DEPENDS ${package_database} VERBATIM
    COMMAND ${CMAKE_CXX_COMPILER_LAUNCHER} "${CMAKE_CXX_COMPILER}" ${compiler_arguments} -std=c++23 -O0 -fPIE -fvisibility=hidden
            -fvisibility-inlines-hidden -w -fpch-instantiate-templates -DGTEST_HAS_PTHREAD=1 ${ARGN} ${includes}
            "-I${directory}" -MD -MF "${file}.d" -x c++-header -c "${directory}/gmock/gmock.h" -o "${file}")
  add_custom_target(${kind}_test_headers DEPENDS "${file}")
endfunction()

# Declares a GoogleTest program:
#   quorate_test(NAME raft_tests SOURCES a.cpp b.cpp [ACTORS] [PLAIN] [SERIAL] [OWN_FLAGS]
#                [TIMEOUT seconds] [LIBRARIES ...] [LABEL ci|slow])
#
# By default the program links the checked runtime, and scripts/test runs it.
#   ACTORS    links the actors and CAF; omitted where they aren't built.
#   PLAIN     links no quorate code; omitted from sanitized builds.
#   SERIAL    no other test runs at the same time.
#   OWN_FLAGS has compiler options that exclude the shared precompiled header.
#   LABEL     `ci`: too slow for scripts/test, so .ci/run runs it. `slow`: likewise, and with sanitizers only in
#             the long step asan-slow. A test has one label, because gtest_discover_tests drops the others.
function(quorate_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg "ACTORS;PLAIN;SERIAL;OWN_FLAGS" "NAME;TIMEOUT;LABEL" "SOURCES;LIBRARIES")
  if(arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "quorate_test(${arg_NAME}): unknown arguments ${arg_UNPARSED_ARGUMENTS}")
  endif()
  if(arg_ACTORS AND NOT QUORATE_BUILD_ACTORS)
    return()
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()
  if(NOT arg_LABEL)
    set(arg_LABEL quick)
  endif()
  add_executable(${arg_NAME} ${arg_SOURCES})
  target_link_libraries(${arg_NAME} PRIVATE ${arg_LIBRARIES} GTest::gtest GTest::gtest_main GTest::gmock)
  if(arg_ACTORS)
    quorate_compile_settings(${arg_NAME} WITH_CAF)
    target_link_libraries(${arg_NAME} PRIVATE quorate_checked CAF::io)
    quorate_precompile_caf(${arg_NAME})
    set(kind actor)
  else()
    set(kind runtime)
    quorate_compile_settings(${arg_NAME})
    if(NOT arg_PLAIN)
      target_link_libraries(${arg_NAME} PRIVATE quorate_runtime_checked)
    endif()
  endif()
  if(TARGET ${kind}_test_headers AND NOT arg_OWN_FLAGS)
    add_dependencies(${arg_NAME} ${kind}_test_headers)
    target_compile_options(${arg_NAME} PRIVATE -include-pch "${PROJECT_BINARY_DIR}/${kind}_tests.pch")
  endif()
  if(QUORATE_SANITIZE AND arg_PLAIN)
    set_target_properties(${arg_NAME} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()
  if(arg_LABEL STREQUAL "quick")
    quorate_quick_targets(${arg_NAME})
  endif()
  if(QUORATE_TESTS_TOGETHER AND NOT (arg_ACTORS OR arg_SERIAL OR arg_LABEL STREQUAL "slow"))
    quorate_add_test_parts(${arg_NAME} ${arg_LABEL})
    return()
  endif()
  # GoogleTest's module starts the tests through this property, also in a native build.
  set_target_properties(${arg_NAME} PROPERTIES CROSSCOMPILING_EMULATOR "${quorate_isolated}")
  gtest_discover_tests(
    ${arg_NAME} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
    PROPERTIES TIMEOUT ${arg_TIMEOUT} LABELS ${arg_LABEL} RUN_SERIAL ${arg_SERIAL})
endfunction()

# Defines `macro` as the path of a program of the current directory that a test program starts. Like all paths in
# tests, the path is relative to the project's root, so that ccache can share the object between clones.
function(quorate_test_starts test program macro)
  file(RELATIVE_PATH path "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/${program}")
  target_compile_definitions(${test} PRIVATE ${macro}="./${path}")
  add_dependencies(${test} ${program})
endfunction()
