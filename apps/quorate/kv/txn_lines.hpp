// Parses the line-based text format of transactions.
#pragma once

#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "apps/quorate/command/verb.hpp"

#include <string>

namespace quorate::app {

/// Parses the format of `etcdctl txn`: comparisons, success steps and failure steps, each section
/// ended by an empty line. `put`, `get` and `erase` steps take the arguments of the corresponding
/// subcommands in `table`. Errors: `invalid_argument`, with the line number.
result<txn> parse_txn(const std::string& text, const verb_table& table);

} // namespace quorate::app
