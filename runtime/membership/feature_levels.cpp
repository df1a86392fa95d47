#include "runtime/membership/feature_levels.hpp"

#include <algorithm>

namespace quorate::membership {

namespace {

/// The feature level of release 0.1.0. Levels up to this one are recorded in a node's row as
/// reported, even if the cluster's level is lower.
constexpr std::uint16_t first_release_feature_level = 2;

const node_record* find_row_by_id(const std::vector<node_record>& rows, node_id id) {
  const auto found = std::find_if(rows.begin(), rows.end(),
                                  [id](const node_record& x) { return x.id == id; });
  return found != rows.end() ? &*found : nullptr;
}

} // namespace

bool may_expire(const node_record& row, std::uint16_t cluster_level) noexcept {
  // Members of earlier releases refuse to apply the removal of a row below the cluster's level.
  constexpr std::uint16_t older_rows_expire_level = 6;
  return cluster_level >= older_rows_expire_level
           ? supported_feature_level(row.versions) >= outsider_expiry_feature_level
           : row.versions.feature_level >= cluster_level;
}

node_versions versions_to_report(const node_versions& build) {
  auto out = build;
  out.format = build.feature_level > first_release_feature_level ? build.feature_level
                                                                 : std::uint16_t{1};
  out.feature_level = std::min(build.feature_level, first_release_feature_level);
  return out;
}

std::uint16_t supported_feature_level(const node_versions& x) noexcept {
  return std::max(x.format, x.feature_level);
}

node_versions versions_to_record(node_versions reported, std::uint16_t level) {
  reported.feature_level = std::min(supported_feature_level(reported),
                                    std::max(level, first_release_feature_level));
  return reported;
}

std::uint16_t highest_common_feature_level(const nodes_config& config,
                                           const std::vector<node_record>& changed) {
  const auto now = config.feature_level();
  if (config.is_joint())
    return now;
  std::uint16_t lowest = UINT16_MAX;
  for (const auto* ids : {&config.members(), &config.learners()})
    for (auto id : *ids) {
      const auto* row = find_row_by_id(changed, id);
      lowest = std::min(
        lowest, supported_feature_level((row != nullptr ? *row : *config.find(id)).versions));
    }
  return lowest != UINT16_MAX ? std::max(now, lowest) : now;
}

void set_row_feature_levels(const nodes_config& config, std::vector<node_record>& changed) {
  const auto level = highest_common_feature_level(config, changed);
  if (level > config.feature_level() && level > first_release_feature_level)
    for (const auto* ids : {&config.members(), &config.learners()})
      for (auto id : *ids)
        if (find_row_by_id(changed, id) == nullptr)
          changed.push_back(*config.find(id));
  for (auto& row : changed)
    row.versions = versions_to_record(row.versions, level);
}

/// The cause is either the --feature-level option or an old build; the message gives the matching
/// fix.
error level_too_low_error(std::uint16_t cluster, std::uint16_t local_level) {
  const auto first = "the cluster is at feature level " + std::to_string(cluster) + ", and this ";
  const auto last = std::to_string(local_level);
  return make_error(errc::feature_level_too_low,
                    this_build.feature_level >= cluster
                      ? first + "node was started with --feature-level " + last
                          + ": remove that option, because a cluster's level never decreases."
                      : first + "build only knows level " + last
                          + ": start a build that is as new as the others.");
}

std::string nodes_below_feature_level(const nodes_config& config, std::uint16_t level) {
  std::string out;
  for (const auto* ids : {&config.members(), &config.learners()})
    for (auto id : *ids)
      if (const auto& row = *config.find(id); supported_feature_level(row.versions) < level)
        out += (out.empty() ? "" : ", ") + row.name;
  return out;
}

} // namespace quorate::membership
