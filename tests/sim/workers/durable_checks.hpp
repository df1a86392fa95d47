// The guarantees of durable entities, checked against the committed log. A simulated entity's state
// is the journal of its handler calls, so the log shows which calls took effect.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/client/durable/keys.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "tests/sim/models/ledger.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

/// A request, reminder or message. It travels as its index in `durable_checks::commands`.
struct durable_command {
  enum class action : std::uint8_t { read, write, fail, send, remind, cancel, receive, fire };

  action kind = action::read;
  std::string entity{};
  std::string sender{};     ///< For `receive`.
  std::uint64_t due_ms = 0; ///< For `fire`.
  bool is_idempotent = false;

  revision applied_at{};
  bool is_denied = false; ///< The caller was told that the request has no effect.
};

/// A handler call. A journal lists indexes in `durable_checks::calls`, each followed by a space.
struct durable_call {
  std::size_t command = 0;
  revision token{};
  std::size_t created = 0; ///< The command that `send` or `remind` has created.
};

class durable_checks {
public:
  durable_checks(const ledger& log, const std::string& set, std::uint32_t shard_count)
    : log_(log),
      keys_(set),
      shard_keys_(set),
      layout_{shard_count, shard_hash::mixed} {
    // nop
  }

  std::uint32_t shard_of(const std::string& entity) const noexcept {
    return layout_.shard_of(entity);
  }
  /// Checks everything that is committed by now.
  void check_log();
  /// Checks a reply. A handler replies with the journal that it leaves behind.
  void on_reply(std::size_t request, const result<shared_bytes>& reply);
  /// Returns the number of reminders and messages that still have to be delivered.
  std::size_t undelivered() const noexcept {
    return pending_.size();
  }

  std::vector<durable_command> commands;
  std::vector<durable_call> calls;

private:
  void on_state(const std::string& entity, std::string_view journal, revision written);
  void on_call(const durable_call& call, revision written);
  std::string reply_key(std::size_t request) const;

  const ledger& log_;
  const durable::set_keys keys_;
  const sharding::shard_keys shard_keys_;
  const sharding::shard_layout layout_;
  std::size_t checked_events_ = 0;
  std::map<std::string, std::string> journals_;
  std::set<std::size_t> pending_;
  /// The last message that was delivered, by sender and receiver.
  std::map<std::pair<std::string, std::string>, std::size_t> last_received_;
  std::set<std::pair<std::string, std::string>> stored_replies_; ///< Keys and values.
  std::set<std::string> inbox_keys_;
};

} // namespace quorate::sim
