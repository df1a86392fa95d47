# Procedures: what a leader has in order to run a service's functions as steps of the store.
quorate_runtime_sources(backlog.cpp catalog.cpp key_set.cpp execution_context.cpp unapplied_writes.cpp)
