// Copies the committed states of a host's shards to the database, and evicts idle states from the
// store. It works in rounds, one at a time:
//
// 1. Read the changed states and the export marks from the store, and raise the horizon.
// 2. Export those states, and verify the rows of the idle states. The database accepts a partition
//    only if it has reached the store's marks and this session's last acknowledged export, so a
//    later export never hides a gap.
// 3. Delete the verified states if they are unchanged, with the reminders that their rows hold.
//    Record the mark of the export that saved them in the same transaction.
//    That mark replaces the marks that its export has required.
//
// A database that lacks an acknowledged export starts a new session, which exports all resident
// states again.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/database/batch_limit.hpp"
#include "runtime/durable/database/context.hpp"
#include "runtime/durable/database/resident_table.hpp"
#include "runtime/durable/records.hpp"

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
  struct callbacks {
    /// Returns the steady time at which an entity was last active, if it is cached.
    std::function<std::optional<std::uint64_t>(const address&)> last_use_ms;
    /// Gets an entity whose reminders have left the store, and their earliest due time.
    std::function<void(const address&, std::uint64_t wall_ms)> on_reminders_evicted;
  };

  exporter(database_context& context, base::random rng, callbacks host);

  void add_shard(std::uint32_t shard, revision token);
  void remove_shard(std::uint32_t shard);
  /// Each eviction requires that the `control_record` still has this revision.
  void set_control_revision(revision modified) noexcept {
    control_revision_ = modified;
  }
  /// Must follow each change of the attachment.
  void restart();
  /// Must follow each write that may have changed the entity's state.
  void on_changed(const address& location);
  /// Finds the changes for which `on_changed` wasn't called.
  void rescan();
  /// Declares that the store has refused a write for lack of memory or disk space.
  void on_memory_full() noexcept;

  void advance();
  std::uint64_t due_ms() const;
  void add_counts(database_counts& counts) const;
  std::set<std::uint32_t> owned_partitions() const;
  bool has_shards() const noexcept {
    return !tokens_.empty();
  }
  /// Returns false for an entity of another host, and for a state that was found in the store.
  bool may_be_evicted(const address& location) const {
    return tokens_.count(location.first) != 0 && !residents_.is_stored(location);
  }

private:
  struct round {
    std::uint64_t session = 0;
    std::uint64_t started_ms = 0;
    std::set<std::uint32_t> partitions{};
    bool is_check = false;
    bool reads_reminders = false;
    export_marks marks{};
    export_stamp stamp{};
    std::size_t evictions_in_flight = 0;
  };
  /// An export that has written a witness for the marks of release 0.5.0.
  struct mark_upgrade {
    export_stamp stamp;
    std::uint64_t due_ms = 0; ///< Like an eviction, the upgrade gives replicas time to catch up.
  };

  bool is_active() const noexcept {
    return context_.attached.uses_database() && has_shards();
  }
  bool may_export() const noexcept {
    return is_active() && context_.access == database_access::full;
  }

  // -- exporter.cpp
  void mark_changed(resident& entity);
  void start_session();
  void send_scan();
  void on_scan(const store_response& reply);
  std::uint64_t changes_due_since_ms() const noexcept;
  std::uint64_t round_due_ms() const;

  // -- exporter_rounds.cpp
  void start_round();
  void start_check();
  std::vector<kv::txn_step> take_changes();
  void on_states(const store_response& reply);
  export_request make_export(const std::vector<kv::record>& records, revision reminders_since);
  shared_bytes read_resident(resident& entity, const kv::record& state, const kv::record* reminders,
                             revision reminders_since);
  void raise_horizon(export_request request);
  void send_export(export_request request);
  void on_exported(const result<database_reply>& reply);
  void resume_partition(std::uint32_t partition);
  void end_export(resident& entity, const database_reply& reply);
  void set_aside(resident& entity, const std::string& cause);
  std::size_t batch_size() const noexcept;
  void fail_round(const error& reason);
  void end_round();

  // -- exporter_eviction.cpp
  std::uint64_t evict_after_ms() const noexcept;
  std::uint64_t eviction_due_ms() const;
  std::uint64_t memory_check_due_ms() const;
  void check_memory();
  void on_memory_status(kv::store_state store);
  void give_up_refused_json();
  void take_idle_states();
  bool needs_mark_upgrade(std::uint32_t partition) const;
  void verify_rows(const database_reply& reply);
  void keep_future_reminders(std::uint64_t database_ms);
  void evict();
  void send_eviction(std::uint32_t partition, const std::vector<const resident*>& entities,
                     export_stamp stamp);
  void on_evicted(const mark_id& id, const std::vector<address>& locations, revision control,
                  const store_response& reply);

  database_context& context_;
  base::random rng_;
  const callbacks host_;
  std::map<std::uint32_t, revision> tokens_; ///< By shard.
  revision horizon_{};                       ///< As the last round has read it.
  revision control_revision_{};
  resident_table residents_;

  std::uint64_t session_ = 0;
  std::uint64_t last_sequence_ = 0;
  std::map<std::uint32_t, std::uint64_t> acknowledged_; ///< The session's last export, by
                                                        ///< partition.
  std::set<std::uint32_t> refused_partitions_;
  std::set<address> refused_rows_; ///< Includes the rows that are being retried.
  std::map<std::uint32_t, mark_upgrade> mark_upgrades_; ///< By partition.
  std::optional<round> round_;
  batch_limit batch_limit_;
  std::uint64_t next_check_ms_ = 0;
  sharding::retry_backoff backoff_;

  bool needs_scan_ = false;
  std::optional<std::string> scan_cursor_; ///< Set during a scan.
  std::uint64_t scan_since_ms_ = never;    ///< Since when unknown changes may exist.
  bool is_page_in_flight_ = false;
  sharding::retry_backoff scan_backoff_;

  std::uint64_t next_memory_check_ms_ = 0; ///< `never` while a check is in flight.
  std::uint64_t full_until_ms_ = 0;        ///< Until then, the store counts as full.
  std::uint64_t early_bytes_ = 0;      ///< The memory that is still to be freed by early evictions.
  std::uint64_t early_idle_ms_ = 0;    ///< The idle time of the last state that was evicted early.
  std::uint64_t early_until_ms_ = 0;   ///< Until then, `early_idle_ms_` is reported.
  std::uint64_t next_eviction_ms_ = 0; ///< The end of the delay after a failed eviction.
};

} // namespace quorate::durable
