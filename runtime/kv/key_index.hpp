// A hash index for point lookups in an ordered map.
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

/// A hash table of iterators into a string-keyed `std::map`. The map's owner must report each
/// insertion and removal. Most writes update existing keys, and a tree lookup misses the cache at
/// every level; this index reads two or three cache lines at any size.
///
/// Partitions grow independently, so no call rehashes all keys. Probing is bounded to resist hash
/// flooding: a key without a slot stays unindexed, and lookups fall back to the map.
///
/// Thread safety: not thread-safe. Complexity: O(1); an insertion or deletion is O(1) amortized and
/// O(n / partition_count) at worst. Memory: 16 to 32 bytes per key.
template <class Iterator>
class key_index {
public:
  /// With this many partitions, rehashing one partition takes a few milliseconds at 10 million
  /// keys.
  static constexpr std::size_t partition_count = 64;
  static constexpr std::size_t probes_max = 64;

  /// Returns the key's entry, if it is indexed.
  std::optional<Iterator> find(std::string_view key) const {
    const hashed_key to{key};
    if (partitions_.empty())
      return std::nullopt;
    const auto& in = partitions_[to.partition_index];
    const auto at = find_slot(in, to.hash, [&](Iterator entry) { return entry->first == key; });
    return at ? std::optional<Iterator>{in.entries[*at]} : std::nullopt;
  }

  /// Prefetches the slots of `keys`, then calls `visit` with each entry whose hash matches.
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
      if (const auto at = find_slot(in, to.hash, [](Iterator) { return true; }))
        visit(*in.entries[*at]);
    }
  }

  /// Finds `key`, and falls back to `map` if the index is incomplete.
  template <class Map>
  auto find_with_fallback(Map& map, std::string_view key) const -> decltype(map.begin()) {
    if (const auto known = find(key))
      return *known;
    return has_all_keys() ? map.end() : map.find(key);
  }

  /// Returns true if every key is indexed. Otherwise a miss doesn't prove that a key is absent.
  bool has_all_keys() const noexcept {
    return unindexed_count_ == 0;
  }

  /// Call after inserting an entry into the map.
  void insert(Iterator entry) {
    const hashed_key hashed{entry->first};
    partitions_.resize(partition_count);
    auto& table = partitions_[hashed.partition_index];
    if ((table.used_slots + 1) * 4 > table.hashes.size() * 3)
      grow(table);
    while (!try_insert(table, hashed.hash, entry)) {
      // The table is mostly empty, so the hashes collide and growing wouldn't help.
      if (table.used_slots * 4 < table.hashes.size()) {
        ++unindexed_count_;
        return;
      }
      grow(table);
    }
  }

  /// Call before erasing an entry from the map.
  void erase(Iterator entry) {
    const hashed_key to{entry->first};
    auto& in = partitions_[to.partition_index];
    if (const auto at = find_slot(in, to.hash, [&](Iterator known) { return known == entry; })) {
      free_slot(in, *at);
      if (in.hashes.size() > shrunk_slots_min && in.used_slots * 8 < in.hashes.size())
        resize(in, in.hashes.size() / 2);
      return;
    }
    QUORATE_CHECK(unindexed_count_ > 0, "key", entry->first);
    --unindexed_count_;
  }

private:
  static constexpr std::size_t shrunk_slots_min = 4'096;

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

  /// One open-addressing hash table with linear probing. The slot count is a power of two, and the
  /// load factor is at most 3/4.
  struct partition {
    std::vector<std::uint32_t> hashes;
    std::vector<Iterator> entries;
    std::size_t used_slots = 0;
  };

  /// Returns the slot with `hash` whose entry satisfies `matches`.
  template <class Predicate>
  static std::optional<std::size_t> find_slot(const partition& table, std::uint32_t hash,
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

  static bool try_insert(partition& table, std::uint32_t hash, Iterator entry) {
    const auto mask = table.hashes.size() - 1;
    for (std::size_t i = 0; i < probes_max; ++i) {
      const auto at = (hash + i) & mask;
      if (table.hashes[at] != 0)
        continue;
      table.hashes[at] = hash;
      table.entries[at] = entry;
      ++table.used_slots;
      return true;
    }
    return false;
  }

  void grow(partition& table) {
    constexpr std::size_t slots_min = 8;
    resize(table, table.hashes.empty() ? slots_min : 2 * table.hashes.size());
  }

  void resize(partition& table, std::size_t slots) {
    partition next;
    next.hashes.resize(slots);
    next.entries.resize(slots);
    for (std::size_t at = 0; at < table.hashes.size(); ++at)
      if (table.hashes[at] != 0 && !try_insert(next, table.hashes[at], table.entries[at]))
        ++unindexed_count_;
    table = std::move(next);
  }

  /// Frees a slot, and shifts displaced entries back so that no probe stops early.
  static void free_slot(partition& table, std::size_t hole) {
    const auto mask = table.hashes.size() - 1;
    for (auto slot = (hole + 1) & mask; table.hashes[slot] != 0; slot = (slot + 1) & mask) {
      const auto home = table.hashes[slot] & mask;
      if (((slot - home) & mask) < ((slot - hole) & mask))
        continue; // The entry must not move before its home slot.
      table.hashes[hole] = table.hashes[slot];
      table.entries[hole] = table.entries[slot];
      hole = slot;
    }
    table.hashes[hole] = 0;
    table.entries[hole] = Iterator{};
    --table.used_slots;
  }

  std::vector<partition> partitions_; ///< Allocated lazily: many nodes have no keys.
  std::size_t unindexed_count_ = 0;   ///< Keys that found no slot within the probe limit.
};

} // namespace quorate::kv
