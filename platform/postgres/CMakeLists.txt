# quorate::postgres (docs/postgres.md). It links no quorate of its own, so that the tests can give it the checked one.
# libpq is loaded on first use, because it would make every start of the command half as long again.
add_library(quorate_postgres STATIC connection.cpp database.cpp former_tables.cpp item_reads.cpp item_writes.cpp libpq.cpp
                                    schema.cpp)
quorate_compile_settings(quorate_postgres)
target_include_directories(quorate_postgres PRIVATE "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
target_include_directories(quorate_postgres SYSTEM PRIVATE "${QUORATE_LIBPQ_INCLUDE_DIR}")
target_link_libraries(quorate_postgres PRIVATE ${CMAKE_DL_LIBS})

add_library(quorate_with_postgres INTERFACE)
add_library(quorate::postgres ALIAS quorate_with_postgres)
set_target_properties(quorate_with_postgres PROPERTIES EXPORT_NAME postgres)
target_link_libraries(quorate_with_postgres INTERFACE quorate_postgres quorate)
