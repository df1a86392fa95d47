# Procedures: the leader runs a service's functions as atomic operations on the store.
quorate_runtime_sources(backlog.cpp catalog.cpp key_set.cpp execution_context.cpp unapplied_writes.cpp)
