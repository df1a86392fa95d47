# An HTTP server. Uses only the public headers and doesn't link quorate, so that the tests can link the checked build.
# Dependent targets must list quorate after this library.
find_package(Threads REQUIRED)

add_library(quorate_web STATIC body_reader.cpp channel.cpp client_protocol.cpp connection.cpp connection_table.cpp exchange.cpp
                               http1.cpp http_authorizer.cpp port_memory.cpp server.cpp)
quorate_compile_settings(quorate_web)
quorate_even_parts(quorate_web 1)
target_include_directories(quorate_web PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                              $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
target_include_directories(quorate_web SYSTEM PRIVATE ${quorate_boost_includes})
target_link_libraries(quorate_web PRIVATE Threads::Threads)
