#include "tests/sim/database/operator.hpp"

#include "runtime/durable/database/attacher.hpp"

namespace quorate::sim {

using durable::database_fit;
using restore_kind = simulated_stores::restore_kind;

/// The simulation goes on while the operator waits for a reply.
durable::database_administrator simulated_operator::commands() {
  const auto ask_store = [this](const sharding::request& request) {
    const auto reply = std::make_shared<durable::store_response>(make_error(errc::unreachable));
    std::optional<bool> has_failed;
    stores_.submit(
      [this, reply, request, epoch = stores_.store_epoch, had_faults = rates_.has_faults] {
        // A request of the operator doesn't outlast the faults.
        if (stores_.store_epoch == epoch && rates_.has_faults == had_faults)
          *reply = stores_.execute(request);
      },
      [&](bool failed) { has_failed = failed; }, rates_.store_percent / 2);
    while (!has_failed)
      stores_.run_for(ms(1));
    return *has_failed ? make_error(errc::outcome_unknown) : *reply;
  };
  const auto ask_database = [this](const durable::database_request& request) {
    stores_.run_for(ms(rng_.below(50)));
    result<durable::database_reply> failure = make_error(errc::database_unavailable);
    if (rng_.chance(rates_.database_percent / 2))
      return failure;
    const result<durable::database_reply> reply = stores_.execute(request);
    stores_.run_for(ms(rng_.below(50)));
    return rng_.chance(rates_.database_percent / 2) ? failure : reply;
  };
  const client_side::blocking_clock clock{
    [this] { return stores_.time.now() / 1'000; },
    [this](std::uint64_t delay_ms) { stores_.run_for(ms(delay_ms)); }};
  return {simulated_stores::set, {ask_store, ask_database, stores_.cluster, clock}};
}

void simulated_operator::operate() {
  const auto roll = relies_on_database_ ? 100 : rng_.below(100);
  if (roll < 30 && stores_.parts_chance(20)) {
    evict_reminders();
  } else if (roll < 30) {
    edit_entity();
  } else if (roll < 42) {
    const auto detached = commands().detach();
    stores_.log(" detaches: ", detached ? "done" : detached.error().message);
    stores_.hit(detached ? "detached" : "detachment failed");
  } else if (roll < 52) {
    restore_backup();
  } else if (roll < 58) {
    restore_directories();
  } else if (roll < 61) {
    lose_store();
  } else {
    repair();
  }
}

/// Removes an entity, or one of its reminders.
void simulated_operator::edit_entity() {
  using durable::folder;
  const auto& entity = stores_.random_entity();
  const auto editor = stores_.editor();
  const durable::stored_reminders stored{stores_.find(stores_.keys.key(folder::reminders, entity)),
                                         stores_.find(stores_.keys.key(folder::state, entity))};
  auto edit = stores_.parts_chance(50) && !editor.may_lack_reminders(stored)
                ? editor
                    .remove_reminder(entity, "r" + std::to_string(stores_.parts_rng->below(3)),
                                     stored, {})
                    .value()
                : editor.remove_entity(entity);
  stores_.run_for(ms(rng_.below(50)));
  if (!edit.transaction.blocks.empty())
    static_cast<void>(stores_.execute({kv::change{std::move(edit.transaction)}}));
}

void simulated_operator::evict_reminders() {
  const bool had_reminders = stores_.attachment().has_reminders;
  stores_.has_reminder_index = true;
  if (commands().evict_reminders() && !had_reminders)
    stores_.hit("reminders evicted by command");
}

// -- replacing the store --------------------------------------------------------------------------

void simulated_operator::replace_store(const simulated_stores::backup& source, restore_kind kind) {
  const auto before = stores_.attachment();
  stores_.restore(source, kind);
  const auto after = stores_.attachment();
  stores_.may_have_lost |= after.uses_database()
                           && (has_short_retention_ || after.id != before.id
                               || durable::timeline_of(after) != durable::timeline_of(before)
                               || source.cluster != after.cluster);
  kill_all_hosts_();
  stores_.log(" replaces the store, kind ", static_cast<int>(kind));
  needs_adoption_ |= stores_.fit() == database_fit::newer && !stores_.is_being_administered
                     && (rng_.chance(25) || stores_.parts_chance(25));
  relies_on_database_ |= needs_adoption_;
  if (after.uses_database() || needs_adoption_)
    stores_.run_for(ms(rng_.chance(80) ? durable::database_administrator::quiet_ms + 1'000 : 0));
}

void simulated_operator::restore_backup() {
  if (stores_.backups.empty())
    return;
  const auto source = stores_.backups[rng_.below(stores_.backups.size())];
  stores_.may_have_lost |= source.cluster != stores_.cluster;
  replace_store(source, rng_.chance(20) ? restore_kind::recovery : restore_kind::backup);
}

/// The cluster repeats its revisions, so later copies of either system must not be used anymore.
void simulated_operator::restore_directories() {
  auto& backups = stores_.backups;
  if (backups.empty() || stores_.is_being_administered)
    return;
  backups.resize(1 + rng_.below(backups.size()));
  const auto source = backups.back();
  stores_.may_have_lost |= source.cluster != stores_.cluster;
  stores_.dumps.clear();
  ++stores_.connection_epoch;
  relies_on_database_ = true;
  replace_store(source, restore_kind::directories);
}

/// From now on, each entity must have the state of its row, or be refused.
void simulated_operator::lose_store() {
  if (stores_.is_being_administered || stores_.fit() != database_fit::matching)
    return;
  simulated_stores::backup empty;
  for (const auto& [entity, state] : stores_.states)
    empty.states[entity] = stores_.load(entity, simulated_stores::sources::database);
  ++stores_.connection_epoch;
  relies_on_database_ = needs_adoption_ = true;
  replace_store(empty, restore_kind::recovery);
}

// -- repairing ------------------------------------------------------------------------------------

bool simulated_operator::repair() {
  const auto phase = stores_.attachment().phase;
  bool is_reconciled = false;
  if (needs_adoption_) {
    adopt();
  } else if (phase == durable::attachment_phase::none) {
    if (stores_.fit() != database_fit::unused && !stores_.is_being_administered)
      stores_.tables = {}; // The rows are from an earlier attachment.
  } else if (phase != durable::attachment_phase::cleaning) {
    is_reconciled = reconcile();
  }
  relies_on_database_ &= !is_reconciled;
  if (phase == durable::attachment_phase::cleaning
      || (phase == durable::attachment_phase::detaching && is_reconciled && !rates_.has_faults))
    static_cast<void>(commands().detach());
  return is_reconciled && phase == durable::attachment_phase::attached;
}

/// Accepts a loss only after the command has reported it.
bool simulated_operator::reconcile() {
  const bool has_same_cluster = stores_.attachment().cluster == stores_.cluster;
  const auto is_refused = [this](const result<reconcile_outcome>& x) {
    stores_.log(" reconciles: ", x ? "done" : x.error().message);
    return !x && x.error().code == errc::precondition_failed && stores_.may_have_lost
           && !stores_.is_being_administered;
  };
  auto outcome = commands().reconcile({true, false});
  if (is_refused(outcome)) {
    stores_.accepts_loss = true;
    outcome = commands().reconcile({true, true});
    stores_.accepts_loss = false;
    // The database may be that of another attachment or another restore.
    if (is_refused(outcome) && rng_.chance(30))
      stores_.tables = {};
  }
  if (outcome && outcome->rolled_back_to && outcome->lossy_partitions == 0)
    stores_.hit(has_same_cluster ? "rolled back to directories" : "rolled back");
  if (outcome && outcome->replaced_rows != 0)
    stores_.hit("newer row replaced");
  return outcome.has_value();
}

void simulated_operator::adopt() {
  const bool is_new_store = !stores_.attachment().uses_database();
  stores_.accepts_loss = stores_.is_adopting = true;
  const auto outcome = commands().adopt(true);
  stores_.accepts_loss = stores_.is_adopting = false;
  const bool is_first_attempt = !std::exchange(has_tried_adoption_, !outcome);
  stores_.log(" adopts: ", outcome ? "done" : outcome.error().message);
  if (!outcome) {
    // The owner of the tables follows the error's advice.
    stores_.has_reminder_index |= outcome.error().message == durable::missing_index_error().message;
    return;
  }
  if (is_first_attempt && !stores_.may_have_lost && !stores_.has_overwritten_rows)
    stores_.check_adoption(*outcome);
  stores_.accept_images();
  stores_.backups.clear();
  relies_on_database_ = needs_adoption_ = false;
  stores_.hit(is_new_store ? "adopted by a new store" : "adopted by a restored store");
}

} // namespace quorate::sim
