// The recent handler calls of a durable entity (docs/durable-operations.md). The entity's owner
// keeps them in its memory, so they end with a hand-off or a crash.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/trace.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Configures the history of handler calls. A history omits waits, and requests that only read.
struct history_options {
  /// Reading a history takes time in proportion to `bytes_max`, and delays the set's requests.
  static constexpr std::size_t bytes_limit = std::size_t{1} << 30;

  /// The memory for the calls of all of the set's entities in this process. Zero: none are kept.
  std::size_t bytes_max = 0;
  bool has_payloads = false; ///< Also records messages and replies of up to 1 KiB.
  bool is_logged = false;    ///< Writes each call to the log, even if none are kept.
};

/// The kinds of `call_output`.
enum class call_output_kind : std::uint8_t {
  message,
  question,
  job,
  asked_job,
  reminder,
  cancelled_reminder,
};

/// A message, job or reminder of a handler call.
struct call_output {
  call_output_kind kind = call_output_kind::message;
  std::string name{};    ///< The receiver's set, or the job's queue; empty for a reminder.
  std::string key{};     ///< The receiver's key, or the name of the job or reminder.
  std::string message{}; ///< The name of a message to an entity.
};

/// A handler call whose outcome is final.
struct recorded_call {
  std::uint64_t time_ms = 0; ///< The Unix time at which the handler returned.
  call_trigger trigger = call_trigger::request;
  std::string message{};    ///< The name of the message, or for a reply that of its question.
  std::string caller{};     ///< See `durable_context::caller`.
  std::string sender_set{}; ///< The set or queue from which a message or reply came.
  std::string sender{};     ///< The entity's key, or the name of the job or reminder.
  bool is_from_job = false;
  error received{}; ///< The error or refusal that a reply has brought.
  error failure{};  ///< The handler's error or refusal, which has discarded the call's changes.
  bool is_dead_letter = false;
  bool erases = false;
  std::vector<call_output> outputs{}; ///< The first 16.
  std::uint64_t omitted_outputs = 0;
  std::string trace_id{};
  /// The received value and the handler's reply, as the JSON of the HTTP API. A larger value than
  /// 1 KiB appears as its size in parentheses. Empty without `history_options::has_payloads`.
  std::string message_json{};
  std::string reply_json{};
};

/// Why a history has no earlier calls.
enum class history_start : std::uint8_t {
  disabled,  ///< The owner keeps no history.
  acquired,  ///< The owner has acquired the entity's shard.
  displaced, ///< Newer calls have needed the memory.
  removed,   ///< An operator has, or may have, removed the entity.
  limited,   ///< The earlier calls exceed the requested number, or the size of a reply.
};

/// The result of `read_entity_history`.
struct entity_history {
  std::string owner{}; ///< The process that has recorded the calls.
  history_start start = history_start::disabled;
  std::uint64_t since_ms = 0;         ///< No call after this Unix time is missing.
  std::vector<recorded_call> calls{}; ///< The oldest first.
};

/// Returns the latest `limit` calls of an entity. Blocks. Needs the permission to call the set, and
/// to read its entities. Errors: `key_absent` if the set doesn't exist; `unreachable` without a
/// host; `permission_denied`.
QUORATE_EXPORT result<entity_history> read_entity_history(const client& store,
                                                          const std::string& set,
                                                          const std::string& key,
                                                          std::size_t limit = 100);

/// Return the name of the enumerator.
QUORATE_EXPORT std::string_view to_string(call_trigger trigger) noexcept;
QUORATE_EXPORT std::string_view to_string(call_output_kind kind) noexcept;
QUORATE_EXPORT std::string_view to_string(history_start start) noexcept;
/// Describes a call, without its time and its trace id. The text may contain any bytes.
QUORATE_EXPORT std::string to_string(const recorded_call& call);

} // namespace quorate
