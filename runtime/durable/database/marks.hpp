// The export marks in the store. Each eviction records the mark of the export that it relies on, so
// a database lacks an evicted state only if it hasn't reached one of these marks.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/keys.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

/// Returns the keys of all marks of a set, or of one partition.
kv::key_range mark_range(const set_keys& keys);
kv::key_range mark_range(const set_keys& keys, std::uint32_t partition);
std::string mark_key(const set_keys& keys, const mark_id& id);
/// Release 0.5.0 reads only the sequence number at the start of this value.
std::string mark_value(const export_mark& mark);

/// Returns the marks among `records`. No database reaches an unreadable mark.
export_marks read_marks(const set_keys& keys, const std::vector<kv::record>& records);
/// Returns the `required` marks that a database with the marks `reached` lacks.
export_marks missing_marks(const export_marks& required, const reached_sequences& reached);
export_marks marks_in(const export_marks& marks, std::uint32_t partition);
/// Returns the digest of all states that were ever evicted from the partition.
row_digest evicted_digest(const export_marks& marks, std::uint32_t partition);
std::set<std::uint32_t> partitions_of(const export_marks& marks);

/// The revision of this key is the set's *horizon*. A host raises the horizon before it exports a
/// newer state, so a database with a newer row shows that the store has gone back in time.
std::string horizon_key(const set_keys& keys);
/// Returns the horizon among `records`, or zero.
revision read_horizon(const set_keys& keys, const std::vector<kv::record>& records);

/// This key is created when the set starts to evict reminders. Only a newer state's row holds
/// reminders, because only then each change of the reminders has written the state too. So each
/// revision of a state has one row, whichever host exports it, and however late.
std::string reminders_since_key(const set_keys& keys);

/// Returns the error for a database that lacks the marks of so many partitions.
error database_behind_error(std::size_t partitions);

} // namespace quorate::durable
