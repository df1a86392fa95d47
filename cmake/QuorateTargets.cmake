# Helpers for the targets of this project: how a pure library, an actor library and an
# executable are compiled. Everything is a property of our own targets; nothing here sets CMAKE_* for an
# embedding project, and warnings become errors only in the presets.

include_guard(GLOBAL)

# Use ccache, if it is installed, unless quorate is embedded. The base directory lets all clones on a machine share
# their results, so no compiler option may contain an absolute path in another form than an include directory.
# Precompiled headers need the sloppiness.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  find_program(QUORATE_CCACHE ccache)
  mark_as_advanced(QUORATE_CCACHE)
  if(QUORATE_CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER
        env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1 CCACHE_NODEPEND=1
        CCACHE_SLOPPINESS=pch_defines,time_macros "${QUORATE_CCACHE}")
  endif()
  # Clang needs about 15 % less time with jemalloc and huge pages. GCC gains nothing.
  find_library(QUORATE_COMPILER_MALLOC libjemalloc.so)
  mark_as_advanced(QUORATE_COMPILER_MALLOC)
  if(QUORATE_COMPILER_MALLOC AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT CMAKE_CROSSCOMPILING)
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env "LD_PRELOAD=${QUORATE_COMPILER_MALLOC}" MALLOC_CONF=thp:always)
  endif()
endif()

# Known to GCC and Clang alike.
set(quorate_warnings
    -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wold-style-cast -Wcast-qual
    -Woverloaded-virtual -Wextra-semi -Wimplicit-fallthrough)

# A unity build compiles the files of a target in so many parts of one length. By the number of files
# alone, one or two would often be left for a part of their own, which has all headers to read.
function(quorate_even_parts target parts)
  get_target_property(files ${target} SOURCES)
  list(FILTER files INCLUDE REGEX "\\.cpp$")
  list(LENGTH files count)
  math(EXPR length "(${count} + ${parts} - 1) / ${parts}")
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE ${length})
endfunction()

# Language level, warnings and sanitizers of one of our targets. WITH_CAF: the target's files
# include CAF, whose headers bind null references under -fsanitize=undefined, which also makes one
# file take 80 s to compile; there only the address sanitizer is on. OPTIMIZED: the tests spend their
# time in this target, so it is optimized even with QUORATE_OPTIMIZED=runtime.
function(quorate_compile_settings target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "WITH_CAF;OPTIMIZED" "" "")
  # A service may include the public headers as C++17, which release 0.7.0 has promised.
  target_compile_features(${target} PUBLIC cxx_std_17 PRIVATE cxx_std_23)
  set_target_properties(
    ${target} PROPERTIES CXX_EXTENSIONS OFF POSITION_INDEPENDENT_CODE ON
                         CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  if(PROJECT_IS_TOP_LEVEL)
    target_compile_options(${target} PRIVATE ${quorate_warnings})
  else()
    # The host's warnings, and -Werror with them, are for its own code.
    target_compile_options(${target} PRIVATE -w)
    set_target_properties(${target} PROPERTIES COMPILE_WARNING_AS_ERROR OFF)
  endif()
  # File names in messages and debug information start at the project's root. ccache passes relative paths.
  file(RELATIVE_PATH root_from_build "${CMAKE_BINARY_DIR}" "${PROJECT_SOURCE_DIR}/")
  target_compile_options(${target} PRIVATE "-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=")
  if(QUORATE_CCACHE AND root_from_build)
    target_compile_options(${target} PRIVATE "-ffile-prefix-map=${root_from_build}=")
  endif()
  # The linker must not merge these inline functions with those of a service's own copy. See also runtime/base/private_boost.hpp.
  target_compile_definitions(${target} PRIVATE nlohmann=quorate_nlohmann)
  if(QUORATE_SHARED)
    target_compile_definitions(${target} PUBLIC QUORATE_SHARED) # include/quorate/export.hpp
  endif()
  if(arg_WITH_CAF)
    # CAF 0.17 dereferences an empty shared_ptr<tuple<>> when it spawns a function. Services and
    # distributions define this for all that they compile, some by -Wp, which comes last. Without
    # optimization, libstdc++ defines it by itself.
    target_compile_options(${target} PRIVATE -Wp,-U_GLIBCXX_ASSERTIONS -D_GLIBCXX_NO_ASSERTIONS)
  else()
    target_compile_definitions(${target} PRIVATE $<$<CONFIG:Debug>:_GLIBCXX_ASSERTIONS>)
  endif()
  if(CMAKE_UNITY_BUILD)
    # Only true of files that are compiled as one: a name shadows that of another file, and what
    # looks like a header has an unnamed namespace.
    target_compile_options(${target} PRIVATE -Wno-shadow)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
    endif()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # Instead of a check of clang-tidy, which takes it a tenth of its time.
    target_compile_options(${target} PRIVATE -Wreserved-identifier -Wreserved-macro-identifier)
  endif()
  if(arg_WITH_CAF AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # For Clang, an actor's function hides one of CAF's that has the same name and other parameters.
    target_compile_options(${target} PRIVATE -Wno-overloaded-virtual)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC warns at random of members of std::variant and std::optional that aren't engaged.
    target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)
  endif()
  if(QUORATE_SANITIZE)
    set(sanitize "${QUORATE_SANITIZE}")
    if(arg_WITH_CAF)
      string(REGEX REPLACE ",?undefined" "" sanitize "${sanitize}")
    endif()
    # Half of the time of a compiler that looks for undefined behaviour goes into these four checks
    # of each pointer, whose findings the address sanitizer mostly has, too.
    target_compile_options(${target} PRIVATE -fsanitize=${sanitize} -fno-sanitize-recover=all
                                             -fno-sanitize=null,alignment,vptr,object-size
                                             -fno-omit-frame-pointer)
    target_link_options(${target} PUBLIC -fsanitize=${QUORATE_SANITIZE})
  endif()
  if(NOT arg_OPTIMIZED AND QUORATE_OPTIMIZED STREQUAL "runtime")
    # The optimizer takes at least half of the compile time.
    target_compile_options(${target} PRIVATE -O0)
  endif()
endfunction()

# Lets libFuzzer see which branches an input has taken. In sections of their own, functions that a
# fuzzer doesn't need can be left out of it.
function(quorate_show_to_fuzzers target)
  if(QUORATE_BUILD_FUZZERS)
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link -ffunction-sections)
  endif()
