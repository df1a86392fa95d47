#include "runtime/durable/database/row_value.hpp"

#include "runtime/base/big_endian.hpp"
#include "runtime/durable/effects.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::string_view row_value_tag{"\0\1", 2};
constexpr std::size_t row_due_offset = 2;
constexpr std::size_t row_flag_offset = 10;
constexpr std::size_t row_size_offset = 11;
constexpr std::size_t row_header_bytes = 15;

std::uint64_t big_endian_between(std::string_view bytes, std::size_t from,
                                 std::size_t to) noexcept {
  return base::read_big_endian(bytes.substr(from, to - from));
}

/// Requires a header.
std::string_view reminders_in_row(std::string_view bytes) noexcept {
  return bytes.substr(row_header_bytes,
                      big_endian_between(bytes, row_size_offset, row_header_bytes));
}

} // namespace

shared_bytes write_row_value(std::string_view state, const entity_record& record) {
  auto due_ms = sharding::never;
  for (const auto& each : record.reminders)
    due_ms = std::min(due_ms, each.due_ms);
  const auto reminders = write_entity_record(record.reminders, {});
  std::string out{row_value_tag};
  out.reserve(row_header_bytes + reminders.size() + state.size());
  base::append_big_endian(out, due_ms, row_flag_offset - row_due_offset);
  out += record.rows.has_rows ? '\1' : '\0';
  base::append_big_endian(out, reminders.size(), row_header_bytes - row_size_offset);
  out.append(reminders).append(state);
  return out;
}

std::optional<row_header> read_row_header(std::string_view bytes) noexcept {
  if (bytes.size() < row_header_bytes || bytes.substr(0, row_due_offset) != row_value_tag)
    return std::nullopt;
  return row_header{big_endian_between(bytes, row_due_offset, row_flag_offset),
                    bytes[row_flag_offset] != '\0'};
}

std::string_view state_in_row(std::string_view bytes) noexcept {
  return read_row_header(bytes) ? bytes.substr(row_header_bytes + reminders_in_row(bytes).size())
                                : bytes;
}

result<row_value> read_row_value(shared_bytes bytes) {
  const auto header = read_row_header(bytes.view());
  if (!header)
    return row_value{std::move(bytes)};
  auto record = read_entity_record(reminders_in_row(bytes.view()));
  const auto state = state_in_row(bytes.view());
  if (!record || state.empty())
    return make_error(errc::malformed, "The entity's row in the database is damaged.");
  record->rows.has_rows = header->has_rows;
  return row_value{shared_bytes::copy_of(state), std::move(*record)};
}

bool add_evicted_reminders(const row_value& evicted, entity_record& stored) {
  if (!evicted.record || evicted.record->reminders.empty() || stored.rows.has_rows)
    return false;
  auto& list = stored.reminders;
  for (const auto& each : evicted.record->reminders) {
    if (const auto retried = find_reminder(list, each.reminder); retried != list.end())
      list.erase(retried);
    insert_reminder(list, each);
  }
  return true;
}

} // namespace quorate::durable
