// Checks the options of `local_cluster`, and converts those of all public classes.
#include "quorate/options.hpp"

#include "actors/node/procedures.hpp"
#include "actors/process/settings.hpp"
#include "actors/queues/zones.hpp"
#include "platform/process_memory.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <string>
#include <type_traits>

namespace quorate {

result<void> local_cluster_options::validate() const {
  if (auto valid = options::validate_options(*this, options::member_name_of<local_cluster_options>);
      !valid)
    return valid;
  return membership::validate(policy);
}

namespace api {

namespace {

std::uint64_t in_ms(std::chrono::milliseconds x) {
  return static_cast<std::uint64_t>(x.count());
}

template <class Options>
std::uint64_t election_timeout_ms(const Options& from) {
  return from.election_ticks * in_ms(from.tick);
}

/// How long an answer may take, where the network is in between, before a client looks for another
/// leader: half of what an election takes.
constexpr std::uint64_t attempt_ms_max = 500;
/// Between attempts: a part of what an election takes.
constexpr std::uint64_t backoff_ms_max = 100;

/// Asked once: a process may have a hundred thousand nodes, and the system answers by files.
std::uint64_t memory_for_data() {
  static const auto out = machine::default_memory_limit(platform::process_memory_limit_bytes());
  return out;
}

void suit_network(client_side::caller_options& x) {
  x.attempt_timeout_ms = attempt_ms_max;
  x.reliable_transport = true;
  x.backoff_ms_max = backoff_ms_max;
}

} // namespace

template <class Options>
driver::options driver_options(const Options& from) {
  driver::options to;
  to.cluster_name = from.cluster_name;
  to.tick_ms = in_ms(from.tick);
  to.consensus.election_ticks = from.election_ticks;
  to.consensus.heartbeat_ticks = std::max(1U, from.election_ticks / 5);
  // Few nodes share a network, and each has its own clock: half the spread splits few elections.
  if constexpr (std::is_same_v<Options, node_options>)
    to.consensus.election_jitter_ticks = std::max(2U, from.election_ticks / 2);
  to.heartbeat_ms = in_ms(from.heartbeat);
  to.join_backoff_ms_min = to.heartbeat_ms;
  to.join_backoff_ms_max = 10 * to.heartbeat_ms;
  to.discovery_timeout_ms = 2 * election_timeout_ms(from);
  to.controller_report_interval_ms = 2 * to.tick_ms;
  to.snapshot_entries = from.snapshot_entries;
  to.snapshot_log_ratio = from.snapshot_log_ratio;
  to.memory_limit_bytes = from.memory_limit_bytes != 0 ? from.memory_limit_bytes
                                                       : memory_for_data();
  to.queues.time_zones = api::find_time_zone;
  to.procedures = wrap_procedures(from.procedures);
  to.procedures_without_retry = non_retryable_procedure_names(from.procedures);
  if constexpr (std::is_same_v<Options, node_options>) {
    to.has_plaintext_port = !from.tls.wanted() && from.tls_secret_file.empty()
                            && !from.peer_tls.wanted();
    to.archive.retention_ms = in_ms(from.history_on_disk);
    to.history_age_ms_max = in_ms(from.history_age_max);
    to.handover_timeout_ms = in_ms(from.handover_timeout);
  } else {
    to.handover_timeout_ms = in_ms(from.deadline);
  }
  return to;
}

template <class Options>
membership::controller_settings controller_settings(const Options& from) {
  membership::controller_settings to;
  to.liveness_window_ms = std::max(3 * in_ms(from.heartbeat), election_timeout_ms(from));
  to.leader_transfer_timeout_ms = election_timeout_ms(from);
  return to;
}

template <class Options>
client_side::caller_options caller_options(const Options& from) {
  client_side::caller_options to;
  to.deadline_ms = in_ms(from.deadline);
  to.attempt_timeout_ms = std::max<std::uint64_t>(5 * election_timeout_ms(from), 100);
  if constexpr (std::is_same_v<Options, node_options>)
    suit_network(to);
  return to;
}

client_side::caller_options caller_options(const remote_options& from) {
  client_side::caller_options to;
  to.nodes = from.addresses;
  to.deadline_ms = in_ms(from.deadline);
  suit_network(to);
  return to;
}

template driver::options driver_options(const local_cluster_options&);
template driver::options driver_options(const node_options&);
template membership::controller_settings controller_settings(const local_cluster_options&);
template membership::controller_settings controller_settings(const node_options&);
template client_side::caller_options caller_options(const local_cluster_options&);
template client_side::caller_options caller_options(const node_options&);

} // namespace api

} // namespace quorate
