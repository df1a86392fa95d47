// Copies the committed states of a host's shards to the database, and evicts idle states from the
// store. It works in rounds, one at a time:
//
// 1. Read the changed states and the export marks from the store.
// 2. Export those states. The database accepts a partition only if it has reached the store's marks
//    and this session's last acknowledged export, so a later export never hides a gap.
// 3. Delete the idle states that still have their exported revisions, and record this session's
//    mark in the same transaction. That mark replaces the marks that step 2 has required.
//
// A database that lacks an acknowledged export starts a new session, which exports all resident
// states again.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/durable/database/context.hpp"
#include "runtime/client/durable/database/resident_table.hpp"
#include "runtime/client/durable/records.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace quorate::durable {

class exporter {
public:
  /// `last_use_ms` returns the steady time at which an entity was last active, if it is cached.
  using use_lookup = std::function<std::optional<std::uint64_t>(const address&)>;

  exporter(database_context& context, base::random rng, use_lookup last_use_ms);

  void add_shard(std::uint32_t shard, revision token);
  void remove_shard(std::uint32_t shard);
  /// Takes the `control_record` of the revision `modified`.
  void set_attachment(const attachment& current, revision modified);
  /// Must follow each write that may have changed the entity's state.
  void on_changed(const address& location);
  /// Finds the changes for which `on_changed` wasn't called.
  void rescan();
  void on_memory_pressure() noexcept;

  void advance();
  std::uint64_t due_ms() const;
  void add_counts(database_counts& counts) const;

private:
  struct round {
    std::uint64_t session = 0;
    std::uint64_t started_ms = 0;
    std::set<std::uint32_t> partitions{};
    std::vector<kv::record> marks{};
    bool omits_json = false;
    std::size_t evictions_in_flight = 0;
  };

  bool is_active() const noexcept {
    return attachment_.uses_database() && !tokens_.empty();
  }

  // -- exporter.cpp
  void mark_changed(resident& entity);
  void start_session();
  void send_scan();
  void on_scan(const store_response& reply);
  std::uint64_t changes_due_since_ms() const noexcept;
  std::uint64_t round_due_ms() const;
  void start_round();
  std::vector<kv::txn_step> take_changes();
  void on_states(const store_response& reply);
  void on_exported(std::uint64_t sequence, const result<database_reply>& reply);
  void end_export(resident& entity);
  void fail_round(const error& reason);
  void end_round();

  // -- exporter_eviction.cpp
  std::uint64_t evict_after_ms() const noexcept;
  std::uint64_t eviction_due_ms() const;
  std::uint64_t memory_check_due_ms() const;
  void check_memory();
  void take_idle_states();
  void evict();
  void add_mark_blocks(std::uint32_t partition, std::vector<kv::txn_block>& blocks) const;
  void send_eviction(std::vector<address> locations, std::vector<kv::txn_block> blocks);
  void on_evicted(const std::vector<address>& locations, const result<bool>& succeeded);

  database_context& context_;
  base::random rng_;
  const use_lookup last_use_ms_;
  std::map<std::uint32_t, revision> tokens_; ///< By shard.
  attachment attachment_;
  revision control_revision_{};
  resident_table residents_;

  std::uint64_t session_ = 0;
  std::uint64_t last_sequence_ = 0;
  std::map<std::uint32_t, std::uint64_t> acknowledged_; ///< The session's last export, by
                                                        ///< partition.
  std::set<std::uint32_t> refused_partitions_;
  std::optional<round> round_;
  /// Halves after a failure, to find a batch that fits or the row that is refused.
  std::size_t batch_keys_max_;
  bool omits_json_ = false; ///< The database has refused a single row.
  std::uint64_t next_check_ms_ = 0;
  sharding::retry_backoff backoff_;

  bool needs_scan_ = false;
  std::optional<std::string> scan_cursor_; ///< Set during a scan.
  std::uint64_t scan_since_ms_ = never;    ///< Since when unknown changes may exist.
  bool is_page_in_flight_ = false;
  sharding::retry_backoff scan_backoff_;

  std::uint64_t next_memory_check_ms_ = 0; ///< `never` while a check is in flight.
  std::uint64_t pressure_ends_ms_ = 0;
  std::uint64_t next_eviction_ms_ = 0; ///< The end of the delay after a failed eviction.
};

} // namespace quorate::durable
