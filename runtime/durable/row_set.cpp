#include "runtime/durable/row_set.hpp"

#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::durable {

namespace {

const row_map::value_type* first_row_in(const row_map& rows, const kv::key_range& keys,
                                        row_overlay::direction order) {
  const auto [first, end] = kv::find_range(rows, keys);
  if (first == end)
    return nullptr;
  return order == row_overlay::direction::ascending ? &*first : &*std::prev(end);
}

std::size_t allocated_row_bytes(const row_map::value_type& row) {
  constexpr std::size_t node_bytes = 96;
  constexpr std::size_t inline_key_bytes_max = 15;
  constexpr std::size_t value_header_bytes = 32;
  const auto key_bytes = row.first.size();
  return node_bytes + (key_bytes > inline_key_bytes_max ? kv::size_class_of(key_bytes + 1) : 0)
         + kv::size_class_of(value_header_bytes + row.second.size());
}

} // namespace

std::string table_prefix(std::string_view table) {
  return kv::escape_name(table) + '/';
}

std::string_view table_prefix_in(std::string_view row_key) {
  return row_key.substr(0, row_key.find('/') + 1);
}

std::pair<std::string, std::string_view> split_row_key(std::string_view row_key) {
  const auto prefix = table_prefix_in(row_key);
  return {kv::unescape_name(prefix.substr(0, prefix.size() - 1)).value_or(""),
          row_key.substr(prefix.size())};
}

// -- row_set --------------------------------------------------------------------------------------

std::size_t row_set::count(std::string_view prefix) const {
  const auto found = counts_.find(prefix);
  return found != counts_.end() ? found->second : 0;
}

void row_set::put(std::string key, shared_bytes value) {
  const auto previous_count = rows_.size();
  const auto row = rows_.try_emplace(rows_.end(), std::move(key)); // Most rows are appended.
  if (rows_.size() != previous_count) {
    ++counts_[std::string{table_prefix_in(row->first)}];
    bytes_ += row->first.size();
  } else {
    allocated_bytes_ -= allocated_row_bytes(*row);
  }
  bytes_ = bytes_ + value.size() - row->second.size();
  row->second = std::move(value);
  allocated_bytes_ += allocated_row_bytes(*row);
}

void row_set::erase(const kv::key_range& keys) {
  for (auto [row, end] = kv::find_range(rows_, keys); row != end; row = rows_.erase(row)) {
    --counts_.find(table_prefix_in(row->first))->second;
    bytes_ -= row->first.size() + row->second.size();
    allocated_bytes_ -= allocated_row_bytes(*row);
  }
}

// -- row_overlay ----------------------------------------------------------------------------------

const std::pair<const std::string, std::string>* row_overlay::erased_range_with(
  std::string_view key) const {
  const auto next = changes_.erased.upper_bound(key);
  return next != changes_.erased.begin() && key < std::prev(next)->second ? &*std::prev(next)
                                                                          : nullptr;
}

const row_map::value_type* row_overlay::first_stored_in(kv::key_range keys, direction order) const {
  while (const auto* row = base_ != nullptr ? first_row_in(base_->rows(), keys, order) : nullptr) {
    const auto* erased = erased_range_with(row->first);
    if (erased == nullptr)
      return row;
    if (order == direction::ascending)
      keys.from = erased->second;
    else
      keys.to = erased->first;
  }
  return nullptr;
}

const row_map::value_type* row_overlay::first_in(const kv::key_range& keys, direction order) const {
  const auto* stored = first_stored_in(keys, order);
  const auto* written = first_row_in(changes_.puts, keys, order);
  if (stored == nullptr || written == nullptr)
    return stored != nullptr ? stored : written;
  const bool is_stored_first = order == direction::ascending ? stored->first < written->first
                                                             : stored->first > written->first;
  return is_stored_first ? stored : written;
}

std::size_t row_overlay::count(std::string_view prefix) const {
  const auto added = added_counts_.find(prefix);
  const auto stored = static_cast<std::ptrdiff_t>(base_ != nullptr ? base_->count(prefix) : 0);
  return static_cast<std::size_t>(stored + (added != added_counts_.end() ? added->second : 0));
}

void row_overlay::put(std::string key, shared_bytes value) {
  const auto* previous = first_in(kv::single_key(key), direction::ascending);
  if (previous == nullptr)
    ++added_counts_[std::string{table_prefix_in(key)}];
  if (previous == nullptr || previous->second != value)
    changes_.puts.insert_or_assign(std::move(key), std::move(value));
}

std::size_t row_overlay::erase(const kv::key_range& keys) {
  const auto [first_put, puts_end] = kv::find_range(changes_.puts, keys);
  auto count = std::distance(first_put, puts_end);
  if (first_stored_in(keys, direction::ascending) != nullptr) {
    const auto [first, end] = kv::find_range(base_->rows(), keys);
    count += std::count_if(first, end, [this](const auto& row) {
      return erased_range_with(row.first) == nullptr && changes_.puts.count(row.first) == 0;
    });
    add_erased_range(keys);
  }
  changes_.puts.erase(first_put, puts_end);
  added_counts_[std::string{table_prefix_in(keys.from)}] -= count;
  return static_cast<std::size_t>(count);
}

void row_overlay::add_erased_range(kv::key_range keys) {
  auto& ranges = changes_.erased;
  if (const auto* earlier = erased_range_with(keys.from))
    keys.from = earlier->first;
  for (auto next = ranges.lower_bound(keys.from); next != ranges.end() && next->first <= keys.to;
       next = ranges.erase(next))
    keys.to = std::max(keys.to, next->second);
  ranges.emplace(std::move(keys.from), std::move(keys.to));
}

} // namespace quorate::durable
