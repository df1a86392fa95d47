# What quorate depends on, and how it is installed: each dependency is declared once, for the build,
# for the CMake package and for pkg-config.

include_guard(GLOBAL)
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set_property(GLOBAL PROPERTY quorate_dependencies "")
set_property(GLOBAL PROPERTY quorate_linked "")
set_property(GLOBAL PROPERTY quorate_pkg_requires "")
set_property(GLOBAL PROPERTY quorate_pkg_libs "")

# Finds a package, unless its targets exist, and remembers that whoever links quorate statically has to find it, too:
#   quorate_depends_on(OpenSSL FIND 3 TARGETS OpenSSL::SSL OpenSSL::Crypto PKG_CONFIG "openssl >= 3")
# FIND: what find_package takes beside the name. SAME_MINOR: who links quorate needs the minor version
# that was found here, because another one has another binary interface. TARGETS: what quorate links. PKG_CONFIG: modules of
# pkg-config that bring the same; PKG_LIBS: flags for what has no module.
function(quorate_depends_on package)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SAME_MINOR" "" "FIND;TARGETS;PKG_CONFIG;PKG_LIBS")
  list(GET arg_TARGETS 0 target)
  if(NOT TARGET ${target})
    find_package(${package} ${arg_FIND} REQUIRED)
  endif()
  if(arg_SAME_MINOR AND ${package}_VERSION)
    string(REGEX MATCH "^([0-9]+)\\.([0-9]+)" minor "${${package}_VERSION}")
    math(EXPR next "${CMAKE_MATCH_2} + 1")
    list(PREPEND arg_FIND "${minor}...<${CMAKE_MATCH_1}.${next}")
  endif()
  list(JOIN arg_FIND " " words)
  string(STRIP "${package} ${words}" words)
  set_property(GLOBAL APPEND PROPERTY quorate_dependencies "find_dependency(${words})")
  set_property(GLOBAL APPEND PROPERTY quorate_linked ${arg_TARGETS})
  set_property(GLOBAL APPEND PROPERTY quorate_pkg_requires ${arg_PKG_CONFIG})
  set_property(GLOBAL APPEND PROPERTY quorate_pkg_libs ${arg_PKG_LIBS})
endfunction()

# Links a target to every dependency. None of them is seen in a public header but <quorate/caf.hpp>,
# so who links the target only gets what its linker needs.
function(quorate_link_dependencies target)
  get_property(linked GLOBAL PROPERTY quorate_linked)
  target_link_libraries(${target} PRIVATE ${linked})
endfunction()

# A shared library shows what is marked in the headers, and nothing that a template of the standard
# library or of CAF happens to leave behind. While the major version is 0, a minor version is
# another interface.
function(quorate_shared_library target)
  set(symbols "${PROJECT_SOURCE_DIR}/cmake/quorate.map")
  set_target_properties(
    ${target} PROPERTIES VERSION "${PROJECT_VERSION}"
                         SOVERSION "${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}"
                         LINK_DEPENDS "${symbols}")
  target_link_options(${target} PRIVATE "LINKER:--version-script=${symbols}")
  if(NOT QUORATE_SANITIZE) # The sanitizers' own symbols come with the executable.
    target_link_options(${target} PRIVATE LINKER:--no-undefined)
  endif()
endfunction()

