// The stored values and the call payloads of durable entities. The service's states, messages and
// replies are opaque bytes here. Times are Unix milliseconds.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/inspect.hpp"
#include "runtime/base/codec.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// A reminder, a message in an inbox, or a dead letter.
struct delivery {
  std::string reminder;       ///< The reminder's name; empty for a message from an entity.
  std::uint64_t due_ms = 0;   ///< The earliest next attempt; for a dead letter, the last attempt.
  std::uint32_t attempts = 0; ///< The number of failed attempts.
  shared_bytes message;
  std::string cause{}; ///< The error of a dead letter's last attempt.
};

/// All reminders of one entity, the earliest first.
using reminder_list = std::vector<delivery>;

/// The input of a shard call to a durable entity.
struct request_record {
  std::string idempotency_key; ///< Empty: the request isn't deduplicated.
  shared_bytes message;
};

/// A handler's result, as it is sent to the caller and stored under an idempotency key.
struct reply_record {
  std::uint64_t request_hash = 0; ///< Detects the reuse of an idempotency key.
  std::uint16_t code = 0;         ///< An `errc`.
  shared_bytes content;           ///< The reply, or the error's message.
};

template <class Inspector>
inspected<Inspector, delivery> inspect(Inspector& f, delivery& x) {
  return f.object(x).fields(f.field("reminder", x.reminder), f.field("due_ms", x.due_ms),
                            f.field("attempts", x.attempts), f.field("message", x.message),
                            f.field("cause", x.cause));
}

template <class Inspector>
inspected<Inspector, request_record> inspect(Inspector& f, request_record& x) {
  return f.object(x).fields(f.field("idempotency_key", x.idempotency_key),
                            f.field("message", x.message));
}

template <class Inspector>
inspected<Inspector, reply_record> inspect(Inspector& f, reply_record& x) {
  return f.object(x).fields(f.field("request_hash", x.request_hash), f.field("code", x.code),
                            f.field("content", x.content));
}

/// The first byte of each record. A later format needs another byte.
inline constexpr char record_format = 'D';

template <class Record>
std::string write_record(const Record& record) {
  return record_format + base::encode(record);
}

/// Accepts any input. Errors: `malformed`.
template <class Record>
result<Record> read_record(std::string_view bytes) {
  if (bytes.empty() || bytes.front() != record_format)
    return make_error(errc::malformed,
                      "The data is not in this release's format for durable entities.");
  return base::decode<Record>(bytes.substr(1));
}

} // namespace quorate::durable
