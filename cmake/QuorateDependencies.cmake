# Finds the dependencies of the enabled components and checks their versions. docs/building.md lists the
# tested versions. An embedding project's existing target comes first, then a package's own configuration, then a search.

# Stops with a message that names the supported versions, unless the dependency is present and new enough:
#   quorate_require(RocksDB "${RocksDB_VERSION}" 7.8 librocksdb-dev)
function(quorate_require name found_version minimum debian_package)
  if(NOT found_version OR found_version VERSION_LESS minimum)
    set(problem "found ${found_version}")
    if(NOT found_version)
      set(problem "found none")
    endif()
    message(FATAL_ERROR "quorate supports ${name} ${minimum} or later, and ${problem}. Install it (on Debian: "
                        "${debian_package}), or add its prefix to CMAKE_PREFIX_PATH.")
  endif()
endfunction()

# Reads a version from a header. Each group of `pattern` is a part of the version.
function(quorate_header_version out header pattern)
  set(version "")
  if(EXISTS "${header}")
    file(READ "${header}" text)
    if(text MATCHES "${pattern}")
      foreach(group RANGE 1 ${CMAKE_MATCH_COUNT})
        list(APPEND version "${CMAKE_MATCH_${group}}")
      endforeach()
    endif()
  endif()
  list(JOIN version "." version)
  set(${out} "${version}" PARENT_SCOPE)
endfunction()

# Finds a package of at least that version, unless `target` exists. Further arguments go to find_package.
macro(quorate_find package target minimum debian_package)
  if(NOT TARGET ${target})
    find_package(${package} QUIET ${ARGN})
  endif()
  if(NOT TARGET ${target} OR ${package}_VERSION) # A vendored copy has no version, nor has Debian's prometheus-cpp.
    quorate_require(${package} "${${package}_VERSION}" ${minimum} "${debian_package}")
  endif()
endmacro()

# Header-only libraries are used by their directories, because a linked target would become a dependency of the installed package.
function(quorate_includes_of out)
  list(TRANSFORM ARGN REPLACE ".+" "$<TARGET_PROPERTY:\\0,INTERFACE_INCLUDE_DIRECTORIES>" OUTPUT_VARIABLE includes)
  set(${out} ${includes} PARENT_SCOPE)
endfunction()

# These packages' targets, such as RocksDB's gflags, must not collide with those that an embedding project adds later.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL FALSE)
if(NOT TARGET xxHash::xxhash AND NOT QUORATE_XXHASH_INCLUDE_DIR)
  find_package(xxHash 0.8 QUIET CONFIG)
endif()
if(NOT TARGET Boost::headers)
  find_package(Boost QUIET)
endif()
if(QUORATE_BUILD_ROCKSDB)
  set(RocksDB_SKIP_PACKAGE ${QUORATE_STATIC_LIBRARIES})
  quorate_find(RocksDB quorate::rocksdb 7.8 librocksdb-dev MODULE)
endif()
# An embedding project may use the other targets in its own directories.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL TRUE)

# The hash that replicas compare. XXH3 is stable since 0.8.
if(TARGET xxHash::xxhash)
  quorate_includes_of(quorate_xxhash_includes xxHash::xxhash)
else()
  find_path(QUORATE_XXHASH_INCLUDE_DIR xxhash.h)
  quorate_header_version(version "${QUORATE_XXHASH_INCLUDE_DIR}/xxhash.h"
                         "define XXH_VERSION_MAJOR +([0-9]+)[^#]*#define XXH_VERSION_MINOR +([0-9]+)")
  quorate_require(xxHash "${version}" 0.8 libxxhash-dev)
  set(quorate_xxhash_includes "${QUORATE_XXHASH_INCLUDE_DIR}")
endif()

