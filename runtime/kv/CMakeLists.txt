# The key-value state machine: the store, and the sessions that deduplicate retries.
quorate_runtime_sources(
  pending_watches.cpp
  commands.cpp key_names.cpp
  history.cpp
  image_index.cpp
  key_counts.cpp
  lagging_watches.cpp
  leases.cpp
  range_scan.cpp
  sessions.cpp
  sessions_snapshot.cpp
  store.cpp
  store_defragment.cpp
  store_history.cpp
  store_image.cpp
  store_loader.cpp
  store_ranges.cpp
  store_replay.cpp
  store_txn.cpp
  txn_builder.cpp
  txn_executor.cpp
  txn_rules.cpp
  validation.cpp
  watches.cpp)
# The archive of history that was evicted from memory.
quorate_runtime_sources(archive/archive.cpp archive/chunk.cpp archive/chunk_search.cpp
                        archive/past_range.cpp)
