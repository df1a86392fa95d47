# Finds the dependencies of the enabled components and checks their versions. docs/building.md lists the
# tested versions.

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

# Used as a header only: the hash that replicas compare. XXH3 is stable since 0.8.
find_path(QUORATE_XXHASH_INCLUDE_DIR xxhash.h)
quorate_header_version(version "${QUORATE_XXHASH_INCLUDE_DIR}/xxhash.h"
                       "define XXH_VERSION_MAJOR +([0-9]+)[^#]*#define XXH_VERSION_MINOR +([0-9]+)")
quorate_require(xxHash "${version}" 0.8 libxxhash-dev)

# The libraries are declared in the order that a static link needs.
if(QUORATE_BUILD_ACTORS)
  find_package(CAF QUIET COMPONENTS core io)
  quorate_require("CAF (the C++ Actor Framework)" "${CAF_VERSION}" 0.17 libcaf-dev)
  if(CAF_VERSION VERSION_GREATER_EQUAL 0.18 AND NOT CAF_VERSION MATCHES "^1\\.")
    message(FATAL_ERROR "quorate supports CAF 0.17 and 1.x, and found ${CAF_VERSION}.")
  endif()
  quorate_depends_on(CAF SAME_MINOR FIND COMPONENTS core io TARGETS CAF::io CAF::core
                     PKG_LIBS -lcaf_io -lcaf_core)
endif()
if(QUORATE_BUILD_ROCKSDB)
  find_package(RocksDB QUIET)
  quorate_require(RocksDB "${RocksDB_VERSION}" 7.8 librocksdb-dev)
  quorate_depends_on(RocksDB TARGETS RocksDB::rocksdb PKG_LIBS -lrocksdb)
endif()
quorate_depends_on(cctz TARGETS cctz::cctz PKG_LIBS -lcctz)
find_package(OpenSSL QUIET)
quorate_require(OpenSSL "${OPENSSL_VERSION}" 3.0 libssl-dev)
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

# Asio and Beast are header-only. As a target, Boost would become a dependency of the installed package.
if(QUORATE_BUILD_ACTORS OR QUORATE_BUILD_TESTS)
  find_path(QUORATE_BOOST_INCLUDE_DIR boost/asio/io_context.hpp)
  quorate_header_version(version "${QUORATE_BOOST_INCLUDE_DIR}/boost/version.hpp"
                         "define BOOST_LIB_VERSION +\"([0-9]+)_([0-9]+)")
  quorate_require("Boost (Asio and Beast)" "${version}" 1.74 libboost-dev)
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

find_package(nlohmann_json QUIET CONFIG)
quorate_require(nlohmann_json "${nlohmann_json_VERSION}" 3.11 nlohmann-json3-dev)

if(QUORATE_BUILD_ACTORS AND QUORATE_BUILD_SERVICE)
  find_package(prometheus-cpp QUIET CONFIG)
  if(NOT prometheus-cpp_FOUND) # Debian's package has no version.
    quorate_require(prometheus-cpp "" 1.0 prometheus-cpp-dev)
  endif()
  find_package(spdlog QUIET CONFIG)
  quorate_require(spdlog "${spdlog_VERSION}" 1.10 libspdlog-dev)
endif()

if(QUORATE_BUILD_ACTORS AND QUORATE_BUILD_ETCD)
  # Since version 22 protobuf needs Abseil, which only protobuf's own package links. Debian's 3.21 has no package.
  find_package(Protobuf QUIET CONFIG)
  if(NOT Protobuf_FOUND)
    find_package(Protobuf QUIET MODULE)
  endif()
  quorate_require(protobuf "${Protobuf_VERSION}" 3.21 "libprotobuf-dev and protobuf-compiler")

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
