// Reads an account: one JSON object a line. Those of `get`, `put` and `erase` are as in a history
// (tests/history/reader.hpp); the others have a member `op`, too:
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
// K: [key], or [from, to]; an empty `to`: there is no end. E: [key, value, created, modified,
// version]. F: value, version, created, modified or lease. H: equal, unequal, less or greater.
#pragma once

#include "tests/history/replay/account.hpp"

#include <istream>

namespace quorate::history {

/// Whether some line is of that kind, and not only of operations of one key.
bool has_transactions(std::istream& in);

/// Throws `bad_history`, naming the first line that is none.
txn_history read_txn_history(std::istream& in);

} // namespace quorate::history
