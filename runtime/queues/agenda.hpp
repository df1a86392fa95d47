// A set of names ordered by due time.
//
// Thread safety: not thread-safe. Complexity: O(log names), except `make_all_due`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::queues {

class agenda {
public:
  agenda() = default;
  // Not copyable, because `names_by_due_time_` points into the keys of `due_ms_by_name_`.
  agenda(const agenda&) = delete;
  agenda& operator=(const agenda&) = delete;
  agenda(agenda&&) = default;
  agenda& operator=(agenda&&) = default;
  ~agenda() = default;

  /// Adds the name, or changes its time.
  void set_due_time(const std::string& name, std::uint64_t due_ms) {
    const auto [entry, is_new] = due_ms_by_name_.try_emplace(name, due_ms);
    if (!is_new)
      names_by_due_time_.erase({std::exchange(entry->second, due_ms), entry->first});
    names_by_due_time_.emplace(due_ms, entry->first);
  }
  void erase(const std::string& name) {
    if (const auto entry = due_ms_by_name_.find(name); entry != due_ms_by_name_.end()) {
      names_by_due_time_.erase({entry->second, entry->first});
      due_ms_by_name_.erase(entry);
    }
  }
  void make_all_due() {
    for (const auto& entry : due_ms_by_name_)
      set_due_time(entry.first, 0);
  }

  bool contains(const std::string& name) const {
    return due_ms_by_name_.count(name) != 0;
  }
  std::size_t size() const noexcept {
    return due_ms_by_name_.size();
  }
  bool has_due_entry(std::uint64_t now_ms) const noexcept {
    return !names_by_due_time_.empty() && names_by_due_time_.begin()->first <= now_ms;
  }
  /// Returns the name with the earliest due time. The agenda must not be empty.
  std::string earliest_name() const {
    return std::string{names_by_due_time_.begin()->second};
  }

private:
  std::map<std::string, std::uint64_t> due_ms_by_name_;
  std::set<std::pair<std::uint64_t, std::string_view>> names_by_due_time_;
};

} // namespace quorate::queues
