// The journal of a set in SQL: for each shard, a chain of records in the store. A record has the
// item changes of one transaction, in one or more *parts*. The key of a part is the position after
// that part. A key with an empty value only names the position at which the journal ends.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "runtime/durable/sql/items.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable::sql {

/// A part advances the offset by this number, plus the size of its value.
inline constexpr std::uint64_t part_overhead_bytes = 224;

class journal_keys {
public:
  explicit journal_keys(const set_keys& keys)
    : prefix_(keys.prefix() + "journal/"),
      pruning_prefix_(keys.markers_prefix() + "pruned/") {
    // nop
  }

  const std::string& prefix() const noexcept {
    return prefix_;
  }
  std::string key(std::uint32_t shard, const position& end) const;
  kv::key_range all(std::uint32_t shard) const;
  /// Returns the keys whose offset is less than `offset`, or else at least `offset`.
  kv::key_range before(std::uint32_t shard, std::uint64_t offset) const;
  kv::key_range from(std::uint32_t shard, std::uint64_t offset) const;
  /// Returns a query for the key of the shard's last part.
  kv::range_query last_key(std::uint32_t shard) const;
  /// Returns nothing for a foreign key.
  std::optional<in_shard<position>> parse(std::string_view store_key) const;
  /// The values of these keys are Unix times in milliseconds. The journal has all records that a
  /// copy of the database lacks, if that copy is from after all of these times.
  const std::string& pruning_prefix() const noexcept {
    return pruning_prefix_;
  }
  kv::txn_step record_pruning(std::uint32_t shard, std::uint64_t wall_ms) const;

private:
  std::string prefix_;
  std::string pruning_prefix_;
};

/// Adds the steps that append a record to a journal that ends at `end`. Returns the new end.
position append_record(const journal_keys& keys, std::uint32_t shard, position end,
                       const item_changes& changes, std::vector<kv::txn_step>& steps);

/// Decodes the records that follow a position.
class journal_decoder {
public:
  explicit journal_decoder(position start) : end_(start) {
    // nop
  }

  /// Takes the next part, and returns its record if the part is the record's last. Errors:
  /// `key_absent` if the part doesn't follow the preceding position; `malformed`.
  result<std::optional<item_changes>> add(const position& end, std::string_view value);
  const position& end() const noexcept {
    return end_;
  }

private:
  position end_;
  std::string partial_;
};

/// Rewrites an operator's transaction from edits.hpp, so that it appends its changes of items.
/// `ends` has the position at which the operator has read each shard, and the result requires that
/// the affected journals still end there.
kv::txn journaled(kv::txn edit, const set_keys& keys, std::uint32_t shard_count,
                  const std::map<std::uint32_t, position>& ends);

} // namespace quorate::durable::sql
