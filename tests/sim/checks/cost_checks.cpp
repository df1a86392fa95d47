#include "tests/sim/checks/cost_checks.hpp"

#include "runtime/machine/memory.hpp"
#include "runtime/raft/log.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

/// Applying entries, new reads and unfinished reads each have a budget.
constexpr std::uint64_t budgets_per_step = 3;
/// The searches for one schedule can't be split. The longest search is for a rule that never
/// matches.
constexpr std::uint64_t steps_of_one_schedule_max = 50'000;

} // namespace

void cost_checks::check_step(const process& node, const base::measured_work& work,
                             const driver::effects& effects) {
  const auto& options = node.options;
  const auto budget = budgets_per_step * options.keys_per_loop_iteration;
  // A read of one key is outside the budget, like the decoding of its request.
  require(work.keys <= budget + largest_.keys + effects.replies.size(),
          "a step visits no more keys than its budget allows", options.name, "visited", work.keys,
          "budget", budget);
  require(work.bytes <= budget * base::work_budget::bytes_per_key + largest_.bytes,
          "a step produces no more bytes than its budget allows", options.name, "produced",
          work.bytes);
  require(work.schedule_steps <= queues::work_per_step_max + steps_of_one_schedule_max,
          "a step computes no more occurrences than its budget allows", options.name, "steps",
          work.schedule_steps);
  if (largest_.write_memory_bytes != 0 && node.node->state_machine() != nullptr)
    check_memory(node);
}

void cost_checks::check_files(const process& node) const {
  // Each peer may be receiving another snapshot. The other files are the newest snapshot, and those
  // that the node writes, receives, installs, loads or serves as a download.
  constexpr std::size_t own_files_max = 8;
  require(node.core() == nullptr || !node.node->is_active() || node.node->has_announced_shutdown()
            || node.files.file_count() <= own_files_max + node.core()->peers().size(),
          "a node releases its snapshot files", node.options.name, "has", node.files.file_count());
}

void cost_checks::check_memory(const process& node) {
  const auto& state = *node.node->state_machine();
  largest_snapshot_bytes_ = std::max<std::uint64_t>(largest_snapshot_bytes_,
                                                    state.estimated_snapshot_bytes());
  const auto limit = node.options.memory_limit_bytes;
  const auto bound = limit + node.options.consensus.uncommitted_bytes_max / 4
                     + largest_.write_memory_bytes;
  // The applied membership decides, also on a learner that replays entries from before its
  // admission.
  const bool counts_once = (node.options.consensus.has_paged_disk
                            || node.options.versions.has_custom_storage)
                           && machine::memory_model_of(state.nodes())
                                == machine::memory_model::allocated;
  const auto& store = state.store();
  const auto used = counts_once ? store.allocated_bytes()
                                : machine::estimate_memory(store.size(), store.key_value_bytes());
  if (node.core()->current_status().role == raft::role_kind::leader)
    check_leader(node, counts_once, used);
  require(used <= bound, "the data exceeds the memory limit only by the pending writes",
          node.options.name, "used", used, "limit", limit);
}

void cost_checks::check_leader(const process& node, bool counts_once, std::uint64_t used) {
  const auto& state = *node.node->state_machine();
  const auto now = node.core()->current_status();
  auto& before = leaders_[node.index];
  if (before.counts_once && !counts_once && before.term == now.current_term
      && before.store == state.store().current_revision())
    require(used < node.options.memory_limit_bytes, "no membership change makes the store full",
            node.options.name, "used", used);
  before.counts_once = counts_once;
  before.term = now.current_term;
  before.store = state.store().current_revision();
  for (const auto& peer : node.core()->peers())
    if (peer.match < now.snapshot_index)
      before.snapshot_with_lagging_peer = now.snapshot_index;
}

/// The applied log consists of the entries that the last snapshot retained, those that make the
/// next snapshot due, and those applied while that snapshot is taken and written. A failed
/// attempt adds the entries of that attempt and of its backoff.
void cost_checks::check_log(const process& node) const {
  if (largest_.write_memory_bytes == 0 || !node.running() || node.node->state_machine() == nullptr)
    return;
  const auto& options = node.options;
  const auto applied = node.node->state_machine()->applied().index;
  std::uint64_t bytes = 0;
  std::uint64_t failed_attempts = 0;
  const auto& stored = node.disk.durable_state().entries();
  for (const auto& entry : stored) {
    bool is_in_backoff = false;
    for (const auto& backoff : node.snapshot_backoffs) {
      is_in_backoff |= backoff.after < entry.index && entry.index <= backoff.last;
      failed_attempts += backoff.after == entry.index ? 1 : 0;
    }
    if (entry.index <= applied && !is_in_backoff)
      bytes += raft::approximate_entry_bytes(entry);
  }
  const auto retained = std::max(
    {options.log_memory_bytes_min, largest_snapshot_bytes_ / 4, options.snapshot_log_bytes / 2});
  const auto due = std::max(options.snapshot_log_bytes,
                            options.snapshot_log_ratio * largest_snapshot_bytes_);
  const auto meanwhile = largest_snapshot_bytes_ / 4 + 2 * options.consensus.uncommitted_bytes_max;
  // A leader's paged disk also keeps the log since the previous snapshot for a lagging peer.
  const auto led = leaders_.find(node.index);
  const bool has_served_lagging_peer = led != leaders_.end() && !stored.empty()
                                       && stored.front().index
                                            <= led->second.snapshot_with_lagging_peer;
  const std::uint64_t intervals = options.consensus.has_paged_disk && has_served_lagging_peer ? 2
                                                                                              : 1;
  require(bytes <= retained + intervals * (due + meanwhile) + failed_attempts * meanwhile,
          "the log is bounded in bytes", options.name, "has", bytes, "retained", retained, "due at",
          due, "meanwhile", meanwhile);
}

} // namespace quorate::sim
