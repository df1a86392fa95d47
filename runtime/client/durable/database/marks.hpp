// The export marks in the store. Each eviction records the mark of the export that it relies on, so
// a database lacks an evicted state only if it hasn't reached one of these marks.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/client/durable/database/entity_database.hpp"
#include "runtime/client/durable/keys.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

/// Returns the keys of all marks of a set, or of one partition.
kv::key_range mark_range(const set_keys& keys);
kv::key_range mark_range(const set_keys& keys, std::uint32_t partition);
std::string mark_key(const set_keys& keys, const mark_id& id);
/// Returns a mark's value. Values sort like their sequence numbers.
std::string mark_value(std::uint64_t sequence);

/// Returns the marks among `records`. No database reaches an unreadable mark.
export_marks read_marks(const set_keys& keys, const std::vector<kv::record>& records);
/// Returns the `required` marks that a database with the marks `reached` lacks.
export_marks missing_marks(const export_marks& required, const export_marks& reached);
std::set<std::uint32_t> partitions_of(const export_marks& marks);

/// Returns the error for a database that lacks the marks of so many partitions.
error database_behind_error(std::size_t partitions);

} // namespace quorate::durable
