// Finds the watches whose range contains a key.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/key_index.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace quorate::kv {

/// Indexes watches by key range. A single key is found by hashing. Any other range is listed under
/// a prefix that all of its keys share, and is found with one lookup per prefix length.
///
/// `Watch` must have a member `index_slot`, which the index maintains.
///
/// Thread safety: not thread-safe. Complexity: O(log ranges) to add and remove; to find, O(lengths
/// of prefixes + ranges under the key's prefixes + watches found).
template <class Watch>
class watch_index {
public:
  void add(const key_range& keys, Watch& watched) {
    auto& in = find_or_create_group(keys);
    watched.index_slot = in.size();
    in.push_back(&watched);
  }

  void remove(const key_range& keys, Watch& watched) {
    auto& in = find_or_create_group(keys);
    in[watched.index_slot] = in.back();
    in[watched.index_slot]->index_slot = watched.index_slot;
    in.pop_back();
    if (in.empty())
      remove_group(keys);
  }

  /// Calls `visit(watch)` for each watch whose range contains `key`.
  template <class Visit>
  void for_each_matching_watch(const std::string& key, Visit visit) const {
    const auto visit_all = [&](const watch_group& all) {
      for (auto* watched : all)
        visit(*watched);
    };
    if (const auto* all = single_key_watches_.find(key))
      visit_all(*all);
    for (const auto& [length, count] : prefix_counts_by_length_) {
      if (length > key.size())
        break;
      if (const auto* ranges = ranges_by_prefix_.find(std::string_view{key}.substr(0, length)))
        for (auto next = ranges->begin(); next != ranges->end() && next->first.from <= key; ++next)
          if (in_range(next->first, key))
            visit_all(next->second);
    }
  }

private:
  using watch_group = std::vector<Watch*>;

  struct key_range_less {
    bool operator()(const key_range& a, const key_range& b) const {
      return std::tie(a.from, a.to) < std::tie(b.from, b.to);
    }
  };

  /// Maps a key or prefix to its watches. Most written keys aren't watched, so a failed lookup is
  /// kept cheap: it reads one cache line.
  template <class Group>
  class watch_group_map {
  public:
    /// Returns null if there is no such group.
    const Group* find(std::string_view text) const {
      const auto found = index_.find_with_fallback(groups_, text);
      return found != groups_.end() ? &found->second : nullptr;
    }
    Group& find_or_create(std::string_view text) {
      if (const auto found = index_.find_with_fallback(groups_, text); found != groups_.end())
        return found->second;
      const auto added = groups_.try_emplace(std::string{text}).first;
      index_.insert(added);
      return added->second;
    }
    void erase(std::string_view text) {
      const auto found = index_.find_with_fallback(groups_, text);
      index_.erase(found);
      groups_.erase(found);
    }

  private:
    using map = std::map<std::string, Group, std::less<>>;
    map groups_;
    key_index<typename map::iterator> index_;
  };

  static std::string_view shared_prefix_of(const key_range& keys) {
    const auto& [from, to] = keys;
    const auto common = std::mismatch(from.begin(), from.end(), to.begin(), to.end()).first;
    return prefix_of(keys).value_or(
      std::string_view{from}.substr(0, static_cast<std::size_t>(common - from.begin())));
  }

  watch_group& find_or_create_group(const key_range& keys) {
    if (is_single_key(keys))
      return single_key_watches_.find_or_create(keys.from);
    const auto prefix = shared_prefix_of(keys);
    auto& ranges = ranges_by_prefix_.find_or_create(prefix);
    if (ranges.empty())
      ++prefix_counts_by_length_[prefix.size()];
    return ranges[keys];
  }

  /// Removes the group for `keys`, which must be empty.
  void remove_group(const key_range& keys) {
    if (is_single_key(keys))
      return single_key_watches_.erase(keys.from);
    const auto prefix = shared_prefix_of(keys);
    auto& ranges = ranges_by_prefix_.find_or_create(prefix);
    ranges.erase(keys);
    if (!ranges.empty())
      return;
    ranges_by_prefix_.erase(prefix);
    if (const auto length = prefix_counts_by_length_.find(prefix.size()); --length->second == 0)
      prefix_counts_by_length_.erase(length);
  }

  watch_group_map<watch_group> single_key_watches_;
  watch_group_map<std::map<key_range, watch_group, key_range_less>> ranges_by_prefix_;
  /// The number of prefixes of each length.
  std::map<std::size_t, std::size_t> prefix_counts_by_length_;
};

} // namespace quorate::kv