# The libraries are declared in the order that a static link needs.
if(QUORATE_BUILD_ACTORS)
  quorate_find(CAF CAF::io 0.17 libcaf-dev COMPONENTS core io)
  if(CAF_VERSION VERSION_GREATER_EQUAL 0.18 AND NOT CAF_VERSION MATCHES "^1\\.")
    message(FATAL_ERROR "quorate supports CAF 0.17 and 1.x, and found ${CAF_VERSION}.")
  endif()
  quorate_depends_on(CAF SAME_MINOR FIND COMPONENTS core io TARGETS CAF::io CAF::core
                     PKG_LIBS -lcaf_io -lcaf_core)
endif()
if(QUORATE_BUILD_ROCKSDB)
  quorate_depends_on(RocksDB FIND MODULE TARGETS quorate::rocksdb PKG_LIBS ${RocksDB_PKG_LIBS})
endif()
quorate_depends_on(cctz TARGETS cctz::cctz PKG_LIBS -lcctz)
quorate_find(OpenSSL OpenSSL::SSL 3.0 libssl-dev)
if(OPENSSL_VERSION)
  quorate_require(OpenSSL "${OPENSSL_VERSION}" 3.0 libssl-dev)
endif()
quorate_depends_on(OpenSSL FIND 3 TARGETS OpenSSL::SSL OpenSSL::Crypto PKG_CONFIG "openssl >= 3")

if(QUORATE_BUILD_ACTORS)
  # libcrypt provides bcrypt, and has no CMake package.
  find_path(QUORATE_CRYPT_INCLUDE_DIR crypt.h)
  quorate_header_version(version "${QUORATE_CRYPT_INCLUDE_DIR}/crypt.h" "define XCRYPT_VERSION_STR +\"([0-9.]+)")
  quorate_require(libxcrypt "${version}" 4.4 libcrypt-dev)
  set_property(GLOBAL APPEND PROPERTY quorate_linked crypt)
  set_property(GLOBAL APPEND PROPERTY quorate_pkg_libs -lcrypt)
  quorate_depends_on(Threads TARGETS Threads::Threads PKG_LIBS -pthread)
endif()

if(TARGET Boost::asio AND TARGET Boost::beast) # Boost's own CMake build has a directory per library.
  quorate_includes_of(quorate_boost_includes Boost::asio Boost::beast)
else()
  if(TARGET Boost::headers)
    get_target_property(directories Boost::headers INTERFACE_INCLUDE_DIRECTORIES)
    list(TRANSFORM directories REPLACE "^\\$<BUILD_INTERFACE:(.*)>$" "\\1")
    find_path(QUORATE_BOOST_INCLUDE_DIR boost/asio/io_context.hpp NO_DEFAULT_PATH PATHS ${directories} ${Boost_INCLUDE_DIRS})
  endif()
  find_path(QUORATE_BOOST_INCLUDE_DIR boost/asio/io_context.hpp HINTS ${Boost_ROOT} ${BOOST_ROOT} PATH_SUFFIXES include)
  quorate_header_version(version "${QUORATE_BOOST_INCLUDE_DIR}/boost/version.hpp"
                         "define BOOST_LIB_VERSION +\"([0-9]+)_([0-9]+)")
  quorate_require("Boost (Asio and Beast)" "${version}" 1.74 libboost-dev)
  # See runtime/base/private_boost.hpp.
  file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/private_boost")
  file(CREATE_LINK "${QUORATE_BOOST_INCLUDE_DIR}/boost" "${PROJECT_BINARY_DIR}/private_boost/quorate_boost" SYMBOLIC)
  set(quorate_boost_includes "${QUORATE_BOOST_INCLUDE_DIR}" "${PROJECT_BINARY_DIR}/private_boost")
  if(QUORATE_STATIC_LIBRARIES)
    find_library(QUORATE_BOOST_ARCHIVE libboost_program_options.a NO_DEFAULT_PATH
                 PATHS "${QUORATE_BOOST_INCLUDE_DIR}/../lib" PATH_SUFFIXES "${CMAKE_LIBRARY_ARCHITECTURE}")
    if(QUORATE_BOOST_ARCHIVE)
      set(Boost_USE_STATIC_LIBS ON)
    endif()
  endif()
