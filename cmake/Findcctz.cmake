# Finds cctz and defines the imported target cctz::cctz. Debian 12 ships no CMake package for it.

include(FindPackageHandleStandardArgs)

if(NOT TARGET cctz::cctz AND NOT cctz_LIBRARY)
  find_package(cctz QUIET CONFIG)
endif()
if(TARGET cctz::cctz)
  set(cctz_FOUND TRUE)
  return()
endif()

find_path(cctz_INCLUDE_DIR cctz/time_zone.h)
find_library(cctz_LIBRARY cctz)
mark_as_advanced(cctz_INCLUDE_DIR cctz_LIBRARY)

find_package_handle_standard_args(
  cctz
  REQUIRED_VARS cctz_LIBRARY cctz_INCLUDE_DIR
  REASON_FAILURE_MESSAGE "quorate supports cctz 2.3 or later. Install it (on Debian: libcctz-dev).")

if(cctz_FOUND)
  add_library(cctz::cctz UNKNOWN IMPORTED)
  set_target_properties(cctz::cctz PROPERTIES IMPORTED_LOCATION "${cctz_LIBRARY}"
                                              INTERFACE_INCLUDE_DIRECTORIES "${cctz_INCLUDE_DIR}")
endif()
