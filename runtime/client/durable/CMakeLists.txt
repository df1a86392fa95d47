# Durable entities: loading, handler scheduling, group commit, reminders, inboxes, and changes of their types.
quorate_runtime_sources(agenda.cpp conversion.cpp crash_guard.cpp delivery_clock.cpp edits.cpp engine.cpp
                        engine_commits.cpp engine_control.cpp engine_handlers.cpp engine_reads.cpp engine_reminders.cpp
                        engine_wakeups.cpp group_commit.cpp invariants.cpp keys.cpp layout.cpp layout_json.cpp
                        message_types.cpp shard_scanner.cpp stored_type.cpp)
