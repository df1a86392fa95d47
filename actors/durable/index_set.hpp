// Hosts and reads the set that holds an index (runtime/durable/index_entries.hpp).
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/durable.hpp"
#include "runtime/durable/index_entries.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::api {

using index_type = detail::durable_program::index_type;

detail::durable_program index_program_of(const index_type& index);
/// Returns the options of an index's set, which is in the store, and never gives up on an update.
durable_options index_options_of(durable_options indexed);

/// Returns the error of a host that can't join an index's set.
error explain_index_failure(const index_type& index, error cause);

/// Sends a message to each of the keys, and returns the tagged replies.
using broadcaster = std::function<std::vector<result<std::string>>(
  const std::vector<std::string>& keys, const detail::request_type&, const result<std::string>&,
  const request_options&)>;

/// Reads a page from all partitions, as they are.
result<detail::index_entries> read_index(const broadcaster& send, const detail::index_bounds& range,
                                         const page_options& options);

/// Returns nothing if the index has no status. Blocks, like the following functions.
result<std::optional<durable::index_status>> read_index_status(const client& store,
                                                               const std::string& index_set);

struct index_demand {
  std::optional<std::string> key_layout{}; ///< If set, the index must be filled, with such keys.
  bool allows_stale = false; ///< Otherwise it must have applied the updates from before the call.
};

/// Errors: `not_ready` once `may_wait` is false; `invalid_argument` for another key type.
result<void> await_index(const client& store, const std::string& index_set,
                         const index_demand& demand, const std::function<bool()>& may_wait);

/// Precedes a host's join. Records whether the host has hooks, and deletes the status of each index
/// that the host wouldn't maintain.
result<void> announce_hooks(const client& store, const std::string& set,
                            const std::vector<index_type>& indexes, bool has_hooks);

} // namespace quorate::api
