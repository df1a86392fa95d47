// The stored values and the call payloads of durable entities. The service's states, messages and
// replies are opaque bytes here. Times are Unix milliseconds.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "messages/txn.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/kv/envelope.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::durable {

/// The name of the reminder that erases its entity.
inline constexpr std::string_view expiry_reminder = "_quorate/expiry";
/// Followed by a question's id, the name of the reminder that times it out.
inline constexpr std::string_view timeout_reminder_prefix = "_quorate/question/";

/// A reminder, a message in an inbox, or a dead letter.
struct delivery {
  /// The `due_ms` of a delivery that has crashed its hosts. Until an operator retries or removes
  /// it, a message blocks its inbox, and a reminder the expiry.
  static constexpr std::uint64_t held_due_ms = UINT64_MAX;
  /// The interval of the wake-ups of an entity with a held delivery. An operator's edit wakes it
  /// too.
  static constexpr std::uint64_t held_check_ms = 600'000;

  std::string reminder;       ///< The reminder's name; empty for a message from an entity.
  std::uint64_t due_ms = 0;   ///< The earliest next attempt; for a dead letter, the last attempt.
  std::uint32_t attempts = 0; ///< The number of failed attempts.
  shared_bytes message;

  // These members are stored in one field, because release 0.4.0 reads no further field.
  std::string cause{};                     ///< The error of the last attempt.
  std::optional<std::uint64_t> delay_ms{}; ///< The delay with which a reminder was set.
  std::optional<std::uint64_t> phase_ms{}; ///< The first due time of a failing reminder.
  std::string header{};                    ///< A message's envelope, without its content.

  bool is_expiry() const noexcept {
    return reminder == expiry_reminder;
  }
  bool is_held() const noexcept {
    return due_ms == held_due_ms;
  }
  /// Returns whether the delivery has failed, and will be attempted again. An expiry counts only
  /// while it is held.
  bool is_failing() const noexcept {
    return attempts > 0 && (!is_expiry() || is_held());
  }
  bool is_timeout() const noexcept {
    return reminder.rfind(timeout_reminder_prefix, 0) == 0;
  }
  /// Returns the message with its sender and purpose. Only a plain message or reminder is stored
  /// outside of its envelope, so that release 0.4.0 can deliver it.
  kv::envelope open() const;
};

/// Returns a reminder that is due `delay_ms` after `now_ms`.
inline delivery reminder_after(std::string name, std::uint64_t now_ms, std::uint64_t delay_ms,
                               shared_bytes message) {
  return {std::move(name), now_ms + delay_ms, 0, std::move(message), {}, delay_ms};
}

/// Returns the entry of `handler_result::reminders` that cancels a reminder.
inline delivery reminder_cancellation(std::string name) {
  return {std::move(name), 0, 0, {}};
}

/// Returns a delivery of these bytes, without a name or a time.
inline delivery plain_delivery(shared_bytes message) {
  return {{}, 0, 0, std::move(message)};
}

/// Convert between a delivery's last members and their stored field.
std::string pack_notes(const delivery& x);
void unpack_notes(std::string_view notes, delivery& x);

/// Returns the delivery that `delivery::open` turns into `message`.
delivery seal(kv::envelope message);

/// Returns the reply of the entity `key` in `set` to a question.
kv::envelope reply_envelope(const kv::envelope& question, const std::string& set,
                            const std::string& key, const result<shared_bytes>& outcome,
                            const std::string& layout = {}, std::uint64_t wall_ms = 0);

/// A question, as its asker stores it until it has handled the reply.
struct question_record {
  std::string receiver_set{}; ///< For a job, the queue.
  std::string receiver{};
  std::string tag{};
  bool is_job = false;
  bool is_strict = true; ///< See `kv::envelope`. Only earlier releases have asked other questions.
  std::string name{};
  std::uint64_t timeout_ms = 0; ///< When the question times out; zero: never.
  std::string layout{};
  shared_bytes message{}; ///< Empty for a large message that no handler needs.
  /// Orders the questions of a key. Since release 0.7.0, it is at least the time of asking.
  std::uint64_t number = 0;
  /// The question has timed out, was cancelled, or was withdrawn after its asker's erasure.
  bool is_closed = false;
  bool has_dead_letter = false; ///< Its reply was dead-lettered.
  std::string inbox_id{};       ///< The question's id in its receiver's inbox.
  /// Set while the timeout has no reminder: its whole delay.
  std::optional<std::uint64_t> deferred_delay_ms{};
  std::string reply_id{}; ///< The `deferred_reply` that this question's handler may send, if any.

