// Attaches the database to a set, once every process of the set supports it. The attacher binds the
// database first, so a set is never attached to an unreachable database.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/durable/database/context.hpp"
#include "runtime/client/durable/edits.hpp"

#include <cstdint>

namespace quorate::durable {

/// Fails if a host of `cluster` must not join, because the store has been restored and the database
/// hasn't been rolled back. A rollback relies on the absence of commits since the restore.
result<void> check_may_host(const attachment& current, const fingerprint& cluster);

class attacher {
public:
  attacher(database_context& context, base::random rng) : context_(context), rng_(rng) {
    // nop
  }

  /// `is_wanted`: the set has no database, as this host knows while it owns a shard.
  void advance(bool is_wanted);
  std::uint64_t due_ms() const noexcept {
    return since_ms_ != sharding::never ? next_attempt_ms_ : sharding::never;
  }
  /// Returns for how long the attacher has been trying.
  std::uint64_t waited_ms() const noexcept {
    return context_.now_ms() - std::min(since_ms_, context_.now_ms());
  }

private:
  void on_records(const store_response& reply);
  void on_bound(const set_editor& editor, const kv::txn_block& restriction,
                const result<database_reply>& reply);
  void end_attempt(const error& failure);

  database_context& context_;
  base::random rng_; ///< Each attachment needs its own id, which refuses earlier exports.
  std::uint64_t since_ms_ = sharding::never;
  std::uint64_t next_attempt_ms_ = 0; ///< `never` during an attempt.
};

} // namespace quorate::durable
