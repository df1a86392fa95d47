# Finds RocksDB's header and library, and nothing else. Debian's package has a CMake config of its
# own, which asks for the development files of half a dozen compressors.
#
# Defines RocksDB_FOUND, RocksDB_VERSION, RocksDB_IS_STATIC and the imported target RocksDB::rocksdb. With
# QUORATE_STATIC_LIBRARIES, the target is the static archive if a program links with it, else the shared library.

include(CheckCXXSourceCompiles)
include(FindPackageHandleStandardArgs)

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
  foreach(name rocksdb snappy gflags z bz2 lz4 zstd uring)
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

set(RocksDB_PARTS "")
set(RocksDB_IS_STATIC FALSE)
set(_rocksdb_location "${RocksDB_LIBRARY}")
if(QUORATE_STATIC_LIBRARIES AND RocksDB_LIBRARY)
  _rocksdb_find_archives(RocksDB_PARTS)
  if(RocksDB_PARTS)
    list(POP_FRONT RocksDB_PARTS _rocksdb_location)
    set(RocksDB_IS_STATIC TRUE)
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

if(RocksDB_FOUND AND NOT TARGET RocksDB::rocksdb)
  add_library(RocksDB::rocksdb UNKNOWN IMPORTED)
  set_target_properties(
    RocksDB::rocksdb PROPERTIES IMPORTED_LOCATION "${_rocksdb_location}"
                                INTERFACE_INCLUDE_DIRECTORIES "${RocksDB_INCLUDE_DIR}"
                                INTERFACE_LINK_LIBRARIES "${RocksDB_PARTS}")
endif()
