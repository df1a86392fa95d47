// Checks that the database belongs to the set, before a host loads or exports states. Also attaches
// the database, once every process of the set supports it. The attacher binds the database first,
// so a set is never attached to an unreachable database.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/database/context.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/edits.hpp"

#include <cstdint>

namespace quorate::durable {

/// Returns the conditions and steps that precede an attachment: they keep out the processes that
/// don't support it. `records` are those of `sharding::restriction_queries`.
result<kv::txn_block> attachment_steps(const std::string& set,
                                       const std::vector<kv::record>& records, bool has_reminders);

/// Returns the error for a database that has replied to an `index_request` without the index.
error missing_index_error();

class attacher {
public:
  attacher(database_context& context, base::random rng) : context_(context), rng_(rng) {
    // nop
  }

  /// `is_hosting`: the host owns a shard, and knows the set's control record.
  void advance(bool is_hosting);
  std::uint64_t due_ms() const noexcept;
  /// Returns for how long the attacher has been trying.
  std::uint64_t waited_ms() const noexcept {
    return context_.now_ms() - std::min(since_ms_, context_.now_ms());
  }
  /// Returns whether the database has replied, and isn't the database that the set needs.
  bool has_wrong_database() const noexcept {
    return fit_ == database_fit::missing || fit_ == database_fit::newer
           || fit_ == database_fit::foreign;
  }

private:
  /// The store as the attempt has read it.
  struct pending_attachment {
    set_editor editor;
    std::vector<kv::record> records;
  };

  void on_binding(const result<database_reply>& found);
  void on_records(const result<database_reply>& found, const store_response& reply);
  database_access allowed_access(bool has_states) const;
  void attach(const pending_attachment& next);
  void bind_without_reminders(const pending_attachment& next, const error& cause);
  void bind(const pending_attachment& next, bool has_reminders);
  void on_bound(const set_editor& editor, const kv::txn_block& restriction, bool has_reminders,
                const result<database_reply>& reply);
  void end_attempt(const error& failure);

  database_context& context_;
  base::random rng_;        ///< Each attachment needs its own id, which refuses earlier exports.
  std::uint64_t epoch_ = 0; ///< The attachment's epoch at the start of the last attempt.
  std::optional<database_fit> fit_; ///< Empty until the database has replied in that epoch.
  std::uint64_t since_ms_ = sharding::never;
  bool is_in_flight_ = false;
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable
