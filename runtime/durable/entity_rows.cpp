#include "runtime/durable/entity_rows.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <iterator>
#include <utility>

namespace quorate::durable {

entity_rows::entity_rows(row_status stored, bool has_stored_rows) : status_(std::move(stored)) {
  if (mutated(mutant::durable_dropped_row_returns))
    status_.dropped.clear();
  if (has_stored_rows && !status_.has_rows)
    status_.dropped = {kv::key_range{}};
}

void entity_rows::load(const std::string& prefix, const std::vector<kv::record>& records) {
  if (rows_ == nullptr)
    rows_ = std::make_shared<row_set>();
  for (const auto& stored : records) // A shared value would keep a whole network buffer alive.
    rows_->put(stored.key.substr(prefix.size()), shared_bytes::copy_of(stored.value.view()));
}

const row_map& entity_rows::rows() const {
  static const row_map none;
  return rows_ != nullptr ? rows_->rows() : none;
}

std::size_t entity_rows::bytes() const noexcept {
  return rows_ != nullptr ? rows_->allocated_bytes() : 0;
}

// -- planning -------------------------------------------------------------------------------------

/// Omits the keys that the handler has put, because a transaction may change a key only once.
std::vector<kv::key_range> entity_rows::erased_ranges(const handler_result& outcome) const {
  std::vector<kv::key_range> out;
  const auto add = [&](kv::key_range keys) {
    for (auto [put, end] = kv::find_range(outcome.rows.puts, keys); put != end; ++put)
      out.push_back({std::exchange(keys.from, put->first + '\0'), put->first});
    out.push_back(std::move(keys));
  };
  if (outcome.erases && !empty() && !mutated(mutant::durable_row_outlives_entity))
    add({});
  for (const auto& [from, to] : outcome.rows.erased)
    add({from, to});
  return out;
}

/// Narrows the ranges to their rows, so that they conflict with no later put beside those rows.
entity_rows::plan entity_rows::plan_erasure(const std::vector<kv::key_range>& ranges,
                                            std::size_t erased_rows_max) const {
  plan out;
  for (const auto& keys : ranges) {
    const auto [first, end] = kv::find_range(rows(), keys);
    auto next = first;
    for (; next != end && out.erased_count < erased_rows_max; ++next)
      ++out.erased_count;
    if (next != first)
      out.erased.push_back({first->first, std::prev(next)->first + '\0'});
    if (next != end)
      out.status.dropped.push_back({next->first, std::prev(end)->first + '\0'});
  }
  out.status.has_rows = out.erased_count < rows().size();
  return out;
}

result<void> entity_rows::check_size(const std::vector<kv::key_range>& erased,
                                     const row_map& puts) const {
  auto count = rows().size();
  auto bytes = rows_ != nullptr ? rows_->bytes() : 0;
  for (const auto& [key, value] : puts) {
    const auto previous = rows().find(key);
    count += previous == rows().end() ? 1 : 0;
    bytes += value.size();
    bytes = previous == rows().end() ? bytes + key.size() : bytes - previous->second.size();
  }
  const auto fits = [&] {
    return count <= limits::durable_rows_max && bytes <= limits::durable_rows_bytes_max;
  };
  for (const auto& keys : erased)
    for (auto [row, end] = kv::find_range(rows(), keys); row != end && !fits(); ++row, --count)
      bytes -= row->first.size() + row->second.size();
  if (fits())
    return {};
  return make_error(
    errc::value_too_large,
    "An entity is limited to 1,000,000 rows, with 64 MiB together. Erase old rows.");
}

result<entity_rows::plan> entity_rows::prepare(const handler_result& outcome,
                                               std::size_t erased_rows_max) const {
  const auto ranges = erased_ranges(outcome);
  if (const auto valid = check_size(ranges, outcome.rows.puts); !valid)
    return valid.error();
  auto out = plan_erasure(ranges, erased_rows_max);
  out.puts = outcome.rows.puts;
  out.status.has_rows |= !out.puts.empty();
  out.changes_status = out.status.has_rows != status_.has_rows || !out.status.dropped.empty();
  // A batch has spare steps for the erasure of the entity, which may need two ranges.
  const auto spare = outcome.erases ? 2 : 0;
  constexpr auto per_output = limits::durable_row_writes_per_output;
  if (out.write_count() + outcome.output_count() * per_output
      > limits::durable_outputs_max * per_output + spare)
    return make_error(
      errc::too_many_keys,
      "A handler call is limited to 512 writes of rows, where a message or a job counts as four.");
  return out;
}

entity_rows::plan entity_rows::prepare_purge(std::size_t erased_rows_max) const {
  return plan_erasure(status_.dropped, erased_rows_max);
}

// -- writing --------------------------------------------------------------------------------------

void entity_rows::apply(const std::string& prefix, plan writes, change_set& changes) {
  QUORATE_DEBUG_CHECK(writes.erased.empty() || rows_ != nullptr, "prefix", prefix);
  QUORATE_DEBUG_CHECK(writes.puts.empty() || !needs_purge(), "prefix", prefix);
  auto& undo = staged_.emplace_back(undo_record{status_});
  for (const auto& keys : writes.erased) {
    const auto [first, end] = kv::find_range(rows(), keys);
    undo.replaced.insert(first, end);
    rows_->erase(keys);
    if (kv::is_single_key(keys))
      changes.writes.push_back({prefix + keys.from, {}});
    else
      changes.erased_ranges.push_back({prefix + keys.from, prefix + keys.to});
  }
  changes.erased_rows = writes.erased_count;
  if (rows_ == nullptr && !writes.puts.empty())
    rows_ = std::make_shared<row_set>();
  for (auto& [key, value] : writes.puts) {
    value = shared_bytes::copy_of(value.view()); // The encoder's buffer may be twice as large.
    changes.writes.push_back({prefix + key, value});
    const auto previous = rows().find(key);
    undo.replaced.emplace(key, previous != rows().end() ? previous->second : shared_bytes{});
    rows_->put(key, std::move(value));
  }
  status_ = std::move(writes.status);
}

void entity_rows::commit() {
  QUORATE_CHECK(!staged_.empty(), "rows", rows().size());
  staged_.pop_front();
}

void entity_rows::roll_back(bool is_viewed) {
  if (is_viewed && !staged_.empty() && rows_ != nullptr)
    rows_ = std::make_shared<row_set>(*rows_);
  for (; !staged_.empty(); staged_.pop_back()) {
    for (auto& [key, value] : staged_.back().replaced)
      if (!value.empty())
        rows_->put(key, std::move(value));
      else if (!mutated(mutant::durable_refused_row_stays))
        rows_->erase(kv::single_key(key));
    status_ = std::move(staged_.back().status);
  }
}

} // namespace quorate::durable
