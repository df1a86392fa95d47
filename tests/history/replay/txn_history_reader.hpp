// Reads a `txn_history` with one JSON object per line. The lines for `get`, `put` and `erase` are
// described in tests/history/reader.hpp. The other values of `op` and their fields are:
//
//   txn, range  client, call, return, outcome, revision (of the store after it), succeeded,
//               when     [{"keys":K,"field":F,"how":H,"number":N or "value":V}]
//               then, otherwise
//                        [{"put":key,"value":V}, {"erase":K}, {"range":K}], each with what it asks
//                        for: "previous", "limit", "descending", "keys_only"
//               answers  [{"entries":[E],"count":N,"more":bool}], one for each step taken
//   watch       watch (a number), keys, call, return, revision (the first that it looks at)
//   told        watch, at (when), revision, events: [E], or [key] of an erasure
//   compacted   watch, at, revision: nothing up to this one can be told any more
//   end         watch, revision: it should have heard everything up to this one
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
