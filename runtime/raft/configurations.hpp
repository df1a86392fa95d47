// Tracks the Raft configurations in the log, from the newest snapshot's configuration to the active
// one. The active configuration is that of the last membership entry, committed or not (thesis,
// 4.1).
//
// The core uses this list for three purposes. Quorums use the active configuration. Replication
// targets the members of all configurations since the last applied, so that a removed node learns
// of its removal. A snapshot records the configuration in effect at its index, never the active
// configuration. All three derive from log positions; there is no "change is pending" flag that
// could go stale.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/raft.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

namespace quorate::raft {

// -- one configuration ----------------------------------------------------------------------------

/// Returns whether `list`, which is sorted by id, contains a replica with the same node id and
/// storage id.
bool contains_replica(const std::vector<replica>& list, const replica& node) noexcept;
/// Returns whether `node` is an incoming or outgoing voter.
bool has_voter(const configuration& config, const replica& node) noexcept;
/// Returns whether `node` is an incoming voter, an outgoing voter or a learner.
bool has_replica(const configuration& config, const replica& node) noexcept;
/// Returns the incoming and outgoing voters, sorted and without duplicates.
std::vector<replica> voters_of(const configuration& config);
/// Returns the size of the symmetric difference of two sorted lists.
std::size_t count_differing_replicas(const std::vector<replica>& a, const std::vector<replica>& b);
/// Checks that the lists are sorted, there is a voter, no voter is also a learner, and each id has
/// one storage id.
bool well_formed(const configuration& config) noexcept;
/// Returns whether `next` may follow `active`, which requires that all their quorums intersect.
/// Compares the voter sets instead of trusting the caller.
bool is_safe_config_change(const configuration& active, const configuration& next);

// -- the list -------------------------------------------------------------------------------------

class configurations {
public:
  /// Starts with an empty configuration at version 0, for a log without membership entries.
  configurations();

  /// Replaces the whole list by `config`, in effect at `index`.
  void reset(log_index index, std::shared_ptr<const configuration> config);
  /// Activates the configuration of a newly appended membership entry.
  void activate(const entry& x);
  /// Drops the configurations of truncated entries. Returns whether the active configuration
  /// changed.
  bool truncate_from(log_index from);
  /// Discards the configurations that were superseded at or before `index`.
  void discard_before(log_index index);

  const configuration& active() const noexcept {
    return *config_entries_.back().config;
  }
  /// Returns the index of the entry that introduced the active configuration.
  log_index active_config_index() const noexcept {
    return config_entries_.back().start_index;
  }
  /// Returns the configuration in effect at `index`.
  const configuration& config_at(log_index index) const;
  std::size_t size() const noexcept {
    return config_entries_.size();
  }

  /// Returns whether `accepts` holds for any configuration in effect at or after `from`.
  template <class Predicate>
  bool any_config_since(log_index from, Predicate accepts) const {
    return std::any_of(config_entries_.begin() + list_offset_for(from), config_entries_.end(),
                       [&](const config_entry& x) { return accepts(*x.config); });
  }
  /// Returns the replicas of all configurations in effect at or after `from`, sorted and without
  /// duplicates.
  std::vector<replica> replicas_since(log_index from) const;

private:
  friend class invariants;

  struct config_entry {
    log_index start_index{};
    std::shared_ptr<const configuration> config;
  };

  /// Returns the offset in `config_entries_` of the configuration in effect at `index`.
  std::ptrdiff_t list_offset_for(log_index index) const;

  /// Never empty; sorted by strictly increasing `start_index`.
  std::deque<config_entry> config_entries_;
};

} // namespace quorate::raft
