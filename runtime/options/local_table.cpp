// The option table of an in-process cluster. These options have no command-line form.
#include "runtime/base/limits.hpp"
#include "runtime/options/shared_rows.hpp"

namespace quorate {

membership_policy local_cluster_options::local_policy() {
  membership_policy policy;
  policy.stabilization_ms = 50;
  policy.pairing_wait_ms = 100;
  policy.replace_after_ms = 1'000;
  policy.leader_settle_ms = 300;
  policy.eviction_budget = 3;
  policy.eviction_window_ms = 5'000;
  policy.transition_timeout_ms = 5'000;
  return policy;
}

namespace options {

namespace {

using local_option_specs = std::vector<option_spec<local_cluster_options>>;

local_option_specs all_local_cluster_options() {
  constexpr std::uint64_t nodes_max = 10'000;
  return {
    option<&local_cluster_options::cluster_name>(
      {"cluster-name", "cluster_name", "The cluster's name."},
      text_length_rule(1, limits::name_bytes_max)),
    option<&local_cluster_options::nodes>(
      {"nodes", "nodes", "The number of nodes to start initially."},
      count_range_rule(0, nodes_max)),
    tick_option<local_cluster_options>(),
    election_ticks_option<local_cluster_options>(),
    heartbeat_option<local_cluster_options>(),
    snapshot_entries_option<local_cluster_options>(),
    snapshot_log_ratio_option<local_cluster_options>(),
    disk_reserve_option<local_cluster_options>(),
    memory_limit_option<local_cluster_options>(),
    deadline_option<local_cluster_options>("The timeout of client and operator requests."),
    option<&local_cluster_options::worker_threads>(
      {"worker-threads", "worker_threads", "The number of actor threads."},
      count_range_rule(0, limits::worker_threads_max)),
    work_lease_option<local_cluster_options>(),
  };
}

} // namespace

template <>
const std::vector<option_spec<local_cluster_options>>& table() {
  static const auto found = all_local_cluster_options();
  return found;
}

result<void> check_consistency(const local_cluster_options& x,
                               const option_name_formatter& name_of) {
  if (x.make_storage && !x.data_dir.empty())
    return conflict_error(name_of("make_storage") + ": either that or " + name_of("data_dir")
                          + '.');
  return check_procedures(x.procedures);
}

} // namespace options

} // namespace quorate
