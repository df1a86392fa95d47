// Ranges and transactions of the load, and their lines in a history. Pure.
#pragma once

#include "quorate/txn.hpp"
#include "quorate/watch.hpp"
#include "bench/kv_load/record.hpp"
#include "bench/kv_load/workload.hpp"

#include <cstdint>
#include <string>

namespace quorate::bench {

/// So many keys from that one on, as far as there are any.
key_range keys_from(std::uint32_t key, std::uint32_t count, const workload_shape& shape);

/// What an operation of the kind `txn` asks for, or a `range` as the only step of one.
txn txn_of(const operation& op, std::uint32_t client, const workload_shape& shape);

/// One line, without its end; its members are described in tests/history/replay/account_reader.hpp.
/// `found` means something only if the outcome is `ok`.
std::string txn_line(std::uint32_t client, const record& entry, const txn& request,
                     const txn_result& found, const workload_shape& shape);

/// Likewise of a watch.
std::string watch_line(std::uint32_t watch, const key_range& keys, std::int64_t call_ns,
                       std::int64_t return_ns, revision first);
std::string watch_update_line(std::uint32_t watch, std::int64_t at_ns, const watch_update& update,
                              const workload_shape& shape);
std::string compacted_line(std::uint32_t watch, std::int64_t at_ns, revision up_to);
std::string watch_end_line(std::uint32_t watch, revision until);

} // namespace quorate::bench
