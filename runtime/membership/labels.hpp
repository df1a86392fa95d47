// Node labels: the zone and client URL that each node reports and the leader records
// (docs/adr/0037).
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

/// Below this feature level, no labels are recorded.
inline constexpr std::uint16_t labels_feature_level = 5;

/// Enough for a scheme, the longest host name and a port.
inline constexpr std::size_t client_url_bytes_max = 512;

inline bool is_unlabeled(const node_labels& x) noexcept {
  return x.zone.empty() && x.client_url.empty();
}

/// The labels' share of the config's digest. It is zero for empty labels, so that a config without
/// labels has the digest that earlier releases compute.
std::uint64_t digest_of(const node_labels& labels);

/// Checks that the labels are ordered by id, within their limits, and of known nodes.
result<void> check_labels(const nodes_config& config, const std::vector<node_labels>& labels);

/// Returns the labels to record for a node's report, or `nullopt` if nothing changes. A label that
/// exceeds its limit counts as empty.
std::optional<node_labels> updated_labels(const nodes_config& config, const node_news& report);

/// Adds the labels of the view's rows.
void add_labels(nodes_view& view, const nodes_config& config);

} // namespace quorate::membership
