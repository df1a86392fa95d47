// Node labels: the zone and client URL that each node reports and the leader records
// (docs/internals/adr/0037).
//
// Thread safety: pure functions.
#pragma once

#include "quorate/status.hpp"
#include "messages/controller.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace quorate::membership {

/// Maximum length of a client URL: enough for a scheme, the longest host name and a port.
inline constexpr std::size_t client_url_bytes_max = 512;

inline bool is_unlabeled(const node_labels& x) noexcept {
  return x.zone.empty() && x.client_url.empty();
}

/// Returns the labels' contribution to the config's digest. Empty labels contribute zero, so that a
/// config without labels has the same digest as in earlier releases.
std::uint64_t digest_of(const node_labels& labels);

/// Checks that the labels are sorted by node id, respect the size limits, and belong to known
/// nodes.
result<void> check_labels(const nodes_config& config, const std::vector<node_labels>& labels);

/// Returns the labels to record for a node's report, or `nullopt` if nothing changes. A label that
/// exceeds its limit counts as empty.
std::optional<node_labels> updated_labels(const nodes_config& config, const node_news& report);

/// Copies the labels of all nodes in `view` from `config` into `view`.
void add_labels(nodes_view& view, const nodes_config& config);

} // namespace quorate::membership
