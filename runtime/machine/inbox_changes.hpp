// Finds out how a transaction changes the inboxes of durable entities, from its keys alone.
// runtime/durable/keys.hpp defines those keys.
#pragma once

#include "runtime/base/work_budget.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::machine {

bool is_inbox_key(std::string_view key) noexcept;
bool is_stored_reply_key(std::string_view key) noexcept;

/// The messages in all inboxes of one set, or its stored replies.
struct backlog {
  std::string set;
  std::uint64_t messages = 0;
  std::uint64_t memory_bytes = 0; ///< Extrapolated from the first messages.
};

/// Returns the stored replies of the set to which the steps add a reply.
std::optional<backlog> find_stored_replies(const kv::store& store,
                                           const std::vector<const kv::txn_step*>& steps,
                                           base::work_budget& budget);

/// Ignores range deletions, which entity hosts don't use.
///
/// Thread safety: not thread-safe.
class inbox_changes {
public:
  /// The steps must outlive this object. O(steps * log steps).
  inbox_changes(const kv::store& store, const std::vector<const kv::txn_step*>& steps);

  /// Returns true if the steps delete or overwrite exactly one existing message, or else add the
  /// notice of an erasure, or hold or dead-letter a reminder, which a full store must not prevent.
  bool is_delivery() const noexcept {
    return handled_messages_ == 1
           || (handled_messages_ == 0 && std::max(notices_, dead_letters_) == 1);
  }
  /// Returns true if the steps create more messages than they delete messages and dead letters.
  bool adds_messages() const noexcept {
    return added_messages_ > 0;
  }
  /// Returns true if the new messages use more memory than the deleted messages. A reminder's dead
  /// letter counts as such, so that it leaves the other reserve to the messages.
  bool adds_bytes() const noexcept {
    return added_bytes_ > 0 || (handled_messages_ == 0 && dead_letters_ > 0);
  }

  /// Returns the backlog of a receiving set, if it uses at least `bytes_min` of memory. Misses a
  /// backlog that can't be counted within the budget; the next call continues to build the store's
  /// `key_counts`.
  std::optional<backlog> find_backlog(const kv::store& store, std::uint64_t bytes_min,
                                      base::work_budget& budget) const;

private:
  std::uint64_t handled_messages_ = 0;
  std::uint64_t notices_ = 0;
  std::uint64_t dead_letters_ = 0; ///< Includes the deletions of a hold marker.
  std::int64_t added_messages_ = 0;
  std::int64_t added_bytes_ = 0;
  std::set<std::string_view> receiving_sets_; ///< Escaped names.
};

} // namespace quorate::machine
