// Saves, loads and fully checks a nodes config, and builds the history record of a change.
#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/membership/labels.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/plan.hpp"

#include <algorithm>

namespace quorate::membership {

namespace {

template <class T>
std::vector<T> as_vector(const std::deque<T>& from) {
  return {from.begin(), from.end()};
}

} // namespace

void nodes_config::check_invariants() const {
  if (version_ == config_version{})
    return;
  QUORATE_CHECK(!members_.empty(), "version", version_.value);
  QUORATE_CHECK(ids_by_storage_.size() == rows_.size());
  std::uint64_t sum = 0;
  std::size_t members = 0;
  std::size_t learners = 0;
  std::size_t parked = 0;
  std::size_t lost = 0;
  for (const auto& [id, row] : rows_) {
    QUORATE_CHECK(id == row.id && id < next_id_, "node", id.value);
    QUORATE_CHECK(!row.learner || row.state == node_state::auto_join, "node", id.value);
    QUORATE_CHECK((row.lost || find_by_name(row.name) == &row)
                  && find_by_storage_id(row.storage) == &row);
    sum += base::hash_of(row) + digest_of(labels_of(id));
    members += row.state == node_state::member ? 1U : 0U;
    learners += row.learner ? 1U : 0U;
    parked += row.state == node_state::standby ? 1U : 0U;
    lost += row.lost ? 1U : 0U;
  }
  QUORATE_CHECK(ids_by_name_.size() + lost == rows_.size());
  QUORATE_CHECK(sum == rows_digest_, "version", version_.value);
  QUORATE_CHECK(members == members_.size() && learners == learners_.size()
                && parked == parked_count_);
}

const tombstone* nodes_config::find_tombstone(node_id id) const {
  const auto found = std::find_if(tombstones_.begin(), tombstones_.end(),
                                  [id](const tombstone& x) { return x.id == id; });
  return found != tombstones_.end() ? &*found : nullptr;
}

std::string nodes_config::name_or_id(node_id id) const {
  const auto* row = find(id);
  return row != nullptr ? row->name : to_string(id);
}

transition nodes_config::make_history_record(const delta& change,
                                             const std::vector<move>& moves) const {
  transition done;
  done.version = change.version();
  done.event = change.op.event;
  done.by = change.op.by;
  done.why = change.op.why;
  done.op = change.op.op;
  done.log_time_ms = change.log_time_ms;
  for (const auto& m : moves)
    if (m.id)
      done.nodes.push_back(m.id);
  // Some changes move no node, such as setting the target or leaving a joint change that only added
  // nodes.
  const bool moves_a_node = !moves.empty() && moves.front().id;
  done.node = moves_a_node ? moves.front().id : node_id{};
  done.from = moves_a_node ? to_string(moves.front().from) : "-";
  done.to = moves_a_node ? to_string(moves.front().to) : "-";
  return done;
}

nodes_table nodes_config::to_table() const {
  nodes_table out;
  out.version = version_;
  out.identity = identity_;
  out.policy = policy_;
  out.next_id = next_id_;
  for (const auto& [id, row] : rows_)
    out.rows.push_back(row);
  out.outgoing = outgoing_voters_;
  out.history = as_vector(history_);
  out.registrations = as_vector(registration_history_);
  out.tombstones = as_vector(tombstones_);
  out.evictions = as_vector(eviction_times_ms_);
  out.log_time_ms = log_time_ms_;
  out.pause = pause_;
  for (const auto& [id, labels] : labels_)
    out.labels.push_back(labels);
  if (!labels_.empty())
    out.format = format_with_labels;
  return out;
}

result<nodes_config> nodes_config::load(const nodes_table& from) {
  auto bad = [](const std::string& what) {
    return make_error(errc::malformed, "the nodes table " + what);
  };
  if (from.format != 1 && from.format != format_with_labels)
    return bad("has format " + std::to_string(from.format)
               + ", and this build knows formats 1 and 2");
  nodes_config out;
  for (const auto& row : from.rows) {
    if (!row.id || row.id >= from.next_id || out.find(row.id) != nullptr)
      return bad("has a row with an impossible id: " + to_string(row.id));
    if ((!row.lost && out.find_by_name(row.name) != nullptr)
        || out.find_by_storage_id(row.storage) != nullptr)
      return bad("has two rows with the name or storage of " + row.name);
    if (row.learner && row.state != node_state::auto_join)
      return bad("has a learner that isn't auto_join: " + to_string(row.id));
    out.put_row(row);
  }
  if (auto valid = check_labels(out, from.labels); !valid)
    return valid.error();
  for (const auto& labels : from.labels)
    out.put_labels(labels);
  if (out.members_.empty() && from.version != config_version{})
    return bad("has no member");
  for (const auto& voter : from.outgoing)
    if (!voter.id || voter.id >= from.next_id || !voter.storage)
      return bad("has an impossible outgoing voter: " + to_string(voter.id));
  if (from.version != config_version{})
    if (auto valid = validate(from.policy); !valid)
      return bad("has an impossible policy: " + valid.error().message);
  out.version_ = from.version;
  out.last_member_change_ = from.version;
  out.feature_level_ = out.feature_level_for_nodes(out.members_, out.learners_, {});
  out.identity_ = from.identity;
  out.policy_ = from.policy;
  out.next_id_ = from.next_id;
  out.log_time_ms_ = from.log_time_ms;
  out.pause_ = from.pause;
  out.outgoing_voters_ = from.outgoing;
  out.history_.assign(from.history.begin(), from.history.end());
  out.registration_history_.assign(from.registrations.begin(), from.registrations.end());
  out.tombstones_.assign(from.tombstones.begin(), from.tombstones.end());
  out.eviction_times_ms_.assign(from.evictions.begin(), from.evictions.end());
  return out;
}

} // namespace quorate::membership
