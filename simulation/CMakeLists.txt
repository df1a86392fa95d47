# quorate::simulation (docs/internals/adr/0040). Always static: its definitions of the C library's functions must be in the
# executable.
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(_Fork unistd.h QUORATE_HAS_GLIBC_2_34_FUNCTIONS)
check_cxx_symbol_exists(__GLIBC__ features.h QUORATE_HAS_GLIBC)
if(NOT QUORATE_HAS_GLIBC OR NOT QUORATE_HAS_GLIBC_2_34_FUNCTIONS OR NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(STATUS "quorate::simulation is omitted: it needs a 64-bit system with glibc 2.34 or later.")
  return()
endif()

add_library(
  quorate_simulation STATIC
  disk.cpp
  kernel/file_locks.cpp
  kernel/files.cpp
  kernel/network.cpp
  kernel/process_locals.cpp
  kernel/run_record.cpp
  kernel/scheduler.cpp
  kernel/signals.cpp
  kernel/stream.cpp
  kernel/thread_stacks.cpp
  libc/clocks.cpp
  libc/initializers.cpp
  libc/interpose.cpp
  libc/io.cpp
  libc/polling.cpp
  libc/process.cpp
  libc/randomness.cpp
  libc/real_files.cpp
  libc/refusals.cpp
  libc/signals.cpp
  libc/sockets.cpp
  libc/threads.cpp
  libc/ubsan.cpp
  random_faults.cpp
  runner/backtrace.cpp
  runner/child.cpp
  runner/heap.cpp
  runner/replay.cpp
  runner/simulate.cpp
  runner/watchdog.cpp
  supervisor.cpp
  world.cpp
  write_kinds.cpp)
add_library(quorate::simulation ALIAS quorate_simulation)
quorate_compile_settings(quorate_simulation OPTIMIZED)
set_target_properties(quorate_simulation PROPERTIES EXPORT_NAME simulation INTERPROCEDURAL_OPTIMIZATION OFF)
target_include_directories(quorate_simulation PRIVATE "${PROJECT_SOURCE_DIR}")
# With these macros, glibc's headers define or rename the functions that libc/ defines.
target_compile_options(quorate_simulation PRIVATE -Wp,-U_FORTIFY_SOURCE,-U_FILE_OFFSET_BITS,-U_TIME_BITS)
target_link_libraries(quorate_simulation PUBLIC quorate)

# Sanitizers replace the same functions. An embedding project compiles the target only if a test links it.
if(QUORATE_SANITIZE OR NOT QUORATE_INSTALL)
  set_target_properties(quorate_simulation PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
