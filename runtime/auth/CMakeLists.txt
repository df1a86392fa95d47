# Users, roles, their key permissions, and the authorization of requests.
quorate_runtime_sources(authorizer.cpp process_owners.cpp registry.cpp registry_snapshot.cpp)
