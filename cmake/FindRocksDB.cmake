# Finds RocksDB: an existing target, then its own package, and then its header and library.
#
# Defines RocksDB_FOUND, the imported target quorate::rocksdb, RocksDB_PKG_LIBS for pkg-config, and RocksDB_VERSION, which an
# existing target may lack. RocksDB_SKIP_PACKAGE omits the second step. With QUORATE_STATIC_LIBRARIES, RocksDB and its
# dependencies are linked as archives where those are installed.

include(CheckCXXSourceCompiles)
include(FindPackageHandleStandardArgs)

set(_rocksdb_optional_libraries snappy gflags z bz2 lz4 zstd uring)
set(RocksDB_PKG_LIBS -lrocksdb)
set(RocksDB_PARTS "")

# An archive doesn't name its dependencies, so this adds each installed candidate to RocksDB_PARTS and RocksDB_PKG_LIBS.
macro(_rocksdb_find_parts)
  foreach(_rocksdb_name IN LISTS _rocksdb_optional_libraries)
    unset(_rocksdb_path)
    find_library(_rocksdb_path ${_rocksdb_name} NO_CACHE)
    if(_rocksdb_path)
      list(APPEND RocksDB_PARTS "${_rocksdb_path}")
      list(APPEND RocksDB_PKG_LIBS -l${_rocksdb_name})
    endif()
  endforeach()
endmacro()

# Lets quorate::rocksdb link the first of the arguments that is a target.
macro(_rocksdb_use_first_target)
  foreach(_rocksdb_target ${ARGN})
    if(TARGET ${_rocksdb_target} AND NOT TARGET quorate::rocksdb)
      add_library(quorate::rocksdb INTERFACE IMPORTED)
      target_link_libraries(quorate::rocksdb INTERFACE ${_rocksdb_target})
      get_target_property(_rocksdb_type ${_rocksdb_target} TYPE)
      if(_rocksdb_type STREQUAL "STATIC_LIBRARY")
        _rocksdb_find_parts()
      endif()
    endif()
  endforeach()
endmacro()

_rocksdb_use_first_target(RocksDB::rocksdb RocksDB::rocksdb-shared rocksdb rocksdb-shared)
if(NOT TARGET quorate::rocksdb AND NOT RocksDB_SKIP_PACKAGE AND NOT RocksDB_LIBRARY)
  # A package later in the search path, such as the system's, must not hide an earlier installation without a package.
  unset(_rocksdb_headers)
  find_path(_rocksdb_headers rocksdb/db.h NO_CACHE)
  set(_rocksdb_prefix "")
  if(_rocksdb_headers AND NOT CMAKE_FIND_PACKAGE_PREFER_CONFIG)
    set(_rocksdb_prefix NO_DEFAULT_PATH PATHS "${_rocksdb_headers}/..")
  endif()
  find_package(RocksDB QUIET CONFIG ${_rocksdb_prefix})
  _rocksdb_use_first_target(RocksDB::rocksdb-shared RocksDB::rocksdb)
endif()
if(TARGET quorate::rocksdb)
  set(RocksDB_FOUND TRUE)
  return()
endif()

find_path(RocksDB_INCLUDE_DIR NAMES rocksdb/db.h)
find_library(RocksDB_LIBRARY NAMES rocksdb)
mark_as_advanced(RocksDB_INCLUDE_DIR RocksDB_LIBRARY)

# Lists RocksDB's archive and those of its optional dependencies that are installed beside it, and tries to link them.
function(_rocksdb_find_archives out)
  get_filename_component(directory "${RocksDB_LIBRARY}" DIRECTORY)
  if(NOT EXISTS "${directory}/librocksdb.a")
    return()
  endif()
  set(archives "")
  foreach(name rocksdb ${_rocksdb_optional_libraries})
    if(EXISTS "${directory}/lib${name}.a")
      list(APPEND archives "${directory}/lib${name}.a")
    endif()
  endforeach()
  set(CMAKE_REQUIRED_INCLUDES "${RocksDB_INCLUDE_DIR}")
  set(CMAKE_REQUIRED_LIBRARIES ${archives})
  check_cxx_source_compiles("#include <rocksdb/c.h>\nint main() { rocksdb_open(nullptr, nullptr, nullptr); }"
                            RocksDB_ARCHIVE_LINKS)
  if(RocksDB_ARCHIVE_LINKS)
    set(${out} "${archives}" PARENT_SCOPE)
  endif()
endfunction()

set(_rocksdb_location "${RocksDB_LIBRARY}")
if(RocksDB_LIBRARY MATCHES "\\.a$")
  _rocksdb_find_parts()
elseif(QUORATE_STATIC_LIBRARIES AND RocksDB_LIBRARY)
  _rocksdb_find_archives(RocksDB_PARTS)
  if(RocksDB_PARTS)
    list(POP_FRONT RocksDB_PARTS _rocksdb_location)
  endif()
endif()

if(RocksDB_INCLUDE_DIR AND EXISTS "${RocksDB_INCLUDE_DIR}/rocksdb/version.h")
  set(RocksDB_VERSION "")
  foreach(_rocksdb_part MAJOR MINOR PATCH)
    file(STRINGS "${RocksDB_INCLUDE_DIR}/rocksdb/version.h" _rocksdb_line
         REGEX "^#define ROCKSDB_${_rocksdb_part} +[0-9]+")
    if(_rocksdb_line MATCHES "([0-9]+)$")
      list(APPEND RocksDB_VERSION "${CMAKE_MATCH_1}")
    endif()
  endforeach()
  list(JOIN RocksDB_VERSION "." RocksDB_VERSION)
endif()

find_package_handle_standard_args(
  RocksDB
  REQUIRED_VARS RocksDB_LIBRARY RocksDB_INCLUDE_DIR
  VERSION_VAR RocksDB_VERSION
  REASON_FAILURE_MESSAGE
    "RocksDB is missing: install librocksdb-dev, or build quorate without storage on disk with -DQUORATE_BUILD_ROCKSDB=OFF."
)

if(RocksDB_FOUND)
  add_library(RocksDB::rocksdb UNKNOWN IMPORTED)
  set_target_properties(
    RocksDB::rocksdb PROPERTIES IMPORTED_LOCATION "${_rocksdb_location}"
                                INTERFACE_INCLUDE_DIRECTORIES "${RocksDB_INCLUDE_DIR}"
                                INTERFACE_LINK_LIBRARIES "${RocksDB_PARTS}")
  _rocksdb_use_first_target(RocksDB::rocksdb)
endif()
