// Checks a history for strict serializability: there must be one order of all requests that
// respects real time and in which a single store would give the same replies.
//
// No search is needed. An acknowledged write carries its revision, and a write with an unknown
// outcome reveals its revision when its effect is observed. The writes are replayed in that order
// on a reference model, and every reply is compared: the branch taken, previous values, and range
// results.
//
// Real-time order is checked next. A request is placed at the revision that it reports, and a
// single-key read at the lowest revision that explains it. No request may be placed before a reply
// or watch event that preceded its start. Finally, each watch must have received exactly the
// changes of its keys, once and in order, except for compacted ones.
//
// The result is undecided only if several writes with unknown outcomes could have produced an
// unobserved revision. A watch on all keys rules that out.
#pragma once

#include "tests/history/replay/txn_history.hpp"
#include "tests/history/verdict.hpp"

namespace quorate::history {

/// Checks the history in O(n log n), assuming that the store starts empty at revision 1.
verdict check(const txn_history& recorded);

} // namespace quorate::history