endfunction()

# A library of the runtime: sees the public headers, messages/ and runtime/, and no CAF.
function(quorate_pure_library target)
  quorate_compile_settings(${target} OPTIMIZED)
  quorate_show_to_fuzzers(${target})
  target_include_directories(${target} PUBLIC "${PROJECT_SOURCE_DIR}/include"
                                              "${PROJECT_SOURCE_DIR}")
  target_include_directories(${target} SYSTEM PUBLIC ${quorate_xxhash_includes}
                                              PRIVATE ${quorate_boost_includes} ${quorate_json_includes})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  target_link_libraries(${target} PUBLIC cctz::cctz OpenSSL::SSL OpenSSL::Crypto)
  if(QUORATE_BUILD_ROCKSDB)
    target_link_libraries(${target} PUBLIC quorate::rocksdb)
  endif()
endfunction()

# The objects of actors/. One precompiled header, because reading CAF is most of a file's time.
function(quorate_actor_library target)
  quorate_compile_settings(${target} WITH_CAF)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}/include"
                                               "${PROJECT_SOURCE_DIR}")
  target_link_libraries(${target} PRIVATE CAF::io)
  quorate_precompile_caf(${target})
endfunction()

# Precompiles CAF for a target, or shares the one of quorate_actors.
function(quorate_precompile_caf target)
  if(CMAKE_UNITY_BUILD AND NOT QUORATE_BUILD_TESTS)
    return() # Too few units include CAF to repay the precompilation.
  endif()
  if(QUORATE_CCACHE AND CMAKE_UNITY_BUILD AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return() # Clang's precompiled header contains the clone's path, so ccache would miss all of its users elsewhere.
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -fpch-preprocess) # What ccache needs to see through it.
  endif()
  if(target STREQUAL "quorate_actors")
    target_precompile_headers(${target} PRIVATE <caf/all.hpp>)
  else()
    # Usable only by code compiled the same way, and CMake would say -fPIE for an executable.
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC)
    target_precompile_headers(${target} REUSE_FROM quorate_actors)
  endif()
endfunction()

