// Requests that wait for the log: writes that a leader has proposed and not applied yet, and reads
// that aren't confirmed yet.
#pragma once

#include "quorate/storage.hpp"
#include "messages/membership.hpp"
#include "runtime/base/check.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/watches.hpp"
#include "runtime/machine/write_admission.hpp"
#include "runtime/raft/ready.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::driver {

/// A write that waits until its entry is applied. The entry is identified by index *and* term,
/// because another leader may reuse the index.
struct pending_write {
  quorate::term entry_term{};
  request_token token{}; ///< The token of the original request; retries are tracked separately.
  /// The write's session and sequence number. Unset for a request that opens a session.
  std::optional<kv::write_id> id;
  std::uint64_t memory_growth_max = 0;
  machine::memory_reserve reserve = machine::memory_reserve::none;
};

/// The proposed writes that wait for their replies. A retry is attached to the pending original
/// instead of creating another log entry. Otherwise a slow disk or network would cause retries that
/// add even more load.
///
/// Thread safety: not thread-safe. Bounded by the limits on uncommitted entries and on in-flight
/// requests per connection. Complexity: O(log writes).
class pending_writes {
public:
  using iterator = std::map<log_index, pending_write>::iterator;

  void add(const raft::log_position& position, std::optional<kv::write_id> name,
           request_token token, std::uint64_t memory_growth_max = 0,
           machine::memory_reserve reserve = machine::memory_reserve::none) {
    memory_growth_max_ += memory_growth_max;
    if (name)
      tokens_by_write_id_[*name] = token;
    const bool fresh = by_index_
                         .emplace(position.index, pending_write{position.entry_term, token, name,
                                                                memory_growth_max, reserve})
                         .second;
    QUORATE_CHECK(fresh, "index", position.index.value);
  }

  /// Registers a write that has no log entry yet, so that retries can be attached to it.
  /// `unreserve_write_id` removes the registration.
  void reserve_write_id(const kv::write_id& name, request_token token) {
    tokens_by_write_id_[name] = token;
  }
  void unreserve_write_id(const kv::write_id& name) {
    tokens_by_write_id_.erase(name);
  }

  /// Attaches a retry to the pending write with the same write id. Returns false if there is no
  /// such write.
  bool attach_retry(const kv::write_id& name, request_token token) {
    const auto found = tokens_by_write_id_.find(name);
    if (found == tokens_by_write_id_.end())
      return false;
    retries_[found->second].push_back(token);
    return true;
  }

  /// Removes and returns the retries attached to the request `first`. They must get the same reply
  /// as that request.
  std::vector<request_token> take_retries(request_token first) {
    const auto found = retries_.find(first);
    if (found == retries_.end())
      return {};
    auto out = std::move(found->second);
    retries_.erase(found);
    return out;
  }

  /// Returns an upper bound of the memory that the pending writes will add to the store.
  std::uint64_t memory_growth_max() const noexcept {
    return memory_growth_max_;
  }

  // -- access by log index ------------------------------------------------------------------------

  iterator begin() noexcept {
    return by_index_.begin();
  }
  iterator end() noexcept {
    return by_index_.end();
  }
  iterator find(log_index at) {
    return by_index_.find(at);
  }
  /// Removes the write. The caller must still reply to it and to its retries.
  iterator erase(iterator it) {
    if (it->second.id)
      tokens_by_write_id_.erase(*it->second.id);
    memory_growth_max_ -= it->second.memory_growth_max;
    return by_index_.erase(it);
  }
  void clear() {
    by_index_.clear();
    memory_growth_max_ = 0;
    tokens_by_write_id_.clear();
  }

private:
  std::map<log_index, pending_write> by_index_;
  std::map<kv::write_id, request_token> tokens_by_write_id_;
  std::map<request_token, std::vector<request_token>> retries_; ///< Keyed by original request.
  std::uint64_t memory_growth_max_ = 0;
};

/// A client's read of a single key.
struct single_key_read {
  request_token token{};
  std::string key;
  principal caller{};
};

/// A range read, a read-only transaction, or another read-only store request.
struct store_read {
  request_token token{};
  kv::store_request request;
  principal caller{};
};

/// A keep-alive request that waits for its read-index round.
struct pending_keep_alive {
  request_token token{};
  std::vector<lease_id> leases;
  std::vector<lease_id> denied_leases{}; ///< Leases that the caller may not renew; reported as
                                         ///< expired.
};

/// A pending request in which a node with a log asks the leader whether the node is still a
/// replica.
struct membership_check {
  std::string reply_to;
  membership::join_request request;
};

using pending_read = std::variant<single_key_read, membership_check, store_read, pending_keep_alive,
                                  kv::pending_watch>;

/// A linearizable read first waits for a quorum to confirm its read index, and then until that
/// index is applied.
///
/// Thread safety: not thread-safe. Bounded by the core, which refuses reads beyond its limit.
/// Complexity: O(log reads), and O(reads) to take many.
class pending_reads {
public:
  raft::read_token next_token() noexcept {
    return raft::read_token{next_token_++};
  }
  /// Registers a read that the Raft core has accepted and will confirm or fail.
  void add(raft::read_token token, pending_read read) {
    unconfirmed_.emplace(token, std::move(read));
  }
  /// Records the confirmed read index.
  void confirm(raft::read_token token, log_index read_index) {
    confirmed_.emplace(read_index, take(token));
  }
  /// Queues a read that needs no quorum but can't be served right now.
  void postpone(pending_read read) {
    confirmed_.emplace(log_index{}, std::move(read));
  }
  /// Removes and returns an unconfirmed read.
  pending_read take(raft::read_token token) {
    const auto found = unconfirmed_.find(token);
    QUORATE_CHECK(found != unconfirmed_.end(), "token", token.value);
    auto out = std::move(found->second);
    unconfirmed_.erase(found);
    return out;
  }

  /// Removes and returns up to `count_max` reads whose read index is applied.
  std::vector<pending_read> take_ready(log_index applied, std::size_t count_max) {
    std::vector<pending_read> out;
    while (!confirmed_.empty() && confirmed_.begin()->first <= applied && out.size() < count_max) {
      out.push_back(std::move(confirmed_.begin()->second));
      confirmed_.erase(confirmed_.begin());
    }
    return out;
  }
  std::vector<pending_read> take_confirmed() {
    std::vector<pending_read> out;
    for (auto& [read_index, read] : confirmed_)
      out.push_back(std::move(read));
    confirmed_.clear();
    return out;
  }
  std::vector<pending_read> take_unconfirmed() {
    std::vector<pending_read> out;
    out.reserve(unconfirmed_.size());
    for (auto& [token, read] : unconfirmed_)
      out.push_back(std::move(read));
    unconfirmed_.clear();
    return out;
  }

private:
  std::uint64_t next_token_ = 1;
  std::map<raft::read_token, pending_read> unconfirmed_;
  std::multimap<log_index, pending_read> confirmed_;
};

} // namespace quorate::driver
