# A process's part in sharding: its lease, the shards that it owns, the calls to their owners, and its entities.
quorate_runtime_sources(
  invariants.cpp keys.cpp known_owners.cpp member_txn_factory.cpp participant.cpp participant_sets.cpp plan.cpp process_entry.cpp
  host_monitor.cpp liveness_checks.cpp participant_failover.cpp
  reachability.cpp restriction.cpp coordinator_election.cpp shard_owner.cpp shard_owner_requests.cpp shard_coordinator.cpp
  calls/handler_threads.cpp calls/outbound_queues.cpp calls/sent_calls.cpp calls/inbound_overload.cpp
  calls/inbound_calls.cpp calls/inbound_queues.cpp calls/outbound_calls.cpp calls/shard_calls.cpp
  entities/entity_passivation.cpp entities/entity_table.cpp)