  /// Returns about when the question was asked, or zero if an earlier release has only counted.
  std::uint64_t asked_ms() const noexcept {
    constexpr std::uint64_t counted_max = 1'000'000'000'000;
    return number > counted_max ? number : 0;
  }
};

std::string write_question(const question_record& x);
/// Accepts any input. Errors: `malformed`.
result<question_record> read_question(std::string_view bytes);

/// A request or question whose handler has committed, and has left the reply to the handlers of its
/// own questions. The record is stored beside those questions.
struct deferred_reply {
  std::string tag{};             ///< That of the handled message.
  std::string idempotency_key{}; ///< For a request, like the next two members.
  std::string caller{};
  std::uint64_t request_hash = 0;
  shared_bytes question{}; ///< For a question: its encoded `delivery`, without the content.
};

std::string write_deferred_reply(const deferred_reply& x);
/// Accepts any input, and returns nothing for any other record.
std::optional<deferred_reply> read_deferred_reply(std::string_view bytes);

/// Returns what a caller gets instead of a `reply_record` if the reply is deferred. The caller then
/// awaits the reply under this key.
std::string write_deferral(std::string_view idempotency_key);
/// Returns that key, or nothing for any other input.
std::optional<std::string_view> read_deferral(std::string_view response) noexcept;

/// Exists while an entity has open questions. An erasure closes them all by deleting this record.
struct asker_record {
  std::uint64_t first_number = 0; ///< Earlier entities of the key have asked the lower numbers.
  bool unused = false;            ///< Releases before 0.8.0 have set it.

  bool awaits(const question_record& x) const noexcept {
    return !x.is_closed && x.number >= first_number;
  }
};

/// All reminders of one entity, the earliest first.
using reminder_list = std::vector<delivery>;

/// `List` is a `reminder_list`, which may be constant.
template <class List>
auto find_reminder(List& reminders, std::string_view name) {
  return std::find_if(reminders.begin(), reminders.end(),
                      [name](const delivery& x) { return x.reminder == name; });
}

inline bool has_held_reminder(const reminder_list& reminders) {
  return !reminders.empty() && reminders.back().is_held();
}

inline bool has_failing_reminder(const reminder_list& reminders) {
  return std::any_of(reminders.begin(), reminders.end(),
                     [](const delivery& x) { return x.is_failing(); });
}

/// Inserts a reminder after those that are due no later.
inline void insert_reminder(reminder_list& reminders, const delivery& added) {
  const auto is_earlier = [](const delivery& a, const delivery& b) { return a.due_ms < b.due_ms; };
  reminders.insert(std::upper_bound(reminders.begin(), reminders.end(), added, is_earlier), added);
}

/// The part of an `entity_record` that concerns the entity's rows.
struct row_status {
  /// If false, all stored rows belong to an entity that was removed.
  bool has_rows = false;
  /// Rows that a handler has erased, but that the store still has. The keys lack the entity's
  /// prefix.
  std::vector<kv::key_range> dropped{};
};

/// The value of an entity's key in `folder::reminders`. While the entity has rows, the record has a
/// format that earlier releases can't read, so their hosts never load that entity (ADR 51).
struct entity_record {
  reminder_list reminders{};
  row_status rows{};
};

/// Returns whether the entity has work without a time: an unreadable record, a purge of rows, or
/// the check of a held reminder.
inline bool is_due_at_once(const result<entity_record>& stored) {
  return !stored || !stored->rows.dropped.empty() || has_held_reminder(stored->reminders);
}

/// Returns an empty text for an empty record, whose key is deleted.
std::string write_entity_record(const reminder_list& reminders, const row_status& rows);
/// Accepts any input. Errors: `malformed`.
result<entity_record> read_entity_record(std::string_view bytes);

/// The input of a shard call to a durable entity.
struct request_record {
  std::string idempotency_key; ///< Empty: the request isn't deduplicated.
  shared_bytes message;
};

/// Identifies a request during all of its attempts to wait, and orders the waiting requests.
struct waiter_id {
  std::uint64_t since_ms = 0; ///< When its caller learned that the request has to wait.
  std::uint64_t number = 0;   ///< Zero: the request may not wait.

