#include "runtime/backup/restored.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/storage/recovery.hpp"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

namespace quorate::backup {

namespace {

/// More revisions than any cluster makes in the long run.
constexpr std::uint64_t writes_per_ms_max = 1'000;

/// The jump for a snapshot that doesn't record when it was saved. It grows with the date, so that a
/// later restore starts above an earlier one. Until 2028 it grows at the rate of release 0.3.0, and
/// then at a tenth of that, which keeps revisions within the 14 digits of Lua's cjson until 2039.
std::uint64_t undated_jump(std::uint64_t now_ms) noexcept {
  constexpr std::uint64_t start_of_2026_ms = 1'767'225'600'000;
  constexpr std::uint64_t start_of_2028_ms = 1'830'297'600'000;
  const auto fast_ms = std::clamp(now_ms, start_of_2026_ms, start_of_2028_ms) - start_of_2026_ms;
  const auto slow_ms = now_ms - std::min(now_ms, start_of_2028_ms);
  return fast_ms * writes_per_ms_max + slow_ms * (writes_per_ms_max / 10);
}

/// A number that tells this backup from all others.
std::uint64_t hash_of(const head& from) {
  base::hasher sum;
  for (const auto x : {from.facts.cluster.high, from.facts.cluster.low, from.facts.applied.value,
                       from.facts.state_hash, from.made_ms})
    sum.add(x);
  return sum.value();
}

result<machine::machine> state_in(const head& from, std::string_view image) {
  if (from.facts.feature_level > membership::this_build.feature_level)
    return make_error(errc::feature_level_too_low, "the backup is from a cluster at feature level "
                                                     + std::to_string(from.facts.feature_level)
                                                     + ": use a newer build.");
  auto out = machine::machine::load(image, {from.facts.applied, term{1}});
  if (out && out->state_hash() != from.facts.state_hash)
    return make_error(errc::malformed,
                      "the backup's content doesn't match the state of the node that produced it.");
  return out;
}

result<membership::nodes_config> nodes_for(const head& from, const machine::machine& state,
                                           const first_node& as) {
  const auto& name = as.cluster_name.empty() ? from.facts.cluster_name : as.cluster_name;
  if (as.name.empty() || as.name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a node name must have 1 to 255 bytes.");
  // Its level rises again when the node starts, unless an option keeps it there.
  auto versions = membership::this_build;
  versions.feature_level = from.facts.feature_level;
  const membership::founder founder{as.name, as.address, as.storage,
                                    boot_number{as.boots, as.nonce}, membership::told(versions)};
  auto policy = state.nodes().policy();
  if (policy.target_members < as.initial_node_count)
    policy.target_members = as.initial_node_count | (policy.allow_even ? 0U : 1U);
  const auto first = membership::make_provision({as.cluster, name}, founder, policy);
  if (!first)
    return first.error();
  membership::nodes_config founded;
  if (auto done = founded.apply(*first); !done)
    return done.error();
  auto table = founded.table();
  table.log_time_ms = state.log_time_ms();
  auto& told = table.history.back();
  told.log_time_ms = table.log_time_ms;
  told.op = base::restoration_of(hash_of(from));
  const auto source = from.is_of_etcd ? "a snapshot of etcd"
                                      : "a backup of cluster " + from.facts.cluster_name + " ("
                                          + to_string(from.facts.cluster) + ')';
  told.why = "restored from " + source + " at revision " + std::to_string(from.facts.store.value);
  return membership::nodes_config::load(table);
}

} // namespace

std::uint64_t skipped(const head& from, std::uint64_t now_ms) noexcept {
  if (from.is_of_etcd && from.made_ms == 0)
    return machine::revisions_skipped + undated_jump(now_ms);
  const auto age_ms = now_ms - std::min(now_ms, from.made_ms);
  return machine::revisions_skipped + age_ms * writes_per_ms_max;
}

revision first_revision(const head& from, const first_node& as) noexcept {
  const auto skips = as.nothing_followed ? 0 : skipped(from, as.now_ms);
  return revision{from.facts.store.value + skips};
}

fingerprint new_cluster(const head& from, std::uint64_t drawn) {
  return base::restored_from(hash_of(from), drawn);
}

result<storage::write_batch> restored(const head& from, std::string image, const first_node& as) {
  auto state = state_in(from, image);
  if (!state)
    return state.error();
  std::string{}.swap(image); // Frees its memory before the next one is made.
  return restored(from, std::move(*state), as);
}

result<storage::write_batch> restored(const head& from, machine::machine state,
                                      const first_node& as) {
  auto nodes = nodes_for(from, state, as);
  if (!nodes)
    return nodes.error();
  nodes->check_all();
  const auto skips = skipped(from, as.now_ms);
  auto snapshot = std::make_shared<raft::snapshot>();
  snapshot->last = {log_index{from.facts.applied.value + skips}, term{1}};
  snapshot->config = nodes->configuration();
  state.begin_cluster(std::move(*nodes), snapshot->last,
                      first_revision(from, as).value - from.facts.store.value);
  snapshot->image = shared_bytes{state.image()};

  storage::write_batch out;
  out.sequence = storage::write_sequence{1};
  out.identity = storage::marker{1, as.name, as.storage, as.cluster, node_id{1}, as.boots};
  out.state = {snapshot->last.entry_term, {}, snapshot->last.index};
  out.image = std::move(snapshot);
  out.image_replaces_log = true;
  return out;
}

std::optional<earlier_restoration> restored_before(const head& from,
                                                   const storage::recovered& disk) {
  if (disk.image == nullptr)
    return std::nullopt;
  const auto state = machine::machine::load(disk.image->image.view(), disk.image->last);
  if (!state || state->nodes().find_op(base::restoration_of(hash_of(from))) == nullptr)
    return std::nullopt;
  return earlier_restoration{state->nodes().identity().name,
                             !storage::is_unused(disk.state, disk.image, disk.entries)};
}

} // namespace quorate::backup
