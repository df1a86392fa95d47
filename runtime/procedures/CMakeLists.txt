# Procedures: what a leader has in order to run a service's functions as steps of the store.
quorate_runtime_sources(backlog.cpp catalog.cpp footprint.cpp turn.cpp unapplied_writes.cpp)
