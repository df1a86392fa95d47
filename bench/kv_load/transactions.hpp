// Builds the workload's ranges and transactions, and formats their history lines. No I/O.
#pragma once

#include "quorate/txn.hpp"
#include "quorate/watch.hpp"
#include "bench/kv_load/record.hpp"
#include "bench/kv_load/workload.hpp"

#include <cstdint>
#include <string>

namespace quorate::bench {

/// Returns the range of up to `count` keys that starts at `key`.
key_range make_key_range(std::uint32_t key, std::uint32_t count, const workload_shape& shape);

/// Builds the transaction for a `txn` operation. A `range` operation becomes a single-step
/// transaction.
txn make_workload_txn(const operation& op, std::uint32_t client, const workload_shape& shape);

/// Formats a history line without the newline; see tests/history/replay/txn_history_reader.hpp for
/// the fields. `found` is used only if the outcome is `ok`.
std::string format_txn_line(std::uint32_t client, const record& entry, const txn& request,
                            const txn_result& found, const workload_shape& shape);

/// These functions format the history lines of a watch.
std::string format_watch_start_line(std::uint32_t watch, const key_range& keys,
                                    std::int64_t call_ns, std::int64_t return_ns, revision first);
std::string format_watch_update_line(std::uint32_t watch, std::int64_t at_ns,
                                     const watch_update& update, const workload_shape& shape);
std::string format_compaction_line(std::uint32_t watch, std::int64_t at_ns, revision up_to);
std::string format_watch_end_line(std::uint32_t watch, revision until);

} // namespace quorate::bench
