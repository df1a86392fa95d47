#include "runtime/driver/store/hash_comparer.hpp"

#include "runtime/base/tables/metrics.hpp"
#include "runtime/raft/configurations.hpp"
#include "runtime/raft/quorum.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Hashing at every index would be a large part of a put's cost.
constexpr std::uint64_t entries_per_checkpoint = 256;
/// A follower can be compared while it lags by up to this many checkpoints.
constexpr std::size_t checkpoints_max = 1'024;
/// If all voters differ, each leader is in the minority, so transfers must be rare.
constexpr std::uint64_t minority_transfer_interval_ms = 60'000;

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
  if (interval_ms == 0)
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
    const bool differs = *own != reported->hash;
    const auto* known = find(report.from);
    // A match at an earlier index doesn't show that the difference is gone.
    if (known == nullptr || (differs ? !known->differs : reported->index >= known->index))
      comparisons_[report.from.id] = {report.from, differs, reported->index};
    return;
  }
}

const hash_comparer::comparison* hash_comparer::find(const raft::replica& peer) const {
  const auto found = comparisons_.find(peer.id);
  return found != comparisons_.end() && found->second.replica == peer ? &found->second : nullptr;
}

// -- the minority ---------------------------------------------------------------------------------

std::optional<bool> hash_comparer::result_for(const raft::replica& peer) const {
  const auto* compared = find(peer);
  if (compared == nullptr
      || compared->differs
           == (node_.local_replica().condition_of_peer(peer.id) == replica_condition::diverged))
    return std::nullopt;
  // An earlier match is no confirmation, because the leader's own data may have diverged since.
  const bool is_confirmed = raft::is_quorum(
    node_.core().active_config(), [&](const raft::replica& voter) {
      const auto* other = find(voter);
      return voter == node_.self()
             || (other != nullptr && !other->differs && other->index >= compared->index);
    });
  return is_confirmed ? std::optional{compared->differs} : std::nullopt;
}

bool hash_comparer::accept_result(const raft::envelope& message) {
  const auto status = node_.core().current_status();
  if (message.sender_term != status.current_term || message.from.id != status.leader
      || status.role == raft::role_kind::leader)
    return false;
  const bool differs = *message.is_receiver_diverged;
  return !std::exchange(node_.local_replica().is_diverged, differs) && differs;
}

bool hash_comparer::is_transfer_due() const {
  return node_.now_ms() >= next_transfer_ms_
         && raft::is_quorum(node_.core().active_config(), [this](const raft::replica& voter) {
              const auto* compared = find(voter);
              return compared != nullptr && compared->differs;
            });
}

std::vector<node_id> hash_comparer::start_transfer(std::vector<node_id> candidates) {
  const auto may_agree = [this](node_id id) {
    return comparisons_.count(id) == 0 || !comparisons_.at(id).differs;
  };
  candidates.erase(std::remove_if(candidates.begin(), candidates.end(), may_agree),
                   candidates.end());
  if (!candidates.empty())
    next_transfer_ms_ = node_.now_ms() + minority_transfer_interval_ms;
  return candidates;
}

// -- reporting ------------------------------------------------------------------------------------

std::map<std::string, log_index> hash_comparer::diverged_replicas() const {
  std::map<std::string, log_index> out;
  for (const auto& [id, found] : comparisons_)
    if (const auto* row = found.differs ? node_.state().nodes().find(id) : nullptr;
        row != nullptr && raft::has_replica(node_.core().active_config(), found.replica))
      out.emplace(row->name, found.index);
  return out;
}

error hash_comparer::divergence() const {
  if (is_diverged())
    return make_error(
      errc::state_diverged,
      "The data of " + node_.settings().name
        + " differs from the data of a majority of the members, so this node serves no requests.");
  if (!node_.has_log())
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
  append_counter(out, base::metric::local_state_diverged, is_diverged() ? 1U : 0U);
  append_counter(out, base::metric::state_hash_comparisons_total, comparison_count_);
}

} // namespace quorate::driver
