# A process's part in sharding: its lease, the shards that it owns, and the calls to their owners.
quorate_runtime_sources(keys.cpp known_holders.cpp member_writes.cpp participant.cpp plan.cpp process_entry.cpp
                        seniority.cpp shard_holder.cpp shard_planner.cpp
                        calls/inbound_calls.cpp calls/outbound_calls.cpp calls/shard_calls.cpp)
