#include "runtime/backup/restored.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/storage/recovery.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::backup {

namespace {

/// An upper bound on the sustained write rate of any cluster.
constexpr std::uint64_t writes_per_ms_max = 1'000;

/// Returns the revision jump for a snapshot without a timestamp. The jump grows with the current
/// date, so that a later restore starts at a higher revision than an earlier restore. Until 2028
/// the jump grows as fast as in release 0.3.0, and afterwards ten times slower. That keeps
/// revisions within 14 digits, the precision of Lua's cjson library, until 2039.
std::uint64_t undated_revision_jump(std::uint64_t now_ms) noexcept {
  constexpr std::uint64_t start_of_2026_ms = 1'767'225'600'000;
  constexpr std::uint64_t start_of_2028_ms = 1'830'297'600'000;
  const auto fast_ms = std::clamp(now_ms, start_of_2026_ms, start_of_2028_ms) - start_of_2026_ms;
  const auto slow_ms = now_ms - std::min(now_ms, start_of_2028_ms);
  return fast_ms * writes_per_ms_max + slow_ms * (writes_per_ms_max / 10);
}

/// Returns a hash that identifies the backup. A copy has another hash, so that neither a copy nor a
/// replacement joins the other.
std::uint64_t hash_of(const file_header& header, bool as_copy) {
  base::hasher sum;
  for (const auto x : {header.source_metadata.cluster.high, header.source_metadata.cluster.low,
                       header.source_metadata.applied_index.value,
                       header.source_metadata.state_hash, header.created_ms})
    sum.add(x);
  if (as_copy)
    sum.add(std::uint64_t{1});
  return sum.value();
}

result<membership::nodes_config> make_nodes_config(const file_header& header,
                                                   const machine::machine& state,
                                                   const first_node_options& node) {
  const auto& name = node.cluster_name.empty() ? header.source_metadata.cluster_name
                                               : node.cluster_name;
  if (node.name.empty() || node.name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a node name must have 1 to 255 bytes.");
  // The running node raises the level later, unless an option pins it.
  auto versions = membership::this_build;
  versions.format = versions.feature_level = std::max(header.source_metadata.feature_level,
                                                      membership::feature_level_min);
  const membership::initial_member founder{node.name, node.address, node.storage,
                                           boot_number{node.boot_count, node.boot_nonce}, versions};
  auto policy = state.nodes().policy();
  if (policy.target_members < node.initial_node_count)
    policy.target_members = node.initial_node_count | (policy.allow_even ? 0U : 1U);
  const auto first = membership::make_bootstrap_delta({node.cluster, name}, founder, policy);
  if (!first)
    return first.error();
  membership::nodes_config config;
  if (auto done = config.apply(*first); !done)
    return done.error();
  auto table = config.to_table();
  table.log_time_ms = state.log_time_ms();
  auto& transition = table.history.back();
  transition.log_time_ms = table.log_time_ms;
  transition.op = base::restore_op_id(hash_of(header, node.is_copy));
  const auto source = header.is_etcd_snapshot
                        ? "a snapshot of etcd"
                        : "a backup of cluster " + header.source_metadata.cluster_name + " ("
                            + to_string(header.source_metadata.cluster) + ')';
  transition.why = (node.is_copy ? "copied from " : "restored from ") + source + " at revision "
                   + std::to_string(header.source_metadata.store_revision.value);
  return membership::nodes_config::load(table);
}

} // namespace

std::uint64_t restore_revision_jump(const file_header& header, std::uint64_t now_ms) noexcept {
  if (header.is_etcd_snapshot && header.created_ms == 0)
    return machine::recovery_revision_jump + undated_revision_jump(now_ms);
  const auto age_ms = now_ms - std::min(now_ms, header.created_ms);
  return machine::recovery_revision_jump + age_ms * writes_per_ms_max;
}

revision revision_after_restore(const file_header& header,
                                const first_node_options& node) noexcept {
  const auto jump = node.no_writes_since_backup ? 0 : restore_revision_jump(header, node.now_ms);
  return revision{header.source_metadata.store_revision.value + jump};
}

fingerprint new_cluster_fingerprint(const file_header& header, std::uint64_t random_bits,
                                    bool as_copy) {
  return base::restored_fingerprint(hash_of(header, as_copy), random_bits);
}

result<void> check_feature_level(const file_header& header) {
  if (header.source_metadata.feature_level <= membership::this_build.feature_level)
    return {};
  return make_error(errc::feature_level_too_low,
                    "the backup is from a cluster at feature level "
                      + std::to_string(header.source_metadata.feature_level)
                      + ": use a newer build.");
}

result<machine::machine> finish_loading(const file_header& header,
                                        machine::snapshot_loader& loader) {
  auto out = loader.finish({header.source_metadata.applied_index, term{1}});
  if (out && out->state_hash() != header.source_metadata.state_hash)
    return make_error(errc::malformed,
                      "the backup's content doesn't match the state of the node that produced it.");
  return out;
}

result<storage::write_batch> make_restore_batch(
  const file_header& header, machine::machine& state, const first_node_options& node,
  const std::function<result<void>(raft::snapshot&)>& write_snapshot) {
  auto nodes = make_nodes_config(header, state, node);
  if (!nodes)
    return nodes.error();
  nodes->check_invariants();
  const auto jump = restore_revision_jump(header, node.now_ms);
  auto snapshot = std::make_shared<raft::snapshot>();
  snapshot->last = {log_index{header.source_metadata.applied_index.value + jump}, term{1}};
  snapshot->config = nodes->configuration();
  state.reset_for_new_cluster(std::move(*nodes), snapshot->last,
                              revision_after_restore(header, node).value
                                - header.source_metadata.store_revision.value);
  for (const auto& write : node.initial_writes)
    state.put_initial_key(write);
  if (auto written = write_snapshot(*snapshot); !written)
    return written.error();

  storage::write_batch out;
  out.sequence = storage::write_sequence{1};
  out.identity = storage::marker{1,          node.name,      node.storage, node.cluster,
                                 node_id{1}, node.boot_count};
  out.state = {snapshot->last.entry_term, {}, snapshot->last.index};
  out.image = std::move(snapshot);
  out.image_replaces_log = true;
  return out;
}

std::optional<earlier_restoration> find_earlier_restoration(const file_header& header,
                                                            const storage::recovered& disk,
                                                            const membership::nodes_config& nodes) {
  for (const bool as_copy : {false, true})
    if (nodes.find_transition_by_op(base::restore_op_id(hash_of(header, as_copy))) != nullptr)
      return earlier_restoration{
        nodes.identity().name,
        !storage::has_only_initial_snapshot(disk.state, disk.image, disk.entries), as_copy};
  return std::nullopt;
}

} // namespace quorate::backup
