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
  void on_binding(const result<database_reply>& found);
  void on_records(const result<database_reply>& found, const store_response& reply);
  database_access allowed_access(bool has_states) const;
  void bind(const set_editor& editor, const std::vector<kv::record>& records);
  void on_bound(const set_editor& editor, const kv::txn_block& restriction,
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
