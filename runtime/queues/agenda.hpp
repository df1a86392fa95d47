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
  // `by_time_` points into `due_ms_`.
  agenda(const agenda&) = delete;
  agenda& operator=(const agenda&) = delete;
  agenda(agenda&&) = default;
  agenda& operator=(agenda&&) = default;
  ~agenda() = default;

  /// Adds the name, or changes its time.
  void set(const std::string& name, std::uint64_t due_ms) {
    const auto [entry, is_new] = due_ms_.try_emplace(name, due_ms);
    if (!is_new)
      by_time_.erase({std::exchange(entry->second, due_ms), entry->first});
    by_time_.emplace(due_ms, entry->first);
  }
  void erase(const std::string& name) {
    if (const auto entry = due_ms_.find(name); entry != due_ms_.end()) {
      by_time_.erase({entry->second, entry->first});
      due_ms_.erase(entry);
    }
  }
  void make_all_due() {
    for (const auto& entry : due_ms_)
      set(entry.first, 0);
  }

  bool contains(const std::string& name) const {
    return due_ms_.count(name) != 0;
  }
  std::size_t size() const noexcept {
    return due_ms_.size();
  }
  bool has_due(std::uint64_t now_ms) const noexcept {
    return !by_time_.empty() && by_time_.begin()->first <= now_ms;
  }
  /// The name with the earliest time. The agenda must not be empty.
  std::string first() const {
    return std::string{by_time_.begin()->second};
  }

private:
  std::map<std::string, std::uint64_t> due_ms_;
  std::set<std::pair<std::uint64_t, std::string_view>> by_time_;
};

} // namespace quorate::queues
