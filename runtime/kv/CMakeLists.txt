# The key-value state machine's parts: the store, and the sessions that make a retry harmless.
quorate_runtime_sources(
  pending_watches.cpp
  commands.cpp key_names.cpp
  history.cpp
  image_index.cpp
  lagging_watches.cpp
  leases.cpp
  sessions.cpp
  sessions_snapshot.cpp
  store.cpp
  store_history.cpp
  store_image.cpp
  store_ranges.cpp
  store_replay.cpp
  store_txn.cpp
  txn_builder.cpp
  txn_rules.cpp
  validation.cpp
  watches.cpp)
# The history that has left the memory.
quorate_runtime_sources(archive/archive.cpp archive/chunk.cpp archive/chunk_search.cpp
                        archive/past_range.cpp)
