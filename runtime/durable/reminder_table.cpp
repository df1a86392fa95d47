#include "runtime/durable/reminder_table.hpp"

#include "runtime/base/debug_check.hpp"

#include <algorithm>
#include <functional>

namespace quorate::durable {

namespace {

constexpr std::size_t reminders_per_page_max = 32;

/// Moves at most `count` reminders, from the index `first` on.
reminder_list take_reminders(reminder_list& from, std::size_t first, std::size_t count) {
  const auto begin = std::make_move_iterator(from.begin()) + static_cast<std::ptrdiff_t>(first);
  return {begin, begin + static_cast<std::ptrdiff_t>(std::min(count, from.size() - first))};
}

} // namespace

reminder_table::reminder_table(reminder_list sorted) {
  for (const auto& each : sorted)
    count(each);
  for (std::size_t first = 0; first < sorted.size(); first += reminders_per_page_max)
    pages_.push_back(make_page(take_reminders(sorted, first, reminders_per_page_max)));
}

shared_reminders share_reminders(reminder_table table) {
  static const reminder_table none;
  return table.empty() ? shared_reminders{shared_reminders{}, &none}
                       : std::make_shared<const reminder_table>(std::move(table));
}

// -- pages ----------------------------------------------------------------------------------------

std::size_t reminder_table::bit_of(std::string_view name) noexcept {
  return std::hash<std::string_view>{}(name) % name_filter_bits;
}

std::shared_ptr<const reminder_table::page> reminder_table::make_page(reminder_list reminders) {
  auto out = std::make_shared<page>();
  out->reminders = std::move(reminders);
  for (const auto& each : out->reminders)
    out->names.set(bit_of(each.reminder));
  return out;
}

/// Drops a page that has become empty, and splits a page that has become too large.
void reminder_table::replace_page(std::size_t number, reminder_list reminders) {
  const auto replaced = pages_.begin() + static_cast<std::ptrdiff_t>(number);
  if (reminders.empty()) {
    pages_.erase(replaced);
  } else if (reminders.size() <= reminders_per_page_max) {
    *replaced = make_page(std::move(reminders));
  } else {
    const auto half = reminders.size() / 2;
    *replaced = make_page(take_reminders(reminders, half, reminders.size()));
    pages_.insert(replaced, make_page(take_reminders(reminders, 0, half)));
  }
}

reminder_table::position reminder_table::locate(std::string_view name) const {
  const auto bit = bit_of(name);
  for (std::size_t number = 0; number < pages_.size(); ++number)
    if (const auto& [reminders, names] = *pages_[number]; names.test(bit))
      if (const auto found = find_reminder(reminders, name); found != reminders.end())
        return {number, found - reminders.begin()};
  return {pages_.size(), 0};
}

// -- changes --------------------------------------------------------------------------------------

void reminder_table::count(const delivery& added) {
  ++size_;
  failing_count_ += added.is_failing() ? 1 : 0;
  encoded_bytes_ += base::encode(added).size();
}

void reminder_table::uncount(const delivery& removed) {
  --size_;
  failing_count_ -= removed.is_failing() ? 1 : 0;
  encoded_bytes_ -= base::encode(removed).size();
}

void reminder_table::insert(const delivery& added) {
  count(added);
  if (pages_.empty())
    return pages_.push_back(make_page({added}));
  const auto target = std::partition_point(pages_.begin(), pages_.end() - 1, [&](const auto& x) {
    return x->reminders.back().due_ms <= added.due_ms;
  });
  auto reminders = (*target)->reminders;
  insert_reminder(reminders, added);
  replace_page(static_cast<std::size_t>(target - pages_.begin()), std::move(reminders));
}

void reminder_table::update(const delivery& changed) {
  const auto [number, index] = locate(changed.reminder);
  auto reminders = pages_.at(number)->reminders;
  QUORATE_DEBUG_CHECK(reminders[index].due_ms == changed.due_ms, "reminder", changed.reminder);
  uncount(std::exchange(reminders[index], changed));
  count(changed);
  replace_page(number, std::move(reminders));
}

bool reminder_table::erase(std::string_view name) {
  const auto [number, index] = locate(name);
  if (number == pages_.size())
    return false;
  auto reminders = pages_[number]->reminders;
  uncount(reminders[index]);
  reminders.erase(reminders.begin() + static_cast<std::ptrdiff_t>(index));
  replace_page(number, std::move(reminders));
  return true;
}

// -- queries --------------------------------------------------------------------------------------

const delivery* reminder_table::find(std::string_view name) const {
  const auto [number, index] = locate(name);
  return number != pages_.size() ? &pages_[number]->reminders[index] : nullptr;
}

reminder_list reminder_table::to_list() const {
  reminder_list out;
  out.reserve(size_);
  for (const auto& each : pages_)
    out.insert(out.end(), each->reminders.begin(), each->reminders.end());
  return out;
}

std::size_t reminder_table::record_bytes(const row_status& rows) const {
  if (empty())
    return write_entity_record({}, rows).size();
  const auto frame = rows.has_rows ? write_entity_record({}, rows) : write_record(reminder_list{});
  const auto count_bytes = [](std::uint64_t x) { return base::encode(x).size(); };
  return frame.size() - count_bytes(0) + count_bytes(size_) + encoded_bytes_;
}

std::size_t reminder_table::unshared_bytes(std::size_t change_count) const noexcept {
  if (empty())
    return 0;
  return pages_.size() * sizeof(page_list::value_type)
         + std::min(change_count, pages_.size()) * (memory_bytes() / pages_.size());
}

} // namespace quorate::durable
