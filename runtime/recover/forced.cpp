#include "runtime/recover/forced.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/recover/losses.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>

namespace quorate::recover {

namespace {

/// "recover" in ASCII. Distinguishes a recovery's op id from the random ids of operator requests.
constexpr std::uint64_t recovery_op_id_tag = 0x00726563'6f766572ULL;

constexpr std::size_t confirmation_hex_digits = 8;

/// Hashes all the state that the operator's confirmation refers to.
std::uint64_t disk_state_digest(const examined_disk& from) {
  base::hasher sum;
  for (const auto field :
       {from.identity.storage.high, from.identity.storage.low, from.identity.cluster.high,
        from.identity.cluster.low, std::uint64_t{from.identity.id.value}, from.identity.boots,
        from.raft_hard_state.current_term.value,
        std::uint64_t{from.raft_hard_state.voted_for.id.value}, from.summary.commit.value,
        from.summary.last.value, from.summary.last_term.value, from.summary.snapshot.value,
        from.log_floor.version.value, from.replayed_state->state_hash()})
    sum.add(field);
  return sum.value();
}

op_id recovery_op_id(const examined_disk& from) {
  return {recovery_op_id_tag, disk_state_digest(from)};
}

std::string format_confirmation_phrase(const std::string& cluster_name, const op_id& op) {
  constexpr std::size_t digits_before = 16; // Skips the hex digits of `recovery_op_id_tag`.
  return cluster_name + '-' + to_string(op).substr(digits_before, confirmation_hex_digits);
}

/// Returns true if the node stays registered after the recovery. Besides the survivor, parked nodes
/// stay, so that they remain parked as the operator intended.
bool is_node_kept_in_recovery(const node_record& row, node_id survivor_id) {
  return row.id == survivor_id || row.state == node_state::standby;
}

/// Returns the config version after the recovery. A node rejects configs from before it last
/// dropped its log, so the result also exceeds the version recorded at that time in `log_floor`
/// (docs/internals/adr/0003). The versions of dropped entries aren't reused.
config_version version_after_recovery(const examined_disk& from) {
  const auto last_in_log = from.replayed_state->nodes().version().value
                           + from.dropped.membership_changes;
  return config_version{std::max(last_in_log, from.log_floor.version.value) + 1};
}

/// Returns the next term, so that the new snapshot is newer than any entry that this disk could
/// have seen.
term term_after_recovery(const examined_disk& from) {
  return term{from.raft_hard_state.current_term.value + 1};
}

/// Returns the nodes that the recovery removes, voters first.
std::vector<named_node> nodes_to_remove(const examined_disk& from) {
  std::vector<named_node> out;
  for (const bool voter : {true, false})
    for (const auto& [id, row] : from.replayed_state->nodes().rows())
      if ((row.state == node_state::member) == voter
          && !is_node_kept_in_recovery(row, from.summary.id))
        out.push_back({id, row.name});
  return out;
}

transition recovery_transition(const examined_disk& from, config_version version) {
  const auto& nodes = from.replayed_state->nodes();
  const auto removed = nodes_to_remove(from);
  transition out;
  out.version = version;
  out.event = lifecycle_event::reconfigure;
  out.by = initiator::operator_;
  out.op = recovery_op_id(from);
  const auto reason = from.dropped.first ? "the log was dropped from entry "
                                             + std::to_string(from.dropped.first.value)
                                         : "a majority was lost for good";
  out.why = reason + ": recovered by force from " + from.summary.name;
  out.log_time_ms = from.replayed_state->log_time_ms();
  for (const auto& each : removed)
    out.nodes.push_back(each.id);
  const bool moved = nodes.find(from.summary.id)->state != node_state::member;
  // If no node is removed, the recovery only ends joint consensus, so name the survivor.
  if (moved || removed.empty())
    out.nodes.insert(out.nodes.begin(), from.summary.id);
  out.node = out.nodes.front();
  out.from = to_string(nodes.position_of(out.node));
  out.to = to_string(out.node == from.summary.id ? membership::position::member_voter
                                                 : membership::position::removed);
  return out;
}

template <class T>
void push_bounded(std::vector<T>& ring, T value, std::size_t size_max) {
  ring.push_back(std::move(value));
  if (ring.size() > size_max)
    ring.erase(ring.begin(), ring.end() - static_cast<std::ptrdiff_t>(size_max));
}

membership::nodes_table nodes_table_after_recovery(const examined_disk& from,
                                                   const fingerprint& fresh) {
  auto table = from.replayed_state->nodes().to_table();
  auto done = recovery_transition(from, version_after_recovery(from));
  table.version = done.version;
  table.identity.cluster = fresh;
  table.next_id = std::max(table.next_id, from.next_id_after_dropped);
  table.outgoing.clear();
  table.log_time_ms = std::max(table.log_time_ms, done.log_time_ms);
  for (const auto& each : nodes_to_remove(from))
    push_bounded(table.tombstones, membership::tombstone{each.id, each.name, done.why},
                 limits::node_tombstones_max);
  std::vector<node_record> rows;
  table.labels.clear();
  for (auto& row : table.rows) {
    if (!is_node_kept_in_recovery(row, from.summary.id))
      continue;
    if (row.id == from.summary.id && row.state != node_state::member) {
      row.state = node_state::member;
      row.learner = false;
      row.since = done.version;
      row.why = done.event;
      row.by = done.by;
    }
    if (const auto& labels = from.replayed_state->nodes().labels_of(row.id); labels.node)
      table.labels.push_back(labels);
    rows.push_back(std::move(row));
  }
  table.rows = std::move(rows);
  push_bounded(table.history, std::move(done), limits::transition_history_max);
  return table;
}

std::string format_nodes(const std::vector<named_node>& nodes) {
  std::string out;
  for (const auto& each : nodes)
    out += (out.empty() ? "" : ", ") + each.name + " (" + to_string(each.id) + ')';
  return out;
}

std::vector<std::string> describe_recovery_steps(const plan& planned) {
  const auto& from = planned.from;
  std::vector<std::string> out;
  out.push_back("Cluster " + from.cluster_name
                + " gets a new fingerprint: surviving nodes of the old cluster, "
                + to_string(from.cluster) + ", are rejected as foreign from then on.");
  out.push_back(
    from.name + " (" + to_string(from.id) + ") becomes its only voter, with "
    + std::to_string(from.keys) + " keys at revision " + std::to_string(from.store.value)
    + (planned.dropped.first ? ", no sessions" : ", all sessions") + ", and everything up to entry "
    + std::to_string(from.store_index.value_or(from.last).value) + '.');
  if (planned.dropped.first)
    out.emplace_back("Sessions and auth tokens are discarded, so that no client retries a dropped "
                     "write automatically. Node ids that dropped entries assigned aren't reused.");
  if (!planned.removed.empty())
    out.push_back("Removed: " + format_nodes(planned.removed)
                  + ". They rejoin with empty directories and new ids.");
  if (!planned.parked.empty())
    out.push_back("Parked as before: " + format_nodes(planned.parked)
                  + ". They come back with empty directories, under the same names, and stay "
                    "parked.");
  out.push_back("The nodes config goes from version " + std::to_string(from.version.value) + " to "
                + std::to_string(planned.version.value) + ", the term from "
                + std::to_string(from.current_term.value) + " to "
                + std::to_string(planned.current_term.value) + '.');
  return out;
}

} // namespace

std::string confirmation_phrase(const examined_disk& from) {
  QUORATE_CHECK(from.replayed_state.has_value(), to_string(from.summary.unusable));
  return format_confirmation_phrase(from.summary.cluster_name, recovery_op_id(from));
}

plan make_recovery_plan(const examined_disk& from) {
  plan out;
  out.from = from.summary;
  out.phrase = confirmation_phrase(from);
  out.version = version_after_recovery(from);
  out.current_term = term_after_recovery(from);
  out.removed = nodes_to_remove(from);
  for (const auto& [id, row] : from.replayed_state->nodes().rows())
    if (row.state == node_state::standby && id != from.summary.id)
      out.parked.push_back({id, row.name});
  out.dropped = from.dropped;
  if (const auto last_kept = from.replayed_state->applied().index;
      from.summary.commit < last_kept) {
    out.forced_first = log_index{from.summary.commit.value + 1};
    out.forced_last = last_kept;
  }
  out.losses = describe_recovery_losses(from);
  out.steps = describe_recovery_steps(out);
  if (from.replayed_state->store().has_history())
    out.steps.push_back(
      "Revisions continue at "
      + std::to_string(out.from.store.value + machine::recovery_revision_jump)
      + ", because clients may have seen writes that this node lacks. Earlier revisions "
        "are compacted.");
  return out;
}

std::optional<config_version> find_earlier_recovery(const examined_disk& from,
                                                    const std::string& phrase) {
  QUORATE_CHECK(from.replayed_state.has_value(), to_string(from.summary.unusable));
  const auto& nodes = from.replayed_state->nodes();
  const auto& history = nodes.history();
  const auto done = std::find_if(history.rbegin(), history.rend(), [&](const transition& x) {
    return x.op.high == recovery_op_id_tag
           && format_confirmation_phrase(nodes.identity().name, x.op) == phrase;
  });
  return done != history.rend() ? std::optional{done->version} : std::nullopt;
}

result<storage::write_batch> make_recovery_batch(examined_disk from, const fingerprint& fresh,
                                                 const snapshot_writer& write_snapshot) {
  QUORATE_CHECK(from.replayed_state.has_value(), to_string(from.summary.unusable));
  QUORATE_CHECK(fresh && fresh != from.identity.cluster, to_string(fresh));
  auto nodes = membership::nodes_config::load(nodes_table_after_recovery(from, fresh));
  if (!nodes)
    return nodes.error();
  nodes->check_invariants();
  auto snapshot = std::make_shared<raft::snapshot>();
  snapshot->last = {log_index{from.summary.last.value + 1}, term_after_recovery(from)};
  snapshot->config = nodes->configuration();
  auto& state = *from.replayed_state;
  // A retained session would let its client retry the very write that failed.
  if (from.dropped.first)
    state.reset_for_new_cluster(std::move(nodes).value(), snapshot->last,
                                machine::recovery_revision_jump);
  else
    state.force_nodes_config(std::move(nodes).value(), snapshot->last);
  if (const auto written = write_snapshot(state, *snapshot); !written)
    return written.error();

  storage::write_batch out;
  out.sequence = storage::write_sequence{1};
  out.identity = from.identity;
  out.identity->cluster = fresh;
  out.state = {snapshot->last.entry_term, {}, snapshot->last.index};
  out.image = std::move(snapshot);
  out.image_replaces_log = true;
  return out;
}

} // namespace quorate::recover
