#include "runtime/durable/database/row_value.hpp"

#include "runtime/base/big_endian.hpp"

namespace quorate::durable::former {

result<row_value> read_row_value(shared_bytes bytes) {
  constexpr std::string_view tag{"\0\1", 2};
  constexpr std::size_t flag_offset = 10;
  constexpr std::size_t header_bytes = 15;
  const auto all = bytes.view();
  if (all.size() < header_bytes || !all.starts_with(tag))
    return row_value{std::move(bytes)};
  const auto reminders = all.substr(header_bytes,
                                    base::read_big_endian(all.substr(flag_offset + 1, 4)));
  auto record = read_entity_record(reminders);
  const auto state = all.substr(header_bytes + reminders.size());
  if (!record || state.empty())
    return make_error(errc::malformed, "The entity's row in the database is damaged.");
  record->rows.has_rows = all[flag_offset] != '\0';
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

} // namespace quorate::durable::former
