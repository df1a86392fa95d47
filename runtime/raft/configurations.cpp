#include "runtime/raft/configurations.hpp"

#include "runtime/base/check.hpp"

#include <iterator>
#include <utility>

namespace quorate::raft {

namespace {

bool is_strictly_sorted(const std::vector<replica>& list) noexcept {
  return std::adjacent_find(list.begin(), list.end(),
                            [](const replica& a, const replica& b) { return !(a < b); })
         == list.end();
}

/// Returns whether every node id that appears in both lists has the same storage id in both.
bool storage_ids_match(const std::vector<replica>& a, const std::vector<replica>& b) noexcept {
  return std::all_of(a.begin(), a.end(), [&](const replica& x) {
    auto found = std::lower_bound(b.begin(), b.end(), x);
    return found == b.end() || found->id != x.id || *found == x;
  });
}

bool have_common_node_id(const std::vector<replica>& a, const std::vector<replica>& b) noexcept {
  return std::any_of(a.begin(), a.end(),
                     [&](const replica& x) { return std::binary_search(b.begin(), b.end(), x); });
}

bool storage_ids_match(const configuration& a, const configuration& b) noexcept {
  for (const auto* left : {&a.voters, &a.outgoing, &a.learners})
    for (const auto* right : {&b.voters, &b.outgoing, &b.learners})
      if (!storage_ids_match(*left, *right))
        return false;
  return true;
}

} // namespace

bool contains_replica(const std::vector<replica>& list, const replica& node) noexcept {
  auto found = std::lower_bound(list.begin(), list.end(), node);
  return found != list.end() && *found == node;
}

bool has_voter(const configuration& config, const replica& node) noexcept {
  return contains_replica(config.voters, node) || contains_replica(config.outgoing, node);
}

bool has_replica(const configuration& config, const replica& node) noexcept {
  return has_voter(config, node) || contains_replica(config.learners, node);
}

std::vector<replica> voters_of(const configuration& config) {
  std::vector<replica> all;
  all.reserve(config.voters.size() + config.outgoing.size());
  std::set_union(config.voters.begin(), config.voters.end(), config.outgoing.begin(),
                 config.outgoing.end(), std::back_inserter(all));
  return all;
}

std::size_t count_differing_replicas(const std::vector<replica>& a, const std::vector<replica>& b) {
  std::vector<replica> differing;
  std::set_symmetric_difference(a.begin(), a.end(), b.begin(), b.end(),
                                std::back_inserter(differing));
  return differing.size();
}

bool well_formed(const configuration& config) noexcept {
  return !config.voters.empty() && is_strictly_sorted(config.voters)
         && is_strictly_sorted(config.outgoing) && is_strictly_sorted(config.learners)
         && !have_common_node_id(config.voters, config.learners)
         && storage_ids_match(config, config);
}

bool is_safe_config_change(const configuration& active, const configuration& next) {
  if (!well_formed(next) || !storage_ids_match(active, next))
    return false;
  if (active.joint()) // Leaving a joint configuration must keep exactly the incoming voters.
    return !next.joint() && next.voters == active.voters;
  // Entering a joint configuration: the current voters become the outgoing voters.
  if (next.joint())
    return next.outgoing == active.voters;
  return count_differing_replicas(active.voters, next.voters) <= 1;
}

configurations::configurations() {
  reset(log_index{}, std::make_shared<const configuration>());
}

void configurations::reset(log_index index, std::shared_ptr<const configuration> config) {
  QUORATE_CHECK(config != nullptr);
  config_entries_.clear();
  config_entries_.push_back({index, std::move(config)});
}

void configurations::activate(const entry& x) {
  QUORATE_CHECK(x.config != nullptr, "index", x.index.value);
  QUORATE_CHECK(x.index > active_config_index(), "index", x.index.value, "active_since",
                active_config_index().value);
  config_entries_.push_back({x.index, x.config});
}

bool configurations::truncate_from(log_index from) {
  bool changed = false;
  while (config_entries_.back().start_index >= from) {
    // The first configuration comes from a snapshot, so it is committed and can't be truncated.
    QUORATE_CHECK(config_entries_.size() > 1, "from", from.value, "since",
                  config_entries_.back().start_index.value);
    config_entries_.pop_back();
    changed = true;
  }
  return changed;
}

void configurations::discard_before(log_index index) {
  config_entries_.erase(config_entries_.begin(), config_entries_.begin() + list_offset_for(index));
}

const configuration& configurations::config_at(log_index index) const {
  return *config_entries_[static_cast<std::size_t>(list_offset_for(index))].config;
}

std::vector<replica> configurations::replicas_since(log_index from) const {
  std::vector<replica> replicas;
  for (auto i = config_entries_.begin() + list_offset_for(from); i != config_entries_.end(); ++i)
    for (const auto* part : {&i->config->voters, &i->config->outgoing, &i->config->learners})
      replicas.insert(replicas.end(), part->begin(), part->end());
  std::sort(replicas.begin(), replicas.end());
  replicas.erase(std::unique(replicas.begin(), replicas.end()), replicas.end());
  return replicas;
}

std::ptrdiff_t configurations::list_offset_for(log_index index) const {
  auto after = std::upper_bound(
    config_entries_.begin(), config_entries_.end(), index,
    [](log_index i, const config_entry& x) { return i < x.start_index; });
  QUORATE_CHECK(after != config_entries_.begin(), "index", index.value, "oldest",
                config_entries_.front().start_index.value);
  return std::distance(config_entries_.begin(), after) - 1;
}

} // namespace quorate::raft
