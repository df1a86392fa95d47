// What the store has to hold and to answer, written as one would explain it: every version of every
// key, and not a thought for speed.
//
// Thread safety: none. Complexity: O(keys) for most.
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
  using table = kv::naive_store::table; ///< Records by key.

  /// One key that changed at one revision.
  struct event {
    std::string key;
    revision rev{};
    bool erased = false;
    /// By a put of a transaction, which may delete the key again.
    std::optional<kv::record> written{};
  };

  // -- what is committed ------------------------------------------------------------------------------------------

  /// One write, at the next revision.
  void put(const std::string& key, const shared_bytes& value);
  void erase(const std::string& key);
  /// The cluster has reached the level of history.
  void begin_history();
  /// Says what it has to be answered with.
  kv::change_result execute(const kv::change& request);
  void execute(const kv::housekeeping& request);
  void execute(const kv::archiving& request);

  // -- what it is -------------------------------------------------------------------------------------------------

  revision current() const noexcept {
    return current_;
  }
  /// The first revision that can be read, and the first whose events are all there.
  revision readable_from() const noexcept {
    return compacted_;
  }
  revision events_from() const noexcept {
    return events_from_;
  }
  /// The first revision that can be read with the help of the members' disks.
  revision retained_from() const noexcept {
    return archived_from_.value_or(compacted_);
  }
  /// All that there ever were, compacted or not.
  const std::vector<event>& events() const noexcept {
    return events_;
  }
  /// The place of the first event at that revision or a later one.
  std::size_t first_event(revision at) const;
  const std::map<lease_id, std::uint64_t>& leases() const noexcept {
    return leases_; // With their times in milliseconds.
  }

  const table& now() const noexcept {
    return records_;
  }
  /// As it was. Zero: now.
  table contents_at(revision then) const;
  std::optional<kv::record> find(const std::string& key, revision then) const;
  std::uint64_t times_put(const std::string& key, const std::string& value) const;

  // -- what it answers --------------------------------------------------------------------------------------------

  /// When the store was at `then`.
  kv::range_result range(const kv::range_query& request, revision then) const;
  kv::txn_result read(const kv::txn& request, revision then) const;

private:
  friend class txn_model;

  struct version {
    revision rev{};
    std::optional<kv::record> record;
  };
  /// What is done together.
  struct changes {
    table now;
    std::vector<event> events;
  };

  void commit(changes batch);
  void remove_lease(lease_id id);

  table records_;
  std::map<std::string, std::vector<version>> versions_; ///< Ascending by revision.
  std::vector<event> events_;
  std::map<lease_id, std::uint64_t> leases_;
  revision current_{};
  revision compacted_{};
  revision events_from_{};
  std::optional<revision> archived_from_;
  bool has_history_ = false;
};

} // namespace quorate::sim
