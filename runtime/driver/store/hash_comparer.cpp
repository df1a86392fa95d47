#include "runtime/driver/store/hash_comparer.hpp"

#include "runtime/base/tables/metrics.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Hashing at every index would be a large part of a put's cost.
constexpr std::uint64_t entries_per_checkpoint = 256;
/// A follower can be compared while it lags by up to this many checkpoints.
constexpr std::size_t checkpoints_max = 1'024;

} // namespace

void hash_comparer::on_applied(log_index index) {
  if (index.value % entries_per_checkpoint != 0)
    return;
  checkpoints_.push_back({index, node_.state().data_hash()});
  if (checkpoints_.size() > checkpoints_max)
    checkpoints_.pop_front();
}

void hash_comparer::tick() {
  const auto& state = node_.state();
  const auto interval_ms = node_.settings().hash_report_interval_ms;
  if (interval_ms == 0 || state.nodes().feature_level() < machine::bounded_cost_feature_level)
    return;
  const auto leader = node_.core().current_status().leader;
  if (!report_timer_.is_due(leader, node_.self().id, node_.now_ms(), interval_ms))
    return;
  hash_report report{node_.cluster(), node_.self(), {}};
  if (!checkpoints_.empty())
    report.checkpoints.push_back(checkpoints_.back());
  if (!state.has_partly_applied_entry())
    report.checkpoints.push_back({state.applied().index, state.data_hash()});
  node_.send(node_.address_of(leader), std::move(report));
}

std::optional<std::uint64_t> hash_comparer::own_hash_at(log_index index) const {
  const auto& state = node_.state();
  if (index == state.applied().index && !state.has_partly_applied_entry())
    return state.data_hash();
  const auto found = std::partition_point(
    checkpoints_.begin(), checkpoints_.end(),
    [index](const hash_checkpoint& checkpoint) { return checkpoint.index < index; });
  if (found == checkpoints_.end() || found->index != index)
    return std::nullopt;
  return found->hash;
}

void hash_comparer::receive(const hash_report& report) {
  if (!node_.leads() || report.cluster != node_.cluster()
      || !raft::has_replica(node_.core().active_config(), report.from))
    return;
  for (auto reported = report.checkpoints.rbegin(); reported != report.checkpoints.rend();
       ++reported) {
    const auto own = own_hash_at(reported->index);
    if (!own)
      continue;
    ++comparison_count_;
    const auto known = mismatches_.find(report.from.id);
    const bool is_known = known != mismatches_.end() && known->second.replica == report.from;
    if (*own != reported->hash && !is_known)
      mismatches_[report.from.id] = {report.from, reported->index};
    // A match at an earlier index doesn't show that the difference is gone.
    else if (*own == reported->hash && is_known && reported->index >= known->second.first_seen_at)
      mismatches_.erase(known);
    return;
  }
}

std::map<std::string, log_index> hash_comparer::diverged_replicas() const {
  std::map<std::string, log_index> out;
  for (const auto& [id, found] : mismatches_)
    if (const auto* row = node_.state().nodes().find(id);
        row != nullptr && raft::has_replica(node_.core().active_config(), found.replica))
      out.emplace(row->name, found.first_seen_at);
  return out;
}

error hash_comparer::divergence() const {
  if (mismatches_.empty() || !node_.has_log())
    return {};
  std::string listed;
  for (const auto& [name, index] : diverged_replicas())
    listed += (listed.empty() ? "" : ", ") + name + " at index " + std::to_string(index.value);
  if (listed.empty())
    return {};
  return make_error(errc::state_diverged, "The data of the leader " + node_.settings().name
                                            + " differs from the data of " + listed + '.');
}

void hash_comparer::add_counters(std::vector<counter>& out) const {
  for (const auto& [name, index] : diverged_replicas())
    append_counter(out, base::metric::state_diverged, 1, name);
  append_counter(out, base::metric::state_hash_comparisons_total, comparison_count_);
}

} // namespace quorate::driver
