// Compares a host's types with the layouts that its set has recorded, and updates those records.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/table.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/schema/stored_type.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace quorate::api {

/// Thread safety: not thread-safe. All methods that use the store block.
class type_registry {
public:
  /// Reads the set's records.
  static result<type_registry> read(client store, const std::string& set);

  /// Returns the recorded layout of a stored value, or an empty string.
  std::string layout_of(std::string_view stored) const;

  /// Returns the layout for which a reference stands, or an empty string. Blocks, once for each.
  std::string resolve(std::string_view reference) const;

  /// Checks a type, and remembers the changes to its record. A reply without a schema is recorded
  /// under the name of its `message`. Errors: `invalid_argument`.
  result<durable::stored_type> add(const detail::type_description& type,
                                   const detail::type_description* message = nullptr);
  /// Likewise for the type of a table's keys.
  result<void> add_table(const std::string& name, const std::string& key_layout,
                         const detail::key_enum_list& key_enums);
  /// Fails if the behavior lacks a recorded table, unless it drops that table, or an earlier
  /// release has had the same tables. Call it before `add` and `add_table`.
  result<void> check_tables(const std::set<std::string>& used,
                            const std::vector<std::string>& dropped);
  /// Writes the changed records. Returns false if another process has changed a record meanwhile.
  result<bool> write();

private:
  struct record {
    std::string value{};
    revision modified{};
    bool is_changed = false;
    /// The record may stay unwritten if the store is full.
    bool is_optional = true;
  };

  type_registry(client store, const std::string& set) : store_(std::move(store)), keys_(set) {
    // nop
  }

  std::string value_of(const std::string& key) const;
  /// Migrates a record without defaults, which a release before 0.8.0 has written. Blocks.
  result<void> add_former_defaults(const durable::tagged_value& tag, std::string& recorded);
  void set_value(const std::string& key, const std::string& value);

  client store_;
  durable::set_keys keys_;
  std::map<std::string, record> records_;
  mutable std::map<std::string, std::string> resolved_;
};

} // namespace quorate::api
