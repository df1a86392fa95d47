// A transaction as people write it, line by line. Pure.
#pragma once

#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "apps/quorate/command/verb.hpp"

#include <string>

namespace quorate::app {

/// Three parts, each ended by an empty line, as `etcdctl txn` has them: comparisons, steps if all
/// of them hold, steps otherwise. A step is `put`, `get` or `erase` with the words of those verbs,
/// which `table` has. Errors: `invalid_argument`, with the line's number.
result<txn> parse_txn(const std::string& text, const verb_table& table);

} // namespace quorate::app
