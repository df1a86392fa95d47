// The history of a run with durable entities: every request, reminder, message and handler call.
// The processes append to it, and the checks look up the indexes that they find in the log.
#pragma once

#include "runtime/durable/handler.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::sim {

/// A request, reminder or message. It travels as its index, optionally followed by spaces.
struct durable_command {
  enum class action : std::uint8_t {
    read,
    write,
    fail,
    send,
    remind,
    cancel_reminder,
    erase,
    acquire,
    release,
    receive,
    fire,
    reply,
  };

  action kind = action::read;
  std::string entity{};
  std::string sender{};            ///< For `receive`.
  std::string reminder{};          ///< For `fire`, like the next two members.
  std::uint64_t due_ms = 0;        ///< On the wall clock of the process that has set the reminder.
  std::uint64_t delay_ends_ms = 0; ///< On the simulation's clock.
  bool is_idempotent = false;
  bool needs_new_release = false;
  bool is_poison = false; ///< The handler crashes its process.
  /// The handler fails this often, or until the faults end. By default, 40 attempts last five
  /// hours.
  std::uint32_t failing_runs = 0;
  /// For `receive`. The next command is its reply, and the one after that its timeout, if it has
  /// one.
  bool is_question = false;
  bool has_timeout = false;
  std::size_t question = 0; ///< For a reply or a timeout.
  /// A request or question waits until its entity's journal has this many calls.
  std::size_t awaited_calls = 0;
  std::uint64_t wait_ends_ms = 0; ///< On the simulation's clock. Zero: never.
  std::uint64_t since_ms = 0;     ///< For a request, the wall time of its first attempt.

  std::uint32_t runs = 0; ///< The handler calls by releases that know the types.
  revision applied_at{};
  bool is_denied = false; ///< The caller was told that the request has no effect.
  bool has_waited = false;
  bool was_rejected = false; ///< A handler has refused the delivery, or can never accept it.

  bool is_delivery() const noexcept {
    return kind >= action::receive;
  }
};

/// A handler call. A journal lists indexes of calls, each followed by a space.
struct durable_call {
  std::size_t command = 0;
  revision token{};
  /// A request's own kind. A delivery acts like a randomly chosen request.
  durable_command::action effect = durable_command::action::write;
  std::size_t created = 0;        ///< The command that `send` or `remind` has created.
  std::string reminder{};         ///< For `remind` and `cancel_reminder`.
  bool needs_new_release = false; ///< The old release can't read the state that the call leaves.
  std::uint64_t wall_ms = 0;
  bool had_state = false;
  bool is_late = false;
  std::size_t open_questions = 0;
  std::size_t cancelled_question = 0;
  std::vector<std::size_t> timely_messages{}; ///< For a timeout or an expiry: these must precede
                                              ///< it.
  std::map<std::string, std::string> rows{};  ///< The model's rows after the call.
  bool has_seen_its_rows = true;              ///< The handler's rows were those of the model.
  std::map<std::string, std::string> seen_permits{}; ///< For a pool, its rows before the call.
  bool defers = false;                   ///< The request leaves its reply to its question.
  std::optional<std::size_t> deferred{}; ///< For an outcome, the request that the call may answer.
  bool answers = false;                  ///< The call has answered that request.
  std::string index_key{};               ///< That of the state after the call; may be empty.
};

struct durable_history {
  std::vector<durable_command> commands;
  std::vector<durable_call> calls;
};

/// A *pool* is a semaphore without a state: each of its rows is a permit. Its handler writes the
/// index of each call to a key with this infix.
inline constexpr std::string_view pool_journal_folder = "pooling/";

/// A *partition* of the simulated index is an entity of the same set. It has no journal.
inline bool is_index_partition(const std::string& entity) {
  return entity.starts_with('x');
}

inline bool is_pool(const std::string& entity) {
  return entity.front() == 'p';
}

/// The first pool is a lock, so that it loses its last row while callers wait.
inline std::size_t permit_count_of(const std::string& pool) {
  return pool == "p0" ? 1 : 2;
}

/// Returns the rows of a pool.
inline std::map<std::string, std::string> permits_in(const durable::invocation& x) {
  std::map<std::string, std::string> out;
  if (is_pool(x.key) && x.rows != nullptr)
    for (const auto& [key, value] : x.rows->rows())
      out.emplace(key, value.view());
  return out;
}

inline std::size_t call_count_of(std::string_view journal) {
  return static_cast<std::size_t>(std::count(journal.begin(), journal.end(), ' '));
}

/// Returns the last call in a journal; for an empty journal, a call without effects.
inline const durable_call& last_call_in(const durable_history& history, std::string_view journal) {
  static const durable_call none;
  if (journal.empty())
    return none;
  journal.remove_suffix(1);
  return history.calls.at(sharding::parse_decimal(journal.substr(journal.rfind(' ') + 1)).value());
}

/// Returns the index of the command in a message.
inline std::size_t command_in(const shared_bytes& message) {
  const auto text = message.view();
  return sharding::parse_decimal(text.substr(0, text.find(' '))).value();
}

/// Likewise for a delivery. A question's tag is its index.
inline std::size_t command_in(const kv::envelope& x) {
  if (!x.is_reply())
    return command_in(x.content);
  return sharding::parse_decimal(x.subject).value()
         + (static_cast<errc>(x.code) == errc::deadline_exceeded ? 2 : 1);
}

inline std::size_t command_in(const durable::invocation& x) {
  return x.call ? command_in(x.message) : command_in(x.envelope);
}

inline std::string timeout_reminder_of(std::size_t question) {
  return std::string{durable::timeout_reminder_prefix} + std::to_string(question);
}

} // namespace quorate::sim