endif()

if(QUORATE_JEMALLOC)
  if(QUORATE_STATIC_LIBRARIES)
    find_library(QUORATE_JEMALLOC_LIBRARY libjemalloc.a)
  endif()
  find_library(QUORATE_JEMALLOC_LIBRARY jemalloc)
  if(NOT QUORATE_JEMALLOC_LIBRARY)
    message(FATAL_ERROR "jemalloc is missing. Install it (on Debian: libjemalloc-dev), or set QUORATE_JEMALLOC=OFF.")
  endif()
endif()

quorate_find(nlohmann_json nlohmann_json::nlohmann_json 3.11 nlohmann-json3-dev CONFIG)
quorate_includes_of(quorate_json_includes nlohmann_json::nlohmann_json)

if(QUORATE_BUILD_ACTORS AND QUORATE_BUILD_SERVICE)
  quorate_find(prometheus-cpp prometheus-cpp::core 1.0 prometheus-cpp-dev CONFIG)
endif()

if(QUORATE_BUILD_ACTORS AND QUORATE_BUILD_ETCD)
  # Since version 22 protobuf needs Abseil, which only protobuf's own package links. Debian's 3.21 has no package.
  if(NOT TARGET protobuf::libprotobuf)
    find_package(Protobuf QUIET CONFIG)
  endif()
  quorate_find(Protobuf protobuf::libprotobuf 3.21 "libprotobuf-dev and protobuf-compiler" MODULE)

  find_path(QUORATE_NGHTTP2_INCLUDE_DIR nghttp2/nghttp2ver.h)
  quorate_header_version(version "${QUORATE_NGHTTP2_INCLUDE_DIR}/nghttp2/nghttp2ver.h"
                         "define NGHTTP2_VERSION +\"([0-9.]+)")
  quorate_require(nghttp2 "${version}" 1.52 libnghttp2-dev)
  find_library(QUORATE_NGHTTP2_LIBRARY nghttp2 REQUIRED)

  # The header of libjwt 1 has no version, and libjwt 3 replaced the API.
  find_path(QUORATE_JWT_INCLUDE_DIR jwt.h)
  find_library(QUORATE_JWT_LIBRARY jwt)
  if(QUORATE_JWT_INCLUDE_DIR)
    file(STRINGS "${QUORATE_JWT_INCLUDE_DIR}/jwt.h" jwt_api REGEX "jwt_add_grant_int\\(")
  endif()
  if(NOT QUORATE_JWT_LIBRARY OR NOT jwt_api)
    message(FATAL_ERROR "quorate supports libjwt 1.10 to 2.x, and found none of these versions. Install one (on "
                        "Debian: libjwt-dev), or build without the etcd server: -DQUORATE_BUILD_ETCD=OFF.")
  endif()
endif()

if(QUORATE_BUILD_ACTORS AND QUORATE_BUILD_POSTGRES)
  find_path(QUORATE_LIBPQ_INCLUDE_DIR libpq-fe.h PATH_SUFFIXES postgresql pgsql)
  quorate_header_version(version "${QUORATE_LIBPQ_INCLUDE_DIR}/pg_config.h" "define PG_MAJORVERSION +\"([0-9]+)")
  quorate_require("libpq (or QUORATE_BUILD_POSTGRES=OFF)" "${version}" 14 libpq-dev)
endif()

mark_as_advanced(
  QUORATE_BOOST_ARCHIVE QUORATE_BOOST_INCLUDE_DIR QUORATE_CRYPT_INCLUDE_DIR QUORATE_JEMALLOC_LIBRARY
  QUORATE_JWT_INCLUDE_DIR QUORATE_JWT_LIBRARY QUORATE_NGHTTP2_INCLUDE_DIR QUORATE_NGHTTP2_LIBRARY
  QUORATE_LIBPQ_INCLUDE_DIR QUORATE_XXHASH_INCLUDE_DIR)
