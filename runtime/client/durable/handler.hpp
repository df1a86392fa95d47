// The input and the output of one handler call.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/client/durable/records.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

/// Identifies an entity from its activation to its passivation.
using activation_id = strong<struct durable_activation_tag, std::uint64_t>;

struct invocation {
  activation_id activation{};
  std::string key;
  revision token{};   ///< The fencing token of the entity's shard.
  shared_bytes state; ///< Empty: the entity has no stored state.
  shared_bytes message;
  std::string idempotency_key;
  std::uint64_t wall_ms = 0;
};

struct outgoing_message {
  std::string set;
  std::string key;
  shared_bytes message;
};

struct handler_result {
  /// If set, all other members except `is_undelivered` are ignored.
  error failure{};
  /// This process can't read the message or the state. Another release may be able to, so the
  /// failure isn't stored under the idempotency key.
  bool is_undelivered = false;
  shared_bytes reply{};
  std::optional<shared_bytes> state{}; ///< The new state, if it changed. Empty bytes delete it.
  bool clears_reminders = false;       ///< Applied before `reminders`.
  reminder_list reminders{};           ///< In call order. An entry without a message cancels.
  std::vector<outgoing_message> messages{};
  std::vector<kv::txn_block> jobs{}; ///< From `queues::add_job`.
  bool passivates = false;
};

} // namespace quorate::durable
