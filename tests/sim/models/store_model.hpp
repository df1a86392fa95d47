// A simple, unoptimized reference model of the store, which keeps every version of every key.
//
// Thread safety: not thread-safe. Complexity: most operations are O(keys).
#pragma once

#include "messages/store.hpp"
#include "tests/kv/naive_store.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sim {

class store_model {
public:
  using table = kv::naive_store::records_by_key; ///< Records by key.

  /// One key that changed at one revision.
  struct event {
    std::string key;
    revision rev{};
    bool erased = false;
    /// The record that a transaction put; the same transaction may delete the key again.
    std::optional<kv::record> written_record{};
  };

  // -- committed writes ---------------------------------------------------------------------------

  /// `put` and `erase` each apply one write at the next revision.
  void put(const std::string& key, const shared_bytes& value);
  void erase(const std::string& key);
  /// Called when the cluster reaches the feature level that enables history.
  void begin_history();
  /// Applies the change and returns the expected result.
  kv::change_result execute(const kv::change& request);
  void execute(const kv::housekeeping& request);
  void execute(const kv::archiving& request);
  void execute(const kv::lease_checkpoint& request);

  // -- state --------------------------------------------------------------------------------------

  revision current_revision() const noexcept {
    return current_revision_;
  }
  /// Returns the oldest revision that is readable from memory. `oldest_event_revision` returns the
  /// oldest revision whose events are all retained.
  revision oldest_readable_revision() const noexcept {
    return compacted_revision_;
  }
  revision oldest_event_revision() const noexcept {
    return oldest_event_revision_;
  }
  /// Returns the oldest readable revision, including the on-disk archive.
  revision oldest_retained_revision() const noexcept {
    return oldest_archived_revision_.value_or(compacted_revision_);
  }
  /// Returns all events, including compacted ones.
  const std::vector<event>& events() const noexcept {
    return events_;
  }
  /// Returns the index of the first event at or after revision `at`.
  std::size_t first_event_index(revision at) const;
  const std::map<lease_id, std::uint64_t>& leases() const noexcept {
    return leases_; // Maps each lease to its TTL in milliseconds.
  }

  const table& current_records() const noexcept {
    return records_;
  }
  /// Returns the contents at revision `then`; zero means the current revision.
  table contents_at(revision then) const;
  std::optional<kv::record> find(const std::string& key, revision then) const;
  std::uint64_t count_puts_of_value(const std::string& key, const std::string& value) const;

  // -- expected read results ----------------------------------------------------------------------

  /// Returns the result of the query when the store was at revision `then`.
  kv::range_result range(const kv::range_query& request, revision then) const;
  kv::txn_result read(const kv::txn& request, revision then) const;

private:
  friend class txn_model;

  struct version {
    revision rev{};
    std::optional<kv::record> record;
  };
  /// The effects of one atomic write.
  struct write_batch {
    table new_records;
    std::vector<event> events;
  };

  void commit(write_batch batch);
  void remove_lease(lease_id id);

  table records_;
  /// All versions of each key, in ascending revision order.
  std::map<std::string, std::vector<version>> versions_;
  std::vector<event> events_;
  std::map<lease_id, std::uint64_t> leases_;
  revision current_revision_{};
  revision compacted_revision_{};
  revision oldest_event_revision_{};
  std::optional<revision> oldest_archived_revision_;
  bool has_history_ = false;
};

} // namespace quorate::sim
