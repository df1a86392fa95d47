// Requests that wait for the log: writes that a leader has proposed and not applied yet, and reads
// that aren't confirmed yet.
#pragma once

#include "quorate/storage.hpp"
#include "messages/membership.hpp"
#include "runtime/base/check.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/watches.hpp"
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

/// A write that waits until its entry is applied. The entry is known by index *and* term: another
/// leader's entry at the same index is not this one.
struct pending_write {
  quorate::term entry_term{};
  request_token token{};            ///< Of whoever asked first.
  std::optional<kv::write_id> name; ///< None if it opens a session.
};

/// A client that repeats what it asked for waits with its first request, instead of making another
/// entry. Else a slow disk or network would get the more to do, the slower it is.
///
/// Thread safety: none. Bounded by what may be uncommitted, and by the requests that each
/// connection may have under way. Complexity: O(log writes).
class pending_writes {
public:
  using iterator = std::map<log_index, pending_write>::iterator;

  void add(const raft::log_position& at, std::optional<kv::write_id> name, request_token token) {
    if (name)
      by_name_[*name] = token;
    const bool fresh = by_index_.emplace(at.index, pending_write{at.entry_term, token, name})
                         .second;
    QUORATE_CHECK(fresh, "index", at.index.value);
  }

  /// The write has no entry yet, but others may join it; or it isn't to get one any more.
  void reserve(const kv::write_id& name, request_token token) {
    by_name_[name] = token;
  }
  void unreserve(const kv::write_id& name) {
    by_name_.erase(name);
  }

  /// `who` waits, too, for the write of that name. False if none is under way.
  bool join(const kv::write_id& name, request_token token) {
    const auto found = by_name_.find(name);
    if (found == by_name_.end())
      return false;
    retries_[found->second].push_back(token);
    return true;
  }

  /// Those who get the same answer as `first`: they joined it.
  std::vector<request_token> take_retries(request_token first) {
    const auto found = retries_.find(first);
    if (found == retries_.end())
      return {};
    auto out = std::move(found->second);
    retries_.erase(found);
    return out;
  }

  // -- all of them, by the index of their entries -------------------------------------------------

  iterator begin() noexcept {
    return by_index_.begin();
  }
  iterator end() noexcept {
    return by_index_.end();
  }
  iterator find(log_index at) {
    return by_index_.find(at);
  }
  /// The write isn't under way any more. Whoever waits for it is yet to be answered.
  iterator erase(iterator it) {
    if (it->second.name)
      by_name_.erase(*it->second.name);
    return by_index_.erase(it);
  }
  void clear() {
    by_index_.clear();
    by_name_.clear();
  }

private:
  std::map<log_index, pending_write> by_index_;
  std::map<kv::write_id, request_token> by_name_;
  std::map<request_token, std::vector<request_token>> retries_; ///< By who asked first.
};

/// A client's read.
struct client_read {
  request_token token{};
  std::string key;
  principal caller{};
};

/// A range, a transaction that only reads, or what is like it.
struct store_read {
  request_token token{};
  kv::store_request request;
  principal caller{};
};

/// These leases are to live on.
struct pending_keep_alive {
  request_token token{};
  std::vector<lease_id> leases;
  std::vector<lease_id> denied{}; ///< Of those: they are answered as gone.
};

/// A node with a log asks whether it is still a replica.
struct join_confirmation {
  std::string reply_to;
  membership::join_request request;
};

using pending_read = std::variant<client_read, join_confirmation, store_read, pending_keep_alive,
                                  kv::pending_watch>;

/// A linearizable read waits for a quorum's word first, which says how much of the log it has to
/// see, and then until that much is applied.
///
/// Thread safety: none. Bounded by the core, which refuses reads beyond its limit. Complexity:
/// O(log reads), and O(reads) to take many.
class pending_reads {
public:
  /// For the next read.
  raft::read_token next_token() noexcept {
    return raft::read_token{next_token_++};
  }
  /// The core has taken the read, and owes a word about it.
  void add(raft::read_token token, pending_read read) {
    unconfirmed_.emplace(token, std::move(read));
  }
  /// The read has to see the log up to `needs`.
  void confirm(raft::read_token token, log_index read_index) {
    confirmed_.emplace(read_index, take(token));
  }
  /// One that needs no quorum, but can't be served at the moment.
  void postpone(pending_read read) {
    confirmed_.emplace(log_index{}, std::move(read));
  }
  /// The core has given the read up.
  pending_read take(raft::read_token token) {
    const auto found = unconfirmed_.find(token);
    QUORATE_CHECK(found != unconfirmed_.end(), "token", token.value);
    auto out = std::move(found->second);
    unconfirmed_.erase(found);
    return out;
  }

  /// The next reads that need no more than what is applied.
  std::vector<pending_read> take_ready(log_index applied, std::size_t count_max) {
    std::vector<pending_read> out;
    while (!confirmed_.empty() && confirmed_.begin()->first <= applied && out.size() < count_max) {
      out.push_back(std::move(confirmed_.begin()->second));
      confirmed_.erase(confirmed_.begin());
    }
    return out;
  }
  /// All that are confirmed.
  std::vector<pending_read> take_confirmed() {
    std::vector<pending_read> out;
    for (auto& [read_index, read] : confirmed_)
      out.push_back(std::move(read));
    confirmed_.clear();
    return out;
  }
  /// All that aren't.
  std::vector<pending_read> take_unconfirmed() {
    std::vector<pending_read> out;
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
