# The target `api_reference`: HTML documentation of the public headers, in api/html of the build directory.

find_package(Doxygen QUIET)
if(NOT DOXYGEN_FOUND)
  add_custom_target(
    api_reference
    COMMAND "${CMAKE_COMMAND}" -E echo "Doxygen is missing: install it, and configure again."
    COMMAND "${CMAKE_COMMAND}" -E false)
  return()
endif()

set(DOXYGEN_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/api")
set(DOXYGEN_PROJECT_BRIEF "A fault-tolerant key-value store and cluster runtime")
set(DOXYGEN_STRIP_FROM_PATH "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
set(DOXYGEN_STRIP_FROM_INC_PATH ${DOXYGEN_STRIP_FROM_PATH})
set(DOXYGEN_EXTRACT_ALL YES)
set(DOXYGEN_EXCLUDE "${PROJECT_SOURCE_DIR}/include/quorate/internal")
set(DOXYGEN_EXCLUDE_SYMBOLS caf quorate::fields quorate::testing::detail "*::state" "*::context")
set(DOXYGEN_JAVADOC_AUTOBRIEF YES)
set(DOXYGEN_SORT_MEMBER_DOCS NO)
set(DOXYGEN_MACRO_EXPANSION YES)
set(DOXYGEN_EXPAND_ONLY_PREDEF YES)
set(DOXYGEN_PREDEFINED "QUORATE_EXPORT=" "QUORATE_LOCAL=")
set(DOXYGEN_GENERATE_TREEVIEW YES)
set(DOXYGEN_HAVE_DOT NO)
set(DOXYGEN_QUIET YES)
doxygen_add_docs(api_reference include/quorate WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COMMENT "Generating api/html/index.html")
