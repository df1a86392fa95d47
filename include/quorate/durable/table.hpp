// Tables: the ordered rows of a durable entity, which a handler reads and writes in its
// transaction.
//
//   constexpr quorate::table<std::uint64_t, line> lines{"lines"};
//
//   behavior.use(lines).on<say>([](auto& self, const say& x) {
//     self->last = self.next_cursor(self->last);
//     self[lines].put(self->last, line{x.text});
//   });
//
// docs/rows.md has the guarantees and the limits.
#pragma once

#include <quorate/durable/description.hpp>
#include <quorate/durable/row_key.hpp>
#include <quorate/durable/schema.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

class durable_context;

/// The name of a table, which each entity of a set has. A `Key` is an integer, an enum, a `double`,
/// a `timestamp`, a string, or a pair or tuple of these. A `Row` has a `QUORATE_SCHEMA`,
/// or a `codec` with a name.
template <class Key, class Row>
struct table {
  std::string_view name{};
};

/// Rows with their keys. A handler may reply with such a list.
template <class Key, class Row>
using row_list = std::vector<std::pair<Key, Row>>;

/// The reply of `durable_behavior::stream`: events with their ascending cursors. An empty
/// `std::optional` only advances the cursor.
template <class Event>
using event_list = row_list<std::uint64_t, Event>;

namespace detail {

/// For each part of a key, the description of its enum, or null.
using key_enum_list = std::vector<const type_description*>;

template <class Key>
key_enum_list key_enums_of() { // NOLINT(misc-no-recursion): once for each level of a type.
  key_enum_list out;
  if constexpr (fields::is_tuple<Key>::value) {
    const auto append = [&out](const key_enum_list& x) {
      out.insert(out.end(), x.begin(), x.end());
    };
    std::apply(
      [&append](const auto&... parts) {
        (append(key_enums_of<std::decay_t<decltype(parts)>>()), ...);
      },
      Key{});
  } else if constexpr (std::is_enum_v<Key>) {
    out.push_back(&description_of<Key>());
  } else {
    out.push_back(nullptr);
  }
  return out;
}

/// A `table` without its types.
struct table_type {
  std::string_view name{};
  std::string key_layout{};
  const type_description* row = nullptr;
  key_enum_list (*describe_key_enums)() = nullptr;
};

template <class Key, class Row>
table_type table_type_of(const table<Key, Row>& declared) {
  static_assert(
    fields::is_named<Row>(),
    "quorate: a table's row needs QUORATE_SCHEMA, or a codec with a name (docs/types.md).");
  return {declared.name, row_key_layout<Key>(), &description_of<Row>(), key_enums_of<Key>};
}

/// A range of encoded keys. An empty `to` is the table's end.
struct row_range {
  std::string from{};
  std::string to{};
};

/// One table in a handler call. A failure fails that call, and a read then finds no row.
class QUORATE_EXPORT table_access {
public:
  /// Takes an encoded key and a tagged value. Returns false if it can't decode them.
  using row_reader = std::function<bool(std::string_view key, std::string_view row)>;
  struct scan_limits {
    std::size_t rows = 0;
    bool is_descending = false;
    std::size_t bytes = SIZE_MAX; ///< Doesn't apply to the first row.
  };

  table_access(const durable_context& context, const table_type& type);

  std::size_t size() const;
  bool has_row(const row_range& keys) const;
  void scan(const row_range& keys, const scan_limits& limits, const row_reader& read) const;
  void put(const std::string& key, result<std::string> row) const;
  std::size_t erase(const row_range& keys) const;

private:
  const durable_context& context_;
  std::optional<std::size_t> index_; ///< Among the behavior's tables.
};

} // namespace detail

/// Reads an entity's rows in one table, including the handler's own changes. A call decodes only
/// the rows that it returns.
///
/// Thread safety: valid only during the handler call, on its thread.
template <class Key, class Row>
class table_reader {
public:
  table_reader(const durable_context& context, const table<Key, Row>& declared)
    : access_(context, detail::table_type_of(declared)) {
    // nop
  }

  /// O(1).
  std::size_t size() const {
    return access_.size();
  }
  bool empty() const {
    return size() == 0;
  }
  bool contains(const Key& key) const {
    return access_.has_row(only(key));
  }
  std::optional<Row> get(const Key& key) const {
    auto found = scan(only(key), {1});
    return found.empty() ? std::nullopt : std::optional<Row>{std::move(found.front().second)};
  }

  /// Returns up to `count` rows in ascending order, from the lowest key.
  row_list<Key, Row> first(std::size_t count) const {
    return scan({}, {count});
  }
  /// Likewise from the first key that isn't lower than `key`.
  row_list<Key, Row> from(const Key& key, std::size_t count) const {
    return scan({encode(key), {}}, {count});
  }
  /// Likewise from the first key that is higher than `key`.
  row_list<Key, Row> after(const Key& key, std::size_t count) const {
    return scan({only(key).to, {}}, {count});
  }
  /// Like `after`, for a reply: returns up to 1,000 rows or 256 KiB, but at least one row if there
  /// is any.
  row_list<Key, Row> page_after(const Key& key) const {
    return scan({only(key).to, {}}, {1'000, false, std::size_t{256} << 10});
  }
  /// Returns up to `count` rows in **descending** order, from the highest key.
  row_list<Key, Row> last(std::size_t count) const {
    return scan({}, {count, true});
  }
  /// Likewise from the highest key that is lower than `key`.
  row_list<Key, Row> before(const Key& key, std::size_t count) const {
    return scan({{}, encode(key)}, {count, true});
  }

protected:
  static std::string encode(const Key& key) {
    std::string out;
    detail::write_row_key(key, out);
    return out;
  }
  static detail::row_range only(const Key& key) {
    auto encoded = encode(key);
    return {encoded, encoded + '\0'};
  }
  const detail::table_access& access() const noexcept {
    return access_;
  }

private:
  row_list<Key, Row> scan(const detail::row_range& keys,
                          const detail::table_access::scan_limits& limits) const {
    row_list<Key, Row> out;
    access_.scan(keys, limits, [&out](std::string_view key, std::string_view row) {
      auto& added = out.emplace_back();
      return detail::read_row_key(key, added.first) && key.empty()
             && fields::read_tagged(row, added.second);
    });
    return out;
  }

  detail::table_access access_;
};

/// Also changes the rows. The changes are committed if the handler succeeds.
template <class Key, class Row>
class table_writer : public table_reader<Key, Row> {
public:
  using table_reader<Key, Row>::table_reader;

  /// Adds or replaces a row.
  void put(const Key& key, const Row& row) const {
    this->access().put(this->encode(key), fields::write_tagged(row));
  }
  /// Returns whether the row existed.
  bool erase(const Key& key) const {
    return this->access().erase(this->only(key)) != 0;
  }
  /// Erases all rows with lower keys, and returns their number. Counts as one write.
  std::size_t erase_before(const Key& key) const {
    return this->access().erase({{}, this->encode(key)});
  }
  /// Likewise for all rows but the `count` rows with the highest keys.
  std::size_t keep_last(std::size_t count) const {
    if (this->size() <= count)
      return 0;
    std::string highest_erased;
    this->access().scan({}, {this->size() - count}, [&](std::string_view key, std::string_view) {
      highest_erased = key;
      return true;
    });
    return this->access().erase({{}, highest_erased + '\0'});
  }
  /// Erases all rows. Counts as one write.
  void clear() const {
    this->access().erase({});
  }
};

} // namespace quorate
