#include "runtime/membership/feature_levels.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

const node_record* find_row_by_id(const std::vector<node_record>& rows, node_id id) {
  const auto found = std::find_if(rows.begin(), rows.end(),
                                  [id](const node_record& x) { return x.id == id; });
  return found != rows.end() ? &*found : nullptr;
}

} // namespace

node_versions versions_to_record(node_versions reported, std::uint16_t level) {
  reported.feature_level = std::min(supported_feature_level(reported), level);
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
  if (level > config.feature_level())
    for (const auto* ids : {&config.members(), &config.learners()})
      for (auto id : *ids)
        if (find_row_by_id(changed, id) == nullptr)
          changed.push_back(*config.find(id));
  for (auto& row : changed)
    row.versions = versions_to_record(row.versions, level);
}

delta make_level_raise_delta(const nodes_config& config) {
  QUORATE_CHECK(!config.is_joint() && config.feature_level() < feature_level_min, "level",
                config.feature_level());
  delta draft;
  draft.op.event = lifecycle_event::update;
  draft.op.by = initiator::node;
  draft.op.why = "raised the data of an earlier release to feature level "
                 + std::to_string(feature_level_min);
  for (const auto* ids : {&config.members(), &config.learners()})
    for (auto id : *ids) {
      auto row = *config.find(id);
      row.versions.format = std::max(supported_feature_level(row.versions), feature_level_min);
      row.versions.feature_level = feature_level_min;
      draft.changed.push_back(std::move(row));
      draft.op.named.push_back(id);
    }
  return config.finalize_delta(std::move(draft));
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
