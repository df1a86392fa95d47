# Copies the documents as they are installed: README.md, CHANGELOG.md, LICENSE and docs/, as they stand
# in the project. What is linked beside them, sources for example, isn't installed, so those links
# become plain text.
#
#   cmake -DFROM=<the project> -DTO=<a folder that this script makes anew> -P documents.cmake
cmake_minimum_required(VERSION 4.4)

file(GLOB elsewhere RELATIVE "${FROM}" "${FROM}/*")
list(REMOVE_ITEM elsewhere docs README.md CHANGELOG.md LICENSE)
list(JOIN elsewhere "|" elsewhere)
string(REPLACE "." "\\." elsewhere "${elsewhere}")

file(GLOB_RECURSE documents RELATIVE "${FROM}" "${FROM}/docs/*")
file(REMOVE_RECURSE "${TO}")
foreach(document README.md CHANGELOG.md LICENSE ${documents})
  if(NOT document MATCHES "\\.md$")
    get_filename_component(folder "${TO}/${document}" DIRECTORY)
    file(COPY "${FROM}/${document}" DESTINATION "${folder}")
    continue()
  endif()
  file(READ "${FROM}/${document}" text)
  string(REGEX REPLACE "\\[([^]]*)\\]\\((\\.\\./)*(${elsewhere})(/[^)]*|#[^)]*)?\\)" "\\1" text "${text}")
  file(WRITE "${TO}/${document}" "${text}")
endforeach()
