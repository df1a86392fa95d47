// Inspects, pauses and removes durable entities, and manages their dead letters. These functions
// don't need the service's types. They need a running host only for the states, rows, reminders and
// stored replies of a set in SQL. All of them block, and return the errors of a store request.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/health.hpp>
#include <quorate/result.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

/// What a set has in the store.
struct durable_set_info {
  std::string name{};
  std::uint64_t entities = 0;       ///< Entities with stored state.
  std::uint64_t with_reminders = 0; ///< Entities with at least one reminder.
  std::uint64_t messages = 0;       ///< Messages in inboxes.
  std::uint64_t dead_letters = 0;
  bool paused = false; ///< See `pause_durable_set`.
  /// The set is in SQL. All counts and sizes then omit its states, rows, reminders and replies.
  bool has_database = false;
  std::uint64_t stored_replies = 0; ///< Replies that are stored under idempotency keys.
  std::uint64_t rows = 0;
  std::vector<troubled_entity> troubled_entities{};
  /// The size of the keys and values of all states, rows, reminders, messages, dead letters,
  /// questions and stored replies. Excludes the store's overhead per key.
  std::uint64_t bytes = 0;
  /// `bytes` is extrapolated from the first keys of each kind, because the set is large.
  bool is_size_estimated = false;
};

/// Returns all sets. The leader counts their keys, in O(keys).
QUORATE_EXPORT result<std::vector<durable_set_info>> list_durable_sets(client store);

/// Returns the names of the sets that a host has ever joined, without counting their keys.
QUORATE_EXPORT result<std::vector<std::string>> list_durable_set_names(const client& store);

/// The kinds of `durable_item`.
enum class durable_item_kind : std::uint8_t {
  state,
  reminder,
  message,
  dead_letter,
  question,
  row
};

/// An entity's state, or one of its reminders, pending messages, dead letters, unanswered
/// questions or rows.
struct durable_item {
  std::string key{};  ///< The entity's key.
  std::string type{}; ///< The name in the value's `QUORATE_SCHEMA`; empty if it is unreadable.
  std::uint64_t version = 0;
  std::string bytes{}; ///< The encoded fields.
  /// The fields as JSON. Empty for a recursive type, or a field type without `QUORATE_SCHEMA`.
  std::string json{};
  std::string reminder{}; ///< The name of a reminder, also after it was dead-lettered.
  /// The Unix time of the next attempt, or of a dead letter's last attempt. Zero: immediately. For
  /// a question, that of its timeout, or zero.
  std::uint64_t time_ms = 0;
  std::uint32_t attempts = 0; ///< The number of failed attempts.
  std::string cause{};        ///< The error of the last attempt.
  std::string id{}; ///< Identifies a message, a dead letter or a question within its entity.
  /// Where a message comes from, or when a reminder repeats, such as `question from orders/17`. The
  /// `type` of a reply is that of its question.
  std::string note{};
  /// Like `json`, in the form of the HTTP API, with the names of enumerators.
  std::string api_json{};
  std::string display_json{}; ///< Like `json`, but with the names of enumerators.
  bool is_answered = false;   ///< The message was a question, and its asker has been told of a
                              ///< failure.
  /// Distinguishes a reminder, a message or a dead letter from a later item with its name or id.
  std::uint64_t stamp = 0;
  std::string receiver_set{}; ///< The set, or the queue, to which a question was sent.
  std::string receiver{};     ///< The entity's key, or the job's name.
  bool awaits_job = false;    ///< The question's receiver is a job.
  std::string table{};        ///< The table of a row.
  std::string row_key{};      ///< A row's key as JSON. A key of several parts is an array.
  /// The Unix time at which a question was asked, or a message was sent. Zero if it is unknown.
  std::uint64_t since_ms = 0;
  std::string trace_id{}; ///< That of a message or a dead letter.
};

/// A part of a listing.
struct durable_page {
  std::vector<durable_item> items{};
  std::string next{}; ///< The cursor of the next page; empty after the last page.
};

/// Returns a page of the items of the entity `key`, or of all entities if `key` is empty.
QUORATE_EXPORT result<durable_page> list_durable_items(client store, const std::string& set,
                                                       durable_item_kind kind,
                                                       const std::string& key = {},
                                                       const std::string& cursor = {});
/// Returns a page from up to `limit` keys of the store (1 to 1,000). An entity's reminders share a
/// key.
QUORATE_EXPORT result<durable_page> list_durable_items(client store, const std::string& set,
                                                       durable_item_kind kind,
                                                       const std::string& key,
                                                       const std::string& cursor,
                                                       std::size_t limit);
/// Likewise, for the entities whose keys start with `key_prefix`. Reminders and messages are stored
/// in the order of a hash, so a call checks up to 10,000 of their keys. A page may be empty even if
/// more pages follow.
QUORATE_EXPORT result<durable_page> search_durable_items(
  const client& store, const std::string& set, durable_item_kind kind,
  const std::string& key_prefix, const std::string& cursor, std::size_t limit);

