# Durable entities: loading, handler scheduling, group commit, reminders, inboxes, and changes of their types.
quorate_runtime_sources(agenda.cpp conversion.cpp crash_guard.cpp delivery_clock.cpp edits.cpp engine.cpp
                        engine_commits.cpp engine_control.cpp engine_database.cpp engine_handlers.cpp engine_reads.cpp
                        engine_reminders.cpp engine_wakeups.cpp group_commit.cpp invariants.cpp keys.cpp layout.cpp layout_json.cpp
                        message_types.cpp read_fence.cpp rewriter.cpp shard_scanner.cpp stored_type.cpp
                        database/administration.cpp database/administration_adopt.cpp database/administration_detach.cpp
                        database/administration_reconcile.cpp database/attacher.cpp database/context.cpp
                        database/database_fit.cpp database/exporter.cpp database/exporter_eviction.cpp
                        database/exporter_rounds.cpp database/loader.cpp database/marks.cpp
                        database/memory_tables.cpp database/row_json.cpp database/transactions.cpp)
