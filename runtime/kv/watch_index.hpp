// Finds the watches whose range contains a key.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/key_index.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace quorate::kv {

/// Indexes watches by key range. Most watches cover a single key or a prefix, and are found by
/// hashing, with one lookup per watched prefix length. All other ranges are checked one by one for
/// each event.
///
/// `Watch` must have a member `index_slot`, which the index maintains.
///
/// Thread safety: not thread-safe. Complexity: O(1) to add and remove; to find, O(lengths of
/// prefixes + other ranges + watches found).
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
      if (const auto* all = prefix_watches_.find(std::string_view{key}.substr(0, length)))
        visit_all(*all);
    }
    for (const auto& [range, all] : other_range_watches_)
      if (in_range(range, key))
        visit_all(all);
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
  class watch_group_map {
  public:
    /// Returns null if there is no such group.
    const watch_group* find(std::string_view text) const {
      const auto found = index_.find_with_fallback(groups_, text);
      return found != groups_.end() ? &found->second : nullptr;
    }
    watch_group& find_or_create(std::string_view text) {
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
    using map = std::map<std::string, watch_group, std::less<>>;
    map groups_;
    key_index<typename map::iterator> index_;
  };

  watch_group& find_or_create_group(const key_range& keys) {
    if (is_single_key(keys))
      return single_key_watches_.find_or_create(keys.from);
    const auto prefix = prefix_of(keys);
    if (!prefix)
      return other_range_watches_[keys];
    auto& out = prefix_watches_.find_or_create(*prefix);
    if (out.empty())
      ++prefix_counts_by_length_[prefix->size()];
    return out;
  }

  /// Removes the group for `keys`, which must be empty.
  void remove_group(const key_range& keys) {
    if (is_single_key(keys)) {
      single_key_watches_.erase(keys.from);
      return;
    }
    const auto prefix = prefix_of(keys);
    if (!prefix) {
      other_range_watches_.erase(keys);
      return;
    }
    prefix_watches_.erase(*prefix);
    if (const auto length = prefix_counts_by_length_.find(prefix->size()); --length->second == 0)
      prefix_counts_by_length_.erase(length);
  }

  watch_group_map single_key_watches_;
  watch_group_map prefix_watches_;
  /// The number of watched prefixes of each length.
  std::map<std::size_t, std::size_t> prefix_counts_by_length_;
  std::map<key_range, watch_group, key_range_less> other_range_watches_;
};

} // namespace quorate::kv