  explicit operator bool() const noexcept {
    return number != 0;
  }
  friend bool operator<(const waiter_id& a, const waiter_id& b) noexcept {
    return std::tie(a.since_ms, a.number) < std::tie(b.since_ms, b.number);
  }
  friend bool operator==(const waiter_id& a, const waiter_id& b) noexcept {
    return a.since_ms == b.since_ms && a.number == b.number;
  }
};

/// A request ends its wait this long before its call's deadline, so that `not_ready` arrives.
inline constexpr std::uint64_t wait_margin_ms = 1'000;

/// A request with the options that release 0.5.0 lacks. Without a message, it ends the wait of the
/// `waiter`.
struct extended_request {
  request_record request{};
  waiter_id waiter{};
  bool only_reads = false;   ///< The owner refuses the request if its handler may change anything.
  bool awaits_reply = false; ///< The caller has got a deferral, so the handler must not run.
};

/// Uses the format of a plain `request_record` if no option is set.
std::string write_request(const extended_request& x);
/// Accepts any input. Errors: `malformed`.
result<extended_request> read_request(std::string_view bytes);

/// The metadata of that call: the caller's types. The reply's tag is empty for `void`.
struct request_metadata {
  std::string message_layout;
  std::string reply_tag;
  std::string reply_layout;
};

/// A handler's result, as it is sent to the caller and stored under an idempotency key.
struct reply_record {
  std::uint64_t request_hash = 0; ///< Detects the reuse of an idempotency key.
  std::uint16_t code = 0;         ///< An `errc`.
  shared_bytes content;           ///< The reply, or the error's message.
};

/// Returns the code of an encoded `reply_record`, without decoding its content.
errc error_in_reply(std::string_view record);

/// Where a set's states, rows, reminders and stored replies are. The releases 0.5.0 to 0.7.0 have
/// written the values from 1 to 7; see database/former_tables.hpp.
enum class attachment_phase : std::uint8_t { in_store = 0, in_sql = 8 };

/// The relation of a set to its database.
struct attachment {
  attachment_phase phase = attachment_phase::in_store;
  fingerprint cluster{};        ///< Differs from the store's cluster after a restore.
  std::uint64_t generation = 0; ///< Rises with each attachment and detachment.
  std::uint64_t id = 0;         ///< Before 0.8.0, a random number that the tables have too.
  std::uint64_t epoch = 0;      ///< Rises with each change.

  bool is_in_sql() const noexcept {
    return phase == attachment_phase::in_sql;
  }
  bool needs_conversion() const noexcept {
    return phase != attachment_phase::in_store && !is_in_sql();
  }
};

/// An operator's latest action. Each commit requires that this record is unchanged since its host
/// has read it. Therefore an operator may edit an entity's keys in a transaction that writes it.
struct control_record {
  bool is_paused = false; ///< Hosts deliver no reminders and no messages.
  /// The entities that hosts have to load again. A removal lists its entity twice, because earlier
  /// releases read no further field.
  std::vector<std::string> edited;
  bool has_edited_all = false;
  attachment database{};
  /// An edit follows, so the hosts of a set in SQL leave the journals of `edited` alone for a
  /// moment.
  bool announces_edit = false;

  /// Returns the key of the entity that the action has removed, or null.
  const std::string* removed_entity() const noexcept {
    return edited.size() == 2 && edited.front() == edited.back() ? &edited.front() : nullptr;
  }
};

/// A delivery that was running when its host may have crashed.
struct suspect {
  std::string entity;
  std::uint64_t delivery_hash = 0; ///< Zero: any of the entity's deliveries.
  std::uint32_t crashes = 0; ///< The crashes while this delivery was running alone; maybe zero.
};

/// Written by a shard's owner before its first delivery, and deleted when it releases the shard.
struct owner_record {
  revision token{};
  std::vector<suspect> suspects;
};

template <class Inspector>
inspected<Inspector, attachment> inspect(Inspector& f, attachment& x) {
  return f.object(x).fields(f.field("phase", x.phase), f.field("cluster", x.cluster),
                            f.field("generation", x.generation), f.field("id", x.id),
                            f.field("epoch", x.epoch));
}

template <class Inspector>
inspected<Inspector, control_record> inspect(Inspector& f, control_record& x) {
  return f.object(x).fields(f.field("is_paused", x.is_paused), f.field("edited", x.edited),
                            f.field("has_edited_all", x.has_edited_all),
                            f.field("database", x.database))
         && (!x.database.is_in_sql()
             || f.object(x).fields(f.field("announces_edit", x.announces_edit)));
}

