# Durable entities: loading, handler scheduling, group commit, reminders and inboxes.
quorate_runtime_sources(agenda.cpp engine.cpp engine_handlers.cpp engine_wakeups.cpp group_commit.cpp keys.cpp
                        layout.cpp shard_scanner.cpp)
