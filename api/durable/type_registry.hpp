// Compares a host's types with the layouts that its set has recorded, and updates those records.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/table.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/schema/stored_type.hpp"

#include <map>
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

  /// Checks a type, and remembers the changes to its record. A reply without a schema is recorded
  /// under the name of its `message`. Errors: `invalid_argument`.
  result<durable::stored_type> add(const detail::type_description& type,
                                   const detail::type_description* message = nullptr);
  /// Likewise for the type of a table's keys.
  result<void> add_table(const std::string& name, const std::string& key_layout,
                         const detail::key_enum_list& key_enums);
  /// Returns the tables that the set has recorded.
  std::vector<std::string> tables() const;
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

  client store_;
  durable::set_keys keys_;
  std::map<std::string, record> records_;
};

} // namespace quorate::api
