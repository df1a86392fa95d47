# The replicated machine: store, sessions and nodes config, changed by committed entries only.
quorate_runtime_sources(inbox_changes.cpp machine.cpp memory.cpp snapshots.cpp write_admission.cpp)
