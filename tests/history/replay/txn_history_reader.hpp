// Reads a `txn_history` with one JSON object per line. The lines for `get`, `put` and `erase` are
// described in tests/history/reader.hpp. The other values of `op` and their fields are:
//
//   txn, range  client, call, return, outcome, revision (of the store after it), succeeded,
//               when     [{"keys":K,"field":F,"how":H,"number":N or "value":V}]
//               then, otherwise
//                        [{"put":key,"value":V}, {"erase":K}, {"range":K}], each with its
//                        options: "previous", "limit", "descending", "keys_only"
//               answers  [{"entries":[E],"count":N,"more":bool}], one for each step taken
//   watch       watch (a number), keys, call, return, revision (the start revision)
//   told        watch, at (when), revision, events: [E], or [key] for a deletion
//   compacted   watch, at, revision: events up to this revision are no longer available
//   end         watch, revision: the watch must have received all events up to this revision
//
// K: [key], or [from, to], where an empty `to` means unbounded. E: [key, value, created, modified,
// version]. F: value, version, created, modified or lease. H: equal, unequal, less or greater.
#pragma once

#include "tests/history/replay/txn_history.hpp"

#include <istream>

namespace quorate::history {

/// Returns whether the input contains a transaction, a range or a watch.
bool has_transactions(std::istream& in);

/// Throws `bad_history` with the number of the first invalid line.
txn_history read_txn_history(std::istream& in);

} // namespace quorate::history