# What an embedder links: public headers, CAF behind them.
function(quorate_public_library target)
  quorate_compile_settings(${target} WITH_CAF)
  target_include_directories(${target} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
  quorate_link_dependencies(${target})
endfunction()

# Adds source files of a module in runtime/ to the libraries compiled from them: there are two, or one
# that has both names.
function(quorate_runtime_sources)
  list(TRANSFORM ARGN PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/" OUTPUT_VARIABLE sources)
  if(NOT QUORATE_CHECKED)
    target_sources(quorate_runtime PRIVATE ${sources})
  endif()
  if(TARGET quorate_runtime_checked)
    target_sources(quorate_runtime_checked PRIVATE ${sources})
  endif()
  set_source_files_properties(${sources} DIRECTORY "${PROJECT_SOURCE_DIR}" PROPERTIES UNITY_GROUP ${quorate_runtime_unit})
endfunction()

# Enters the modules below `parent`.
function(quorate_add_modules parent)
  foreach(module IN LISTS ARGN)
    add_subdirectory("${PROJECT_SOURCE_DIR}/${parent}/${module}" "${PROJECT_BINARY_DIR}/${parent}/${module}")
  endforeach()
endfunction()

# Enters modules of the runtime. A unity build compiles all modules with the same unit name as one file.
function(quorate_add_runtime_unit quorate_runtime_unit parent)
  quorate_add_modules(${parent} ${ARGN})
endfunction()

# GCC stops inlining when a large unit has grown by 40 %, which costs a write a sixth more instructions than with single files.
# A higher limit nearly doubles a unit's compile time, so only the hottest units of the runtime get it. The option belongs to the
# generated file, because CMake excludes a source with its own options from a unit.
function(quorate_raise_inlining_limit)
  foreach(unit IN LISTS ARGN)
    set_source_files_properties("${PROJECT_BINARY_DIR}/CMakeFiles/quorate_runtime.dir/Unity/unity_${unit}_cxx.cxx"
                                PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=150>)
  endforeach()
endfunction()

# Lets a program that is installed in the absolute `directory` find the libraries, also after the installation has moved.
function(quorate_set_run_path target directory)
  file(RELATIVE_PATH libraries "${directory}" "${CMAKE_INSTALL_FULL_LIBDIR}")
  set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN/${libraries}")
endfunction()

# An executable of apps/, examples/ or bench/:
#   quorate_executable(NAME quorate_app OUTPUT quorate SOURCES main.cpp [INTERNAL] [SYSTEM_MALLOC] [LIBRARIES ...])
# Without INTERNAL it sees the public headers only, as an embedder does; INTERNAL also shows it
# all modules behind them, for the load programs and the command. With SYSTEM_MALLOC it has no jemalloc,
# as most services.
function(quorate_executable)
  cmake_parse_arguments(PARSE_ARGV 0 arg "INTERNAL;SYSTEM_MALLOC" "NAME;OUTPUT" "SOURCES;LIBRARIES")
  add_executable(${arg_NAME} ${arg_SOURCES})
  if(arg_OUTPUT)
    set_target_properties(${arg_NAME} PROPERTIES OUTPUT_NAME ${arg_OUTPUT})
  endif()
  target_link_libraries(${arg_NAME} PRIVATE ${arg_LIBRARIES})
  if(QUORATE_JEMALLOC AND NOT QUORATE_SANITIZE AND NOT arg_SYSTEM_MALLOC)
    # Nothing calls it by name, so the linker would leave it out.
    target_link_options(${arg_NAME} PRIVATE LINKER:--push-state,--no-as-needed,--whole-archive
                                            "${QUORATE_JEMALLOC_LIBRARY}" LINKER:--pop-state)
    target_sources(${arg_NAME} PRIVATE "${PROJECT_SOURCE_DIR}/apps/quorate/jemalloc_options.cpp")
  endif()
  if(arg_INTERNAL)
    target_link_libraries(${arg_NAME} PRIVATE quorate_inside)
    quorate_compile_settings(${arg_NAME} WITH_CAF)
    target_include_directories(${arg_NAME} PRIVATE "${PROJECT_SOURCE_DIR}")
    target_link_libraries(${arg_NAME} PRIVATE CAF::core)
  else()
    target_link_libraries(${arg_NAME} PRIVATE quorate::quorate)
    quorate_compile_settings(${arg_NAME})
    if(QUORATE_SHARED)
      quorate_set_run_path(${arg_NAME} "${CMAKE_INSTALL_FULL_BINDIR}")
    endif()
  endif()
endfunction()
