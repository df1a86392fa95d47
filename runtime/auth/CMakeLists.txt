# Users, roles and their rights for keys, and the judge of each request.
quorate_runtime_sources(authorizer.cpp process_owners.cpp registry.cpp registry_snapshot.cpp)
