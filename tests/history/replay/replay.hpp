// Decides whether clients of a store with history saw strict serializability: one order of all that
// they did, in real time, that a single store explains.
//
// Nothing has to be searched. Every write is answered with its revision, and a write of unknown
// outcome shows its revision wherever its value, or what it erased, is seen: so the writes have one
// order. They are executed in it on a plain model (table.hpp), and every answer is compared: which
// branch was taken, what was there before, what a range found at the revision that it names.
//
// Then come times. Whatever names a revision of the store has its place; a read of one key gets the
// lowest that explains it. What began after another was answered, or after a watch had told of a
// revision, has no lower place. In the end each watch has to have heard every change of its keys
// once, in order, and nothing else, but for what was compacted.
//
// It is undecided only where a revision was seen by nobody, and several writes of unknown outcome
// may have made it. With a watch of all keys that can't be.
#pragma once

#include "tests/history/replay/account.hpp"
#include "tests/history/verdict.hpp"

namespace quorate::history {

/// O(n log n). The store was empty at revision 1 before.
verdict check(const txn_history& recorded);

} // namespace quorate::history