template <class Inspector>
inspected<Inspector, suspect> inspect(Inspector& f, suspect& x) {
  return f.object(x).fields(f.field("entity", x.entity), f.field("delivery_hash", x.delivery_hash),
                            f.field("crashes", x.crashes));
}

template <class Inspector>
inspected<Inspector, owner_record> inspect(Inspector& f, owner_record& x) {
  return f.object(x).fields(f.field("token", x.token), f.field("suspects", x.suspects));
}

template <class Inspector>
inspected<Inspector, delivery> inspect(Inspector& f, delivery& x) {
  constexpr bool decodes = std::is_same_v<Inspector, base::decoder>;
  auto notes = decodes ? std::string{} : pack_notes(x);
  const bool done = f.object(x).fields(f.field("reminder", x.reminder), f.field("due_ms", x.due_ms),
                                       f.field("attempts", x.attempts),
                                       f.field("message", x.message), f.field("notes", notes));
  if constexpr (decodes)
    unpack_notes(notes, x);
  return done;
}

template <class Inspector>
inspected<Inspector, request_record> inspect(Inspector& f, request_record& x) {
  return f.object(x).fields(f.field("idempotency_key", x.idempotency_key),
                            f.field("message", x.message));
}

template <class Inspector>
inspected<Inspector, entity_record> inspect(Inspector& f, entity_record& x) {
  return f.object(x).fields(f.field("reminders", x.reminders), f.field("dropped", x.rows.dropped));
}

template <class Inspector>
inspected<Inspector, extended_request> inspect(Inspector& f, extended_request& x) {
  return f.object(x).fields(f.field("request", x.request), f.field("since_ms", x.waiter.since_ms),
                            f.field("number", x.waiter.number),
                            f.field("only_reads", x.only_reads));
}

template <class Inspector>
inspected<Inspector, request_metadata> inspect(Inspector& f, request_metadata& x) {
  return f.object(x).fields(f.field("message_layout", x.message_layout),
                            f.field("reply_tag", x.reply_tag),
                            f.field("reply_layout", x.reply_layout));
}

template <class Inspector>
inspected<Inspector, reply_record> inspect(Inspector& f, reply_record& x) {
  return f.object(x).fields(f.field("request_hash", x.request_hash), f.field("code", x.code),
                            f.field("content", x.content));
}

/// `is_closed` comes first, so that a transaction can test it by comparing the value.
template <class Inspector>
inspected<Inspector, question_record> inspect(Inspector& f, question_record& x) {
  return f.object(x).fields(
    f.field("is_closed", x.is_closed), f.field("receiver_set", x.receiver_set),
    f.field("receiver", x.receiver), f.field("tag", x.tag), f.field("is_job", x.is_job),
    f.field("is_strict", x.is_strict), f.field("name", x.name), f.field("timeout_ms", x.timeout_ms),
    f.field("layout", x.layout), f.field("message", x.message), f.field("number", x.number),
    f.field("has_dead_letter", x.has_dead_letter), f.field("inbox_id", x.inbox_id));
}

template <class Inspector>
inspected<Inspector, deferred_reply> inspect(Inspector& f, deferred_reply& x) {
  return f.object(x).fields(f.field("tag", x.tag), f.field("idempotency_key", x.idempotency_key),
                            f.field("caller", x.caller), f.field("request_hash", x.request_hash),
                            f.field("question", x.question));
}

template <class Inspector>
inspected<Inspector, asker_record> inspect(Inspector& f, asker_record& x) {
  return f.object(x).fields(f.field("first_number", x.first_number), f.field("unused", x.unused));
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

/// Reads an inbox's record or a dead letter. Any other bytes count as the message itself: the bare
/// envelope of a job's reply, or a record that waits for a release that can read it.
inline delivery read_delivery(const shared_bytes& stored) {
  return read_record<delivery>(stored.view()).value_or(plain_delivery(stored));
}

} // namespace quorate::durable

namespace quorate::base {

template <>
struct enum_bounds<durable::attachment_phase>
  : contiguous_enum_range<durable::attachment_phase, durable::attachment_phase::in_store,
                          durable::attachment_phase::in_sql> {};

} // namespace quorate::base
