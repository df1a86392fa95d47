#include "runtime/machine/machine.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "runtime/membership/answers/explain.hpp"

#include <algorithm>
#include <utility>

namespace quorate::machine {

namespace {

/// Returns true if the cost of the change can exceed the sizes of its request and its reply.
bool may_need_several_steps(const kv::change& change) {
  const auto* transaction = std::get_if<kv::txn>(&change);
  if (transaction == nullptr)
    return false;
  for (const auto& block : transaction->blocks)
    for (const auto& condition : block.conditions)
      if (!kv::is_single_key(condition.keys))
        return true;
  return kv::any_step_matches(*transaction, [](const kv::txn_step& step) {
    if (const auto* put = std::get_if<kv::put_step>(&step))
      return put->keep_value;
    if (const auto* query = std::get_if<kv::range_query>(&step))
      return query->at_revision || !kv::is_single_key(query->keys);
    const auto* erasure = std::get_if<kv::erase_step>(&step);
    return erasure != nullptr && !kv::is_single_key(erasure->keys);
  });
}

} // namespace

kv::store machine::discard_data() {
  sessions_ = {};
  snapshot_in_progress_.reset();
  partly_applied_entry_.reset();
  return std::exchange(store_, {});
}

void machine::prefetch(const std::vector<raft::entry>& entries, std::size_t first) const {
  const auto end = std::min(entries.size(), first + prefetch_entries_max);
  std::vector<std::string_view> keys;
  keys.reserve(prefetch_entries_max);
  for (auto i = first; i < end; ++i)
    if (const auto key = kv::first_written_key(entries[i].payload); !key.empty())
      keys.push_back(key);
  if (keys.size() > 1)
    store_.prefetch(keys, false);
}

apply_outcome machine::apply(const raft::entry& next) {
  base::work_budget unlimited;
  return apply(next, unlimited);
}

apply_outcome machine::apply(const raft::entry& next, base::work_budget& budget) {
  QUORATE_CHECK(next.index.value == applied_position_.index.value + 1, "next", next.index.value,
                "applied", applied_position_.index.value);
  QUORATE_CHECK(next.entry_term >= applied_position_.entry_term, "index", next.index.value);
  const auto changes_before = store_.put_count() + store_.deletion_count();
  apply_outcome out;
  switch (next.kind) {
  case raft::entry_kind::noop:
    break;
  case raft::entry_kind::command:
    out = apply_command(next, budget);
    break;
  case raft::entry_kind::membership:
    out = apply_membership(next);
    break;
  }
  if (!partly_applied_entry_)
    applied_position_ = {next.index, next.entry_term};
  // A failed precondition returns the current value, which the session hashes.
  const auto* written = std::get_if<kv::write_result>(&out);
  budget.spend(1 + store_.put_count() + store_.deletion_count() - changes_before,
               next.payload.size()
                 + (written != nullptr && written->current ? written->current->size() : 0));
  return out;
}

apply_outcome machine::apply_command(const raft::entry& next, base::work_budget& budget) {
  const auto time_before_ms = log_time_ms_;
  principal caller;
  auto command = kv::read_command(next.payload, caller);
  QUORATE_CHECK(command, "index", next.index.value, to_string(command.error()));
  log_time_ms_ = mutated(mutant::log_time_falls) ? next.log_time_ms
                                                 : std::max(log_time_ms_, next.log_time_ms);
  if (std::holds_alternative<kv::open_session>(command->content)) {
    const kv::session_id id{next.index.value};
    sessions_.open(id, log_time_ms_, auth::owner_of_new_session(caller));
    return kv::session_opened{id};
  }
  kv::write_authorization authorization;
  if (!is_trusted(caller) && !mutated(mutant::rights_judged_before_the_log_only))
    authorization = {auth::required_session_owner(auth_registry_, caller),
                     authorizer_for(caller).check_command(*command).error().code};
  if (auto* write = std::get_if<kv::session_write>(&command->content))
    return sessions_.execute(std::move(*write), log_time_ms_, store_, authorization);
  QUORATE_CHECK(store_.has_history(), "index", next.index.value);
  if (auto* change = std::get_if<kv::session_change>(&command->content)) {
    partly_applied_entry entry{{next.index, next.entry_term},
                               change->session,
                               change->sequence,
                               0,
                               claimable_process_keys(caller, change->content),
                               caller.user};
    return apply_change(std::move(entry), std::move(*change), authorization, time_before_ms,
                        budget);
  }
  if (auto* call = std::get_if<kv::session_procedure>(&command->content)) {
    auto done = sessions_.execute(std::move(*call), next.index, log_time_ms_, store_,
                                  authorization);
    return done ? apply_outcome{std::move(*done)} : procedure_outdated{};
  }
  if (const auto* auth_change = std::get_if<auth::session_change>(&command->content))
    return sessions_.execute(
      *auth_change, log_time_ms_,
      [&] { return apply_auth_change(auth_change->content, next.index); }, authorization);
  if (const auto* archive = std::get_if<kv::archiving>(&command->content))
    store_.execute(*archive);
  else if (auto* dispatched = std::get_if<kv::dispatch>(&command->content))
    store_.execute(std::move(*dispatched));
  else if (const auto* trim = std::get_if<kv::session_trim>(&command->content))
    sessions_.execute(*trim);
  else if (const auto* checkpoint = std::get_if<kv::lease_checkpoint>(&command->content))
    store_.execute(*checkpoint);
  else
    store_.execute(std::get<kv::housekeeping>(command->content));
  return {};
}

apply_outcome machine::apply_change(partly_applied_entry entry, kv::session_change change,
                                    const kv::write_authorization& authorization,
                                    std::uint64_t time_before_ms, base::work_budget& budget) {
  // Other changes skip the state hash, which would be a large part of their cost.
  const bool may_pause = may_need_several_steps(change.content);
  if (may_pause)
    entry.state_hash_before_entry = state_hash_at(time_before_ms, sessions_.state_hash());
  const auto rules = nodes_.rules();
  base::work_budget unlimited;
  auto done = sessions_.execute(std::move(change), log_time_ms_, store_, authorization,
                                {rules.allows_large_deletion, rules.limits_scanned_keys},
                                may_pause ? budget : unlimited);
  budget.spend(unlimited.spent());
  if (!done) {
    partly_applied_entry_ = std::move(entry);
    return apply_in_progress{};
  }
  record_process_owners(entry);
  return std::move(*done);
}

void machine::record_process_owners(const partly_applied_entry& entry) {
  for (const auto& key : entry.claimable_keys)
    process_owners_.record_owner(store_, key, entry.user);
}

std::vector<std::string> machine::claimable_process_keys(const principal& caller,
                                                         const kv::change& change) const {
  const auto* transaction = std::get_if<kv::txn>(&change);
  if (transaction == nullptr || caller.user.empty() || auth_registry_.revision() == 0
      || !nodes_.rules().has_process_owners)
    return {};
  return auth::process_owners::find_entries_claimed_by_txn(store_, *transaction);
}

auth::authorizer machine::authorizer_for(const principal& caller) const {
  if (is_trusted(caller) || !auth_registry_.enabled() || !nodes_.rules().has_process_owners)
    return {auth_registry_, store_.leases(), caller};
  const auto is_node_name = [this](const std::string& name) {
    return nodes_.find_by_name(name) != nullptr;
  };
  return {auth_registry_, store_.leases(), caller, {&process_owners_, &store_, is_node_name}};
}

apply_outcome machine::continue_apply(base::work_budget& budget) {
  QUORATE_CHECK(partly_applied_entry_.has_value(), "applied", applied_position_.index.value);
  auto done = store_.continue_txn(budget);
  if (!done)
    return apply_in_progress{};
  sessions_.cache_result(partly_applied_entry_->session, partly_applied_entry_->sequence, *done);
  record_process_owners(*partly_applied_entry_);
  applied_position_ = partly_applied_entry_->position;
  partly_applied_entry_.reset();
  return std::move(*done);
}

/// Applies an auth change. Invalidates the procedure runs in flight, because their reads were
/// authorized under the old permissions.
kv::change_result machine::apply_auth_change(const auth::change& change, log_index index) {
  const auto before = auth_registry_.revision();
  kv::change_result out;
  out.outcome = auth_registry_.apply(change, log_time_ms_);
  out.at_revision = store_.current_revision();
  if (auth_registry_.revision() != before)
    sessions_.invalidate_procedure_runs(index);
  return out;
}

apply_outcome machine::apply_membership(const raft::entry& next) {
  auto change = base::decode<membership::delta>(next.payload.view());
  QUORATE_CHECK(change, "index", next.index.value, to_string(change.error()));
  QUORATE_CHECK(next.config != nullptr && *next.config == change->config, "index",
                next.index.value);
  log_time_ms_ = std::max(log_time_ms_, change->log_time_ms);
  config_changed out;
  out.node_moves = nodes_.moves_of(*change);
  auto named = membership::with_node_names(out.node_moves, nodes_, *change);
  auto done = nodes_.apply(*change);
  QUORATE_CHECK(done, "index", next.index.value, to_string(done.error()));
  if (nodes_.rules().has_history)
    store_.enable_history();
  out.applied_transition = std::move(done).value();
  out.applied_transition.moves = std::move(named);
  out.change = std::make_shared<const membership::delta>(std::move(change).value());
  return out;
}

void machine::force_nodes_config(membership::nodes_config nodes, raft::log_position position) {
  QUORATE_CHECK(position.index.value == applied_position_.index.value + 1, "at",
                position.index.value, "applied", applied_position_.index.value);
  QUORATE_CHECK(position.entry_term > applied_position_.entry_term, "at", position.index.value);
  QUORATE_CHECK(nodes.version() > nodes_.version() && !snapshot_in_progress_.has_value(), "version",
                nodes.version().value);
  nodes_ = std::move(nodes);
  applied_position_ = position;
  if (store_.has_history())
    store_.skip_revisions(recovery_revision_jump);
}

void machine::reset_for_new_cluster(membership::nodes_config nodes, raft::log_position position,
                                    std::uint64_t revision_jump) {
  QUORATE_CHECK(position.index > applied_position_.index && !snapshot_in_progress_.has_value(),
                "at", position.index.value);
  QUORATE_CHECK(nodes.identity().cluster != nodes_.identity().cluster);
  nodes_ = std::move(nodes);
  sessions_ = {};
  auth_registry_.revoke_all_tokens();
  store_.execute(kv::archiving{false, {}}); // The archive stayed on the old cluster's disks.
  applied_position_ = position;
  store_.enable_history();
  if (revision_jump != 0)
    store_.skip_revisions(revision_jump);
}

void machine::discard_history() {
  sessions_ = {};
  store_.skip_revisions(0);
  store_.free_compacted_events(SIZE_MAX);
}

kv::snapshot_image_metadata machine::snapshot_metadata() const {
  kv::snapshot_image_metadata out;
  out.cluster_name = nodes_.identity().name;
  out.cluster = nodes_.identity().cluster;
  out.feature_level = nodes_.feature_level();
  out.applied_index = applied_position_.index;
  out.state_hash = state_hash();
  out.store_revision = store_.current_revision();
  out.first_readable_revision = store_.oldest_revision_in_memory();
  out.key_count = store_.size();
  out.key_value_bytes = store_.key_value_bytes();
  out.history_event_count = store_.events().end_event_number()
                            - store_.events().first_event_number();
  out.lease_count = store_.leases().size();
  return out;
}

std::uint64_t machine::state_hash() const {
  return partly_applied_entry_ ? partly_applied_entry_->state_hash_before_entry
                               : state_hash_at(log_time_ms_, sessions_.state_hash());
}

std::uint64_t machine::data_hash() const {
  QUORATE_CHECK(!partly_applied_entry_, "applied", applied_position_.index.value);
  return state_hash_at(log_time_ms_, 0);
}

std::uint64_t machine::combine_hashes(std::uint64_t store_hash, std::uint64_t log_time_ms,
                                      std::uint64_t sessions_hash) const {
  base::hasher sum;
  sum.add(applied_position_.index.value);
  sum.add(log_time_ms);
  sum.add(store_hash);
  sum.add(sessions_hash);
  sum.add(nodes_.current_digest().value);
  if (auth_registry_.revision() != 0) // Keeps the hash compatible with 0.2.0.
    sum.add(auth_registry_.state_hash());
  if (!process_owners_.empty()) // Keeps the hash compatible with 0.3.0.
    sum.add(process_owners_.state_hash());
  return sum.value();
}

} // namespace quorate::machine