/// Gives the dead letters of the entity `key`, or of all entities if `key` is empty, all attempts
/// again, and returns their number. A message precedes the messages that wait in its inbox. A
/// reminder is due immediately. Also ends the backoff of failing and held deliveries, and counts
/// them.
///
/// If the entity has a reminder or a newer dead letter of the same name, a reminder's letter is
/// deleted, and isn't counted. If the entity's reminders are at their limit or unreadable, the
/// letter stays, and the function fails with `too_many_keys` after it has retried the others.
///
/// Skips the questions whose askers have been told of the failure, and may have compensated for it.
QUORATE_EXPORT result<std::uint64_t> retry_dead_letters(const client& store, const std::string& set,
                                                        const std::string& key);

/// The result of `redeliver_dead_letters`.
struct dead_letter_counts {
  std::uint64_t retried = 0;
  std::uint64_t skipped = 0; ///< Questions that were answered as failed.
  std::uint64_t failing = 0; ///< Failing or held deliveries that are now due.
};

/// Like `retry_dead_letters`. With `includes_answered`, also retries the answered questions, which
/// send no second reply.
QUORATE_EXPORT result<dead_letter_counts> redeliver_dead_letters(const client& store,
                                                                 const std::string& set,
                                                                 const std::string& key,
                                                                 bool includes_answered);
/// Like `redeliver_dead_letters`, for one listed letter, even an answered question. Uses its `key`,
/// `id` and `stamp`. Returns false, and changes nothing, if that letter no longer exists.
QUORATE_EXPORT result<bool> retry_dead_letter(const client& store, const std::string& set,
                                              const durable_item& letter);
/// Deletes the dead letters of the entity `key`, or of all entities if `key` is empty. Returns
/// their number.
QUORATE_EXPORT result<std::uint64_t> discard_dead_letters(client store, const std::string& set,
                                                          const std::string& key);

// -- pausing and removing -------------------------------------------------------------------------
//
// Hosts may keep running. These functions fail with `precondition_failed` if concurrent writes have
// prevented the change for ten seconds.
//
// A pending question that is removed is first answered with `key_absent`, which needs permission
// for its asker's set.

/// Stops the delivery of the set's reminders and messages. Requests are still served. Returns false
/// if the set was already paused. Errors: `key_absent` if the set doesn't exist.
QUORATE_EXPORT result<bool> pause_durable_set(const client& store, const std::string& set);
/// Ends a pause. Returns false if the set wasn't paused. Errors: `key_absent` as above.
QUORATE_EXPORT result<bool> resume_durable_set(const client& store, const std::string& set);
/// Returns whether the set is paused.
QUORATE_EXPORT result<bool> is_durable_set_paused(client store, const std::string& set);

/// Deletes an entity's state, rows, reminders, pending messages and dead letters, and closes its
/// questions. Its stored replies stay, so that a repeated request isn't applied again. The removal
/// is atomic up to 100,000 keys. Errors: `key_absent` if there is nothing to delete.
QUORATE_EXPORT result<void> remove_durable_entity(const client& store, const std::string& set,
                                                  const std::string& key);
/// Deletes a reminder and its dead letters. Errors: `key_absent` if the entity has neither.
QUORATE_EXPORT result<void> remove_durable_reminder(const client& store, const std::string& set,
                                                    const std::string& key,
                                                    const std::string& name);
/// Deletes the pending message with this `durable_item::id`. Errors: `key_absent`.
QUORATE_EXPORT result<void> remove_durable_message(const client& store, const std::string& set,
                                                   const std::string& key, const std::string& id);
/// Deletes one listed reminder, message or dead letter. Uses its `key`, its `stamp`, and a
/// reminder's name or else the `id`. A reminder's dead letters stay. Returns false, and changes
/// nothing, if that item no longer exists.
QUORATE_EXPORT result<bool> remove_durable_item(const client& store, const std::string& set,
                                                durable_item_kind kind, const durable_item& item);
/// Deletes the pending messages of the entity `key`, or of all entities if `key` is empty, in
/// batches. Returns their number.
QUORATE_EXPORT result<std::uint64_t> remove_durable_messages(const client& store,
                                                             const std::string& set,
                                                             const std::string& key);
/// Likewise deletes stored replies. A request that is repeated afterwards takes effect again.
QUORATE_EXPORT result<std::uint64_t> remove_durable_replies(const client& store,
                                                            const std::string& set,
                                                            const std::string& key);
/// Likewise deletes the records of questions, such as those whose replies a host of 0.5.0 has
/// handled.
QUORATE_EXPORT result<std::uint64_t> remove_durable_questions(const client& store,
                                                              const std::string& set,
                                                              const std::string& key);

} // namespace quorate
