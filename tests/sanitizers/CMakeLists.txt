# The services of the HTTP and shutdown tests: tested_chat, tested_ledger and tested_saga.
#
# In the checked build with Clang, they are copies of the examples in which all modules with threads have ASan. The runtime is pure,
# and would take the longest to compile again, so they share its objects with the other programs.
if(NOT TARGET quorate_saga)
  return()
endif()

set(examples chat ledger saga)
set(original_chat quorate_chat)
set(original_ledger released_ledger)
set(original_saga quorate_saga)
if(QUORATE_SANITIZE OR NOT QUORATE_CHECKED OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  foreach(name IN LISTS examples)
    add_executable(tested_${name} ALIAS ${original_${name}})
  endforeach()
  return()
endif()

# Compiles the sources of the target `original` again for the target `copy`, with ASan.
function(quorate_compile_with_asan copy original)
  get_target_property(directory ${original} SOURCE_DIR)
  get_target_property(sources ${original} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  list(TRANSFORM sources PREPEND "${directory}/" REGEX "^[^/]")
  target_sources(${copy} PRIVATE ${sources})
  add_dependencies(${copy} ${original}) # It generates some of the sources.
  foreach(property COMPILE_DEFINITIONS COMPILE_FEATURES COMPILE_OPTIONS INCLUDE_DIRECTORIES)
    set_property(TARGET ${copy} PROPERTY ${property} $<TARGET_PROPERTY:${original},${property}>)
  endforeach()
  foreach(property CXX_EXTENSIONS UNITY_BUILD_BATCH_SIZE UNITY_BUILD_CODE_BEFORE_INCLUDE)
    get_property(value TARGET ${original} PROPERTY ${property})
    set_property(TARGET ${copy} PROPERTY ${property} "${value}")
  endforeach()
  set_target_properties(${copy} PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  target_compile_options(${copy} PRIVATE -w -g1 -fsanitize=address)
endfunction()

set(modules "")
foreach(name actors platform service web)
  add_library(${name}_asan OBJECT)
  quorate_compile_with_asan(${name}_asan quorate_${name})
  list(APPEND modules ${name}_asan)
endforeach()

foreach(name IN LISTS examples)
  add_executable(tested_${name})
  quorate_compile_with_asan(tested_${name} ${original_${name}})
  # The linker keeps the first definition of an inline function, so the instrumented objects precede the runtime.
  target_link_libraries(tested_${name} PRIVATE ${modules} quorate_runtime_checked quorate_postgres
                                               $<TARGET_PROPERTY:quorate_service,LINK_LIBRARIES>)
  quorate_link_dependencies(tested_${name})
  target_link_options(tested_${name} PRIVATE -fsanitize=address)
endforeach()
