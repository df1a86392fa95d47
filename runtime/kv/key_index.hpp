// Finds entries of an ordered map by key without walking it.
#pragma once

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::kv {

/// A hash table beside a `std::map` by strings, of the map's iterators: whoever changes the map
/// tells the table. A walk down a tree of many keys reads a cold line of memory at each level, and
/// writes are mostly to keys that are there; here it is two or three lines, whatever the size.
///
/// The table consists of parts that grow each by itself, so that no single call pays for all.
/// Whoever makes keys collide on purpose gains nothing: the table doesn't look further than some
/// steps, says that it doesn't know all keys any more, and the map is asked.
///
/// Thread safety: none. Complexity: O(1), an insertion O(1) amortized and O(n / parts) at worst.
/// Memory: 16 to 32 bytes a key.
template <class Iterator>
class key_index {
public:
  static constexpr std::size_t partition_count = 64; ///< With 10 million keys, one grows in a few
                                                     ///< ms.
  static constexpr std::size_t probes_max = 64;

  /// The entry of that key, if the table knows it.
  std::optional<Iterator> find(std::string_view key) const {
    const hashed_key to{key};
    if (partitions_.empty())
      return std::nullopt;
    const auto& in = partitions_[to.partition_index];
    const auto at = seek(in, to.hash, [&](Iterator entry) { return entry->first == key; });
    return at ? std::optional<Iterator>{in.entries[*at]} : std::nullopt;
  }

  /// These keys are looked for next: what that reads is on its way then, for all at once. Calls
  /// `visit` with the entry of each that is likely there.
  template <class Visit>
  void prefetch(const std::vector<std::string_view>& keys, Visit visit) const {
    if (partitions_.empty())
      return;
    std::vector<hashed_key> hashed_keys;
    hashed_keys.reserve(keys.size());
    for (const auto key : keys) {
      const auto& to = hashed_keys.emplace_back(key);
      const auto& table = partitions_[to.partition_index];
      if (table.hashes.empty())
        continue;
      const auto at = to.hash & (table.hashes.size() - 1);
      __builtin_prefetch(&table.hashes[at]);
      __builtin_prefetch(&table.entries[at]);
    }
    for (const auto& to : hashed_keys) {
      const auto& in = partitions_[to.partition_index];
      if (const auto at = seek(in, to.hash, [](Iterator) { return true; }))
        visit(*in.entries[*at]);
    }
  }

  /// The same of the map, which is asked where the table can't say.
  template <class Map>
  auto find_in(Map& map, std::string_view key) const -> decltype(map.begin()) {
    if (const auto known = find(key))
      return *known;
    return is_complete() ? map.end() : map.find(key);
  }

  /// Every key of the map is known. Else one that isn't found may be in the map all the same.
  bool is_complete() const noexcept {
    return unindexed_count_ == 0;
  }

  /// The map has a new entry.
  void insert(Iterator entry) {
    const hashed_key hashed{entry->first};
    partitions_.resize(partition_count);
    auto& table = partitions_[hashed.partition_index];
    if ((table.used + 1) * 4 > table.hashes.size() * 3)
      grow(table);
    while (!put(table, hashed.hash, entry)) {
      if (table.used * 4 < table.hashes.size()) { // It isn't full: these keys collide.
        ++unindexed_count_;
        return;
      }
      grow(table);
    }
  }

  /// The map is about to lose an entry.
  void erase(Iterator entry) {
    const hashed_key to{entry->first};
    auto& in = partitions_[to.partition_index];
    if (const auto at = seek(in, to.hash, [&](Iterator known) { return known == entry; }))
      return free_slot(in, *at);
    QUORATE_CHECK(unindexed_count_ > 0, "key", entry->first);
    --unindexed_count_;
  }

private:
  struct hashed_key {
    explicit hashed_key(std::string_view key) {
      base::hasher hasher;
      hasher.add(key);
      partition_index = static_cast<std::size_t>(hasher.value() >> 32) % partition_count;
      hash = static_cast<std::uint32_t>(hasher.value());
      hash += hash == 0 ? 1 : 0;
    }

    std::size_t partition_index;
    std::uint32_t hash; ///< Never 0, which marks a free slot.
  };

  /// Slots by linear probing; a power of two of them, three quarters used at most.
  struct partition {
    std::vector<std::uint32_t> hashes;
    std::vector<Iterator> entries;
    std::size_t used = 0;
  };

  /// The slot with that hash whose place `fits`.
  template <class Predicate>
  static std::optional<std::size_t> seek(const partition& table, std::uint32_t hash,
                                         Predicate matches) {
    const auto steps = table.hashes.empty() ? 0 : probes_max;
    for (std::size_t i = 0; i < steps; ++i) {
      const auto at = (hash + i) & (table.hashes.size() - 1);
      if (table.hashes[at] == 0)
        return std::nullopt;
      if (table.hashes[at] == hash && matches(table.entries[at]))
        return at;
    }
    return std::nullopt;
  }

  static bool put(partition& table, std::uint32_t hash, Iterator entry) {
    const auto mask = table.hashes.size() - 1;
    for (std::size_t i = 0; i < probes_max; ++i) {
      const auto at = (hash + i) & mask;
      if (table.hashes[at] != 0)
        continue;
      table.hashes[at] = hash;
      table.entries[at] = entry;
      ++table.used;
      return true;
    }
    return false;
  }

  void grow(partition& table) {
    constexpr std::size_t slots_min = 8;
    partition next;
    const auto slots = table.hashes.empty() ? slots_min : 2 * table.hashes.size();
    next.hashes.resize(slots);
    next.entries.resize(slots);
    for (std::size_t at = 0; at < table.hashes.size(); ++at)
      if (table.hashes[at] != 0 && !put(next, table.hashes[at], table.entries[at]))
        ++unindexed_count_;
    table = std::move(next);
  }

  /// Frees a slot; what was moved on because of it moves back, so that no search ends too early.
  static void free_slot(partition& table, std::size_t hole) {
    const auto mask = table.hashes.size() - 1;
    for (auto slot = (hole + 1) & mask; table.hashes[slot] != 0; slot = (slot + 1) & mask) {
      const auto home = table.hashes[slot] & mask;
      if (((slot - home) & mask) < ((slot - hole) & mask))
        continue; // It would stand before its own place.
      table.hashes[hole] = table.hashes[slot];
      table.entries[hole] = table.entries[slot];
      hole = slot;
    }
    table.hashes[hole] = 0;
    table.entries[hole] = Iterator{};
    --table.used;
  }

  std::vector<partition> partitions_; ///< None as long as the map is empty: very many nodes have no
                                      ///< keys.
  std::size_t unindexed_count_ = 0;   ///< Keys of the map that found no slot near their own.
};

} // namespace quorate::kv
