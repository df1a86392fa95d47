// The rows of one durable entity, and a handler's view of them.
//
// A row's key is its table's prefix and the encoded key. Its value is opaque here.
//
// Thread safety: not thread-safe. Complexity: O(log rows) per row that is read, written or erased.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/txn.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

using row_map = std::map<std::string, shared_bytes, std::less<>>;

/// Returns the prefix of the keys of a table's rows.
std::string table_prefix(std::string_view table);
/// Returns the `table_prefix` with which a row's key starts.
std::string_view table_prefix_in(std::string_view row_key);
/// Returns the table's name, and the encoded key within that table.
std::pair<std::string, std::string_view> split_row_key(std::string_view row_key);

class row_set {
public:
  const row_map& rows() const noexcept {
    return rows_;
  }
  /// Returns the size of all keys and values.
  std::size_t bytes() const noexcept {
    return bytes_;
  }
  /// Estimates the memory, provided that the values are from `shared_bytes::copy_of`.
  std::size_t allocated_bytes() const noexcept {
    return allocated_bytes_;
  }
  std::size_t count(std::string_view prefix) const;

  void put(std::string key, shared_bytes value);
  void erase(const kv::key_range& keys);

private:
  row_map rows_;
  std::map<std::string, std::size_t, std::less<>> counts_; ///< By table prefix.
  std::size_t bytes_ = 0;
  std::size_t allocated_bytes_ = 0;
};

/// The changes of one handler call. The erasures precede the puts.
struct row_changes {
  std::map<std::string, std::string, std::less<>> erased{}; ///< Disjoint ranges, by their start.
  row_map puts{};

  bool empty() const noexcept {
    return erased.empty() && puts.empty();
  }
};

/// Shows a handler the entity's rows together with its own changes. Each range must be within one
/// table.
class row_overlay {
public:
  enum class direction : std::uint8_t { ascending, descending };

  /// `base` may be null.
  explicit row_overlay(std::shared_ptr<const row_set> base) noexcept : base_(std::move(base)) {
    // nop
  }

  /// The result is valid until the next change. Null if the range has no row.
  const row_map::value_type* first_in(const kv::key_range& keys, direction order) const;
  std::size_t count(std::string_view prefix) const;

  void put(std::string key, shared_bytes value);
  /// Returns the number of erased rows.
  std::size_t erase(const kv::key_range& keys);
  /// Hides all rows, because the handler erases the entity. That needs no `changes`.
  void reset() {
    *this = row_overlay{nullptr};
  }

  row_changes take_changes() && {
    return std::move(changes_);
  }

private:
  const std::pair<const std::string, std::string>* erased_range_with(std::string_view key) const;
  const row_map::value_type* first_stored_in(kv::key_range keys, direction order) const;
  void add_erased_range(kv::key_range keys);

  std::shared_ptr<const row_set> base_;
  row_changes changes_;
  std::map<std::string, std::ptrdiff_t, std::less<>> added_counts_; ///< By table prefix.
};

} // namespace quorate::durable
