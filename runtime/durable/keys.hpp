// The store keys of a set of durable entities. records.hpp has the values, and
// docs/internals/storage_format.md describes both.
//
// Thread safety: immutable values, and functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/key_names.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace quorate::durable {

/// Keys in `reminders` and `inbox` start with the entity's hash position. So each shard is one key
/// range, and no key depends on the shard count.
enum class folder : std::uint8_t { state, reminders, inbox, dead, reply, layout, open, rows };

class set_keys {
public:
  explicit set_keys(std::string_view set);

  const std::string& prefix() const noexcept {
    return prefix_;
  }
  std::string prefix(folder kind) const;
  bool is_in(folder kind, std::string_view store_key) const noexcept;
  /// Returns the key of an entity's state or reminders.
  std::string key(folder kind, std::string_view entity) const;
  /// Returns the key of one of an entity's messages, dead letters or replies. With an empty `id`,
  /// returns the prefix of all those keys.
  std::string key(folder kind, std::string_view entity, std::string_view id) const;
  /// Returns the key of an entity's `asker_record`, which is also the prefix of its questions.
  std::string asker(std::string_view entity) const {
    return key(folder::open, entity, {});
  }
  /// Returns the prefix of an entity's rows, which the table's name and the row's key follow.
  std::string rows(std::string_view entity) const {
    return key(folder::rows, entity, {});
  }
  /// Returns a key that never exists. A transaction deletes it to claim the reserve of a full
  /// store, if it holds one of the entity's reminders, or makes room in a set in SQL.
  std::string reserve_claim(std::string_view entity) const {
    return prefix_ + "held/" + kv::escape_name(entity);
  }
  /// Returns the part of an entity's inbox that is to be delivered.
  kv::key_range messages(std::string_view entity) const;
  /// Returns the rest of that inbox: the questions that wait for a change of the entity.
  kv::key_range parked(std::string_view entity) const;
  /// Returns the last of the `parked` keys, which exists from the entity's erasure until the waits
  /// of its own and of its parked questions have ended.
  std::string erasure_notice(std::string_view entity) const;
  /// Returns the key of the layout that release 0.4.0 compares.
  std::string layout(std::string_view type, std::uint64_t version) const;
  /// Returns the part of `reminders` or `inbox` that belongs to one of `count` shards.
  kv::key_range shard_range(folder kind, std::uint32_t shard, std::uint32_t count) const;
  /// Returns the entity's dead letters, except those with a `dead_message_id`.
  kv::key_range dead_reminders(std::string_view entity) const;
  /// Returns the entity that a key in that folder belongs to, or nothing for a foreign key.
  std::optional<std::string> entity_of(folder kind, std::string_view store_key) const;

  const std::string& markers_prefix() const noexcept {
    return markers_;
  }
  std::string commit_marker(std::uint32_t shard) const {
    return markers_ + std::to_string(shard);
  }
  kv::key_range commit_markers() const {
    return {markers_ + '0', markers_ + char{'9' + 1}};
  }
  /// Returns the prefix of the recorded layouts, which may be written in a full store.
  std::string types_prefix() const {
    return markers_ + "type/";
  }
  std::string type(std::string_view name, std::uint64_t version) const;
  /// Returns the key of the recorded layout of a table's keys. No escaped type has such a name.
  std::string table(std::string_view name) const {
    return types_prefix() + "%table/" + kv::escape_name(name);
  }
  /// Returns the name in a key from `table`, or nothing for any other key.
  std::optional<std::string> table_of(std::string_view store_key) const {
    const auto start = table({});
    return store_key.substr(0, start.size()) == start
             ? kv::unescape_name(store_key.substr(start.size()))
             : std::nullopt;
  }
  /// Returns the key that exists while the set has dropped a table.
  std::string dropped_table(std::string_view name) const {
    return table(name) + "/dropped";
  }
  /// Returns the key that records that a release has used exactly these tables.
  std::string used_tables(const std::set<std::string>& names) const;
  /// Returns the key in which the releases before 0.8.0 record a type's `field_defaults`.
  std::string former_defaults(std::string_view name, std::uint64_t version) const;
  /// Returns the key of the first defaults of a question that the set's entities ask.
  std::string question_defaults(std::string_view name, std::uint64_t version) const;
  /// Returns the key of the layout for which a reference stands.
  std::string schema(std::string_view reference) const;
  /// Returns the key that has the progress of an attachment to a database.
  std::string attachment_progress() const {
    return markers_ + "attaching";
  }
  /// Returns the key that exists if the latest host has a change hook or an index.
  std::string hooks() const {
    return markers_ + "hooks";
  }
  /// Returns the key that says that an index may have a status; for an empty name, the prefix.
  std::string index(std::string_view name) const {
    return markers_ + "index/" + kv::escape_name(name);
  }
  /// Returns the key of the `index_status`, if this set is an index.
  std::string index_status() const {
    return markers_ + "filled";
  }
  /// Returns the key of the set's `control_record`.
  std::string control() const {
    return markers_ + "control";
  }
  /// Returns the prefix of the keys of all `owner_record`s.
  std::string owners_prefix() const {
    return markers_ + "owner/";
  }
  std::string owner(std::uint32_t shard) const {
    return owners_prefix() + std::to_string(shard);
  }

private:
  std::string prefix_;
  std::string markers_;
};

/// Returns the shard of an entity.
std::uint32_t shard_of(std::string_view entity, std::uint32_t shard_count) noexcept;

/// Returns a type's name and version as in keys, such as `account/1`.
inline std::string type_path(std::string_view name, std::uint64_t version) {
  return kv::escape_name(name) + '/' + std::to_string(version);
}

using kv::message_id;

/// Returns the id at the end of the key of a message or a dead letter.
std::string_view id_in(std::string_view store_key);

/// Returns the id of a message's dead letter. These ids keep the order of the inbox, and sort after
/// every `message_id`, which is the id of a reminder's dead letter and of all those of 0.4.0.
std::string dead_message_id(std::string_view inbox_id);

/// Returns the inbox id of a retried dead letter, which sorts before every `message_id`.
std::string retried_id(std::string_view dead_letter_id);

/// Returns the inbox id of a question while it waits. These ids sort after all other ids.
std::string parked_id(std::string_view inbox_id);
bool is_parked(std::string_view inbox_key);
/// Returns the id that a question had before it was parked.
std::string_view unparked_id(std::string_view inbox_key);

/// Returns the inbox id of the message that ends the wait of the question `inbox_id`.
std::string withdrawal_id(std::string_view inbox_id);
bool is_withdrawal(std::string_view inbox_key);
bool is_erasure_notice(std::string_view inbox_key);

} // namespace quorate::durable
