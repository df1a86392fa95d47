// Inspects durable entities, and manages their dead letters. These functions use only the store, so
// they need neither the service's types nor a running host. All of them block, and return the
// errors of a store request.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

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
};

/// Returns all sets. The leader counts their keys, in O(keys).
QUORATE_EXPORT result<std::vector<durable_set_info>> list_durable_sets(client store);

/// The kinds of `durable_item`.
enum class durable_item_kind : std::uint8_t { state, reminder, message, dead_letter };

/// An entity's state, or one of its reminders, pending messages or dead letters.
struct durable_item {
  std::string key{};  ///< The entity's key.
  std::string type{}; ///< The name in the value's `QUORATE_SCHEMA`; empty if it is unreadable.
  std::uint64_t version = 0;
  std::string bytes{}; ///< The encoded fields.
  /// The fields as JSON. Empty for a recursive type, or a field type without `QUORATE_SCHEMA`.
  std::string json{};
  std::string reminder{}; ///< The name of a reminder, also after it was dead-lettered.
  /// The Unix time of the next attempt, or of a dead letter's last attempt. Zero: immediately.
  std::uint64_t time_ms = 0;
  std::uint32_t attempts = 0; ///< The number of failed attempts.
  std::string cause{};        ///< A dead letter's last error.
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

/// Moves the dead letters of the entity `key`, or of all entities if `key` is empty, to their
/// inboxes, where they get all attempts again. Returns their number.
QUORATE_EXPORT result<std::uint64_t> retry_dead_letters(const client& store, const std::string& set,
                                                        const std::string& key);
/// Deletes the dead letters of the entity `key`, or of all entities if `key` is empty. Returns
/// their number.
QUORATE_EXPORT result<std::uint64_t> discard_dead_letters(client store, const std::string& set,
                                                          const std::string& key);

} // namespace quorate