# Headers, library, CMake package, pkg-config files, the command if it is built, and the documents.
function(quorate_install)
  set(package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/quorate")
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development) # QuorateDebian.cmake has them all.
  install(DIRECTORY "${PROJECT_SOURCE_DIR}/include/quorate" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}"
          FILES_MATCHING PATTERN "*.hpp" PATTERN internal EXCLUDE)
  install(TARGETS quorate quorate_protobuf EXPORT quorate-targets INCLUDES DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
  install(EXPORT quorate-targets NAMESPACE quorate:: DESTINATION "${package_dir}")
  # Apart, because it needs CAF's headers even where the library is shared.
  install(TARGETS quorate_caf EXPORT quorate-caf-targets)
  install(EXPORT quorate-caf-targets NAMESPACE quorate:: DESTINATION "${package_dir}")
  install(FILES "${PROJECT_SOURCE_DIR}/cmake/thread_sanitizer.txt" DESTINATION "${CMAKE_INSTALL_DATADIR}/quorate")
  install(FILES "${PROJECT_SOURCE_DIR}/cmake/FindCAF.cmake" "${PROJECT_SOURCE_DIR}/cmake/Findcctz.cmake"
                "${PROJECT_SOURCE_DIR}/cmake/FindRocksDB.cmake" DESTINATION "${package_dir}/modules")
  if(TARGET quorate_with_service)
    quorate_install_component(service "${package_dir}")
  endif()
  if(TARGET quorate_with_etcd)
    quorate_install_component(etcd "${package_dir}")
  endif()
  if(TARGET quorate_simulation AND NOT QUORATE_SANITIZE)
    install(TARGETS quorate_simulation EXPORT quorate-targets)
  endif()
  if(TARGET quorate_with_postgres)
    install(TARGETS quorate_postgres quorate_with_postgres EXPORT quorate-targets)
  endif()
  quorate_write_package("${package_dir}")
  quorate_write_pkg_config()
  if(TARGET quorate_app)
    quorate_install_command()
    if(TARGET quorate_serve_etcd)
      install(TARGETS quorate_serve_etcd DESTINATION "${CMAKE_INSTALL_LIBEXECDIR}/quorate" COMPONENT etcd)
    endif()
  endif()
  set(documents "${PROJECT_BINARY_DIR}/package/documents")
  install(CODE "execute_process(COMMAND \"${CMAKE_COMMAND}\" \"-DFROM=${PROJECT_SOURCE_DIR}\"
                  \"-DTO=${documents}\" -P \"${PROJECT_SOURCE_DIR}/cmake/documents.cmake\"
                  COMMAND_ERROR_IS_FATAL ANY)" COMPONENT command)
  install(DIRECTORY "${documents}/" DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT command)
endfunction()

# Installs the output of the command with the remaining arguments as the file `name`.
function(quorate_install_output name destination)
  set(file "${PROJECT_BINARY_DIR}/package/generated/${name}")
  file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/package/generated")
  list(JOIN ARGN " " arguments)
  install(CODE "execute_process(COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} \"$<TARGET_FILE:quorate_app>\" ${arguments}
                  OUTPUT_FILE \"${file}\" COMMAND_ERROR_IS_FATAL ANY)" COMPONENT command)
  install(FILES "${file}" DESTINATION "${destination}" COMPONENT command)
endfunction()

# The command, with its manual page and its completion for bash.
function(quorate_install_command)
  install(TARGETS quorate_app COMPONENT command)
  if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    message(WARNING "Without CMAKE_CROSSCOMPILING_EMULATOR, the manual page and the completion aren't installed.")
    return()
  endif()
  quorate_install_output(quorate.1 "${CMAKE_INSTALL_MANDIR}/man1" manual man)
  quorate_install_output(quorate "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" completion bash)
endfunction()

# Installs the optional component `service` or `etcd`, whose targets have a file of their own.
function(quorate_install_component name package_dir)
  install(TARGETS quorate_${name} quorate_with_${name} EXPORT quorate-${name}-targets)
  install(EXPORT quorate-${name}-targets NAMESPACE quorate:: DESTINATION "${package_dir}")
endfunction()

function(quorate_write_package package_dir)
  get_property(dependencies GLOBAL PROPERTY quorate_dependencies)
  # For <quorate/caf.hpp>; the static library has asked for it already.
  string(REGEX MATCH "find_dependency\\(CAF [^)]*\\)" quorate_find_caf "${dependencies}")
  if(QUORATE_SHARED)
    set(quorate_find_dependencies "")
  else()
    list(JOIN dependencies "\n" quorate_find_dependencies)
  endif()
  configure_package_config_file(
    "${PROJECT_SOURCE_DIR}/cmake/quorate-config.cmake.in"
    "${PROJECT_BINARY_DIR}/package/quorate-config.cmake" INSTALL_DESTINATION "${package_dir}")
  write_basic_package_version_file(
    "${PROJECT_BINARY_DIR}/package/quorate-config-version.cmake"
    VERSION "${PROJECT_VERSION}" COMPATIBILITY SameMajorVersion)
  install(FILES "${PROJECT_BINARY_DIR}/package/quorate-config.cmake"
                "${PROJECT_BINARY_DIR}/package/quorate-config-version.cmake"
          DESTINATION "${package_dir}")
endfunction()

# Both are found from where they lie, so an installation may be moved.
function(quorate_write_pkg_config)
  cmake_path(IS_ABSOLUTE CMAKE_INSTALL_LIBDIR absolute)
  if(absolute)
    set(pkg_prefix "${CMAKE_INSTALL_PREFIX}")
  else()
    file(RELATIVE_PATH up "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
    string(REGEX REPLACE "/$" "" up "${up}")
    set(pkg_prefix "\${pcfiledir}/${up}")
  endif()
  cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_LIBDIR BASE_DIRECTORY "\${prefix}" OUTPUT_VARIABLE pkg_libdir)
  cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_INCLUDEDIR BASE_DIRECTORY "\${prefix}" OUTPUT_VARIABLE pkg_includedir)
  get_property(requires GLOBAL PROPERTY quorate_pkg_requires)
  get_property(libs GLOBAL PROPERTY quorate_pkg_libs)
  set(pkg_requires "")
  set(pkg_libs "")
  set(pkg_cflags "")
  if(QUORATE_SHARED)
    set(pkg_cflags " -DQUORATE_SHARED")
  else()
    # Not as private ones: there is no other library than the static one, so all users need them.
    list(JOIN requires ", " pkg_requires)
    list(JOIN libs " " pkg_libs)
    string(PREPEND pkg_libs " ")
  endif()
  set(names quorate quorate-caf quorate-protobuf)
  if(TARGET quorate_with_service)
    list(APPEND names quorate-service)
  endif()
  if(TARGET quorate_with_etcd)
    list(APPEND names quorate-etcd)
  endif()
  if(TARGET quorate_simulation AND NOT QUORATE_SANITIZE)
    list(APPEND names quorate-simulation)
  endif()
  if(TARGET quorate_with_postgres)
    list(APPEND names quorate-postgres)
  endif()
  foreach(name IN LISTS names)
    configure_file("${PROJECT_SOURCE_DIR}/cmake/${name}.pc.in"
                   "${PROJECT_BINARY_DIR}/package/${name}.pc" @ONLY)
    install(FILES "${PROJECT_BINARY_DIR}/package/${name}.pc"
            DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
  endforeach()
endfunction()
