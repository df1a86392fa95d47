#include "runtime/membership/labels.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace quorate {

node_labels labels_of(const nodes_view& nodes, node_id node) {
  const auto found = std::lower_bound(nodes.labels.begin(), nodes.labels.end(), node,
                                      [](const node_labels& x, node_id id) { return x.node < id; });
  return found != nodes.labels.end() && found->node == node ? *found : node_labels{node};
}

std::optional<std::vector<std::string>> critical_zones(const nodes_view& nodes,
                                                       const std::vector<node_id>& down) {
  std::map<std::string, std::size_t> live_by_zone;
  std::size_t voters = 0;
  std::size_t live = 0;
  for (const auto& [record, role] : nodes.rows) {
    if (role != node_role::voter)
      continue;
    const auto zone = labels_of(nodes, record.id).zone;
    if (zone.empty())
      return std::nullopt;
    const bool is_down = record.lost || std::count(down.begin(), down.end(), record.id) != 0;
    ++voters;
    live += is_down ? 0U : 1U;
    live_by_zone[zone] += is_down ? 0U : 1U;
  }
  if (voters == 0)
    return std::nullopt;
  std::vector<std::string> critical;
  for (const auto& [zone, count] : live_by_zone)
    if (live - count <= voters / 2)
      critical.push_back(zone);
  return critical;
}

namespace membership {

std::uint64_t digest_of(const node_labels& labels) {
  return is_unlabeled(labels) ? 0 : base::hash_of(labels);
}

result<void> check_labels(const nodes_config& config, const std::vector<node_labels>& labels) {
  node_id previous{};
  for (const auto& [node, zone, client_url] : labels) {
    if (node <= previous || config.find(node) == nullptr || zone.size() > limits::name_bytes_max
        || client_url.size() > client_url_bytes_max)
      return make_error(errc::malformed, "the labels of " + to_string(node) + " are invalid");
    previous = node;
  }
  return {};
}

std::optional<node_labels> updated_labels(const nodes_config& config, const node_news& report) {
  const auto& recorded = config.labels_of(report.id);
  const auto limited = [](const std::string& label, std::size_t bytes_max) {
    return label.size() <= bytes_max ? std::string_view{label} : std::string_view{};
  };
  const auto zone = limited(report.zone, limits::name_bytes_max);
  const auto url = limited(report.client_url ? *report.client_url : recorded.client_url,
                           client_url_bytes_max);
  if (zone == recorded.zone && url == recorded.client_url)
    return std::nullopt;
  return node_labels{report.id, std::string{zone}, std::string{url}};
}

void add_labels(nodes_view& view, const nodes_config& config) {
  for (const auto& row : view.rows)
    if (const auto& labels = config.labels_of(row.record.id); !is_unlabeled(labels))
      view.labels.push_back(labels);
}

} // namespace membership

} // namespace quorate
