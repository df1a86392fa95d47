// The part of `engine` that connects its entities to the set's database.
#include "runtime/base/mutants.hpp"
#include "runtime/durable/engine.hpp"

namespace quorate::durable {

engine::database_parts::database_parts(engine& host, base::random rng)
  : context(*host.options_.database, host.options_.set, host.options_.shard_count, host.clock_,
            host.effects_, host.last_request_),
    attachment(context, rng.fork(2)),
    exports(context, rng,
            {[&host](const address& location) { return host.last_use_ms(location); },
             [&host](const address& location, std::uint64_t due_ms) {
               host.on_reminders_evicted(location, due_ms);
             }}),
    loads(context, [&host](const state_load& load,
                           result<row_value> row) { host.on_evicted_state(load, std::move(row)); }),
    reminders(context, exports) {
  // nop
}

void engine::on_database_reply(request_id id, result<database_reply> reply) {
  database_->context.on_reply(id, std::move(reply));
}

std::optional<std::uint64_t> engine::last_use_ms(const address& location) const {
  const auto* entity = find(location);
  if (entity == nullptr)
    return std::nullopt;
  return entity->idle_position ? entity->idle_since_ms : now().steady_ms;
}

void engine::load_evicted_state(activation& entity, export_marks marks, revision store_revision) {
  if (store_revision < database_->context.attached_at)
    return reader_.load(entity);
  if (database_->loads.is_new(marks))
    return reader_.load_rest(entity);
  entity.load = request_id{++last_request_};
  const auto added = database_->loads.add(
    {entity.id, entity.load, entity.location.second, std::move(marks), store_revision});
  if (!added)
    end_load(entity, added);
}

void engine::on_evicted_state(const state_load& load, result<row_value> row) {
  auto* entity = find(load.activation);
  if (entity == nullptr || entity->load != load.id)
    return;
  if (load.store_revision < database_->context.attached_at) {
    reader_.load(*entity);
  } else if (row) {
    entity_record record{entity->reminders->to_list(), {entity->rows.status().has_rows}};
    entity->has_evicted_reminders = add_evicted_reminders(*row, record);
    entity->reminders = share_reminders(reminder_table{std::move(record.reminders)});
    entity->state = std::move(row->state);
    reader_.load_rest(*entity);
  } else {
    end_load(*entity, row.error());
  }
  advance(*entity);
}

/// The agenda keeps a reminder that the poller's current pass may have missed.
void engine::on_reminders_evicted(const address& location, std::uint64_t due_ms) {
  const bool is_distant = database_->reminders.is_distant(due_ms);
  if (is_distant)
    scanner_.on_reminders_evicted(location.second);
  if (auto* entity = find(location)) {
    entity->has_evicted_reminders = entity->is_loaded && entity->staged.empty();
    if (entity->idle_position)
      forget_distant_reminders(*entity);
  } else if (is_distant) {
    agenda_.set_reminder(location, never);
  } else {
    agenda_.hint_reminder(location, due_ms);
  }
}

/// Leaves an idle entity's evicted reminders to the poller.
void engine::forget_distant_reminders(const activation& entity) {
  if (entity.has_evicted_reminders && entity.is_loaded
      && database_->reminders.is_distant(clock_.due_ms(*entity.reminders)))
    agenda_.set_reminder(entity.location, never);
}

/// Makes a commit write both the state and the record, or neither. An eviction may delete both keys
/// at any time, and the revision of the state is the revision of its row.
void engine::pair_state_with_record(activation& entity, change_set& changes) const {
  if (!control_.database.evicts_reminders() || !(changes.has_state || changes.has_record))
    return;
  if (!changes.has_state && !entity.state.empty()
      && !mutated(mutant::database_reminder_change_unexported))
    changes.writes.push_back({keys_.key(folder::state, entity.location.second), entity.state});
  const bool was_evicted = std::exchange(entity.has_evicted_reminders, false);
  if (changes.has_record || mutated(mutant::database_reminders_not_restored))
    return;
  if (was_evicted
      || (!entity.reminders->empty() && !entity.rows.status().has_rows
          && fits_into_row(*entity.reminders)))
    write_reminders(entity, changes);
}

void engine::advance_database() {
  database_->attachment.advance(!shards_.empty() && control_.modified);
  database_->exports.advance();
  database_->loads.advance();
}

std::uint64_t engine::database_due_ms() const {
  return std::min({database_->attachment.due_ms(), database_->exports.due_ms(),
                   database_->loads.due_ms(), database_->reminders.due_ms(),
                   can_wake() ? database_->reminders.next_wakeup_ms() : never});
}

std::optional<database_counts> engine::counts_of_database() const {
  if (!database_)
    return std::nullopt;
  auto out = database_->context.counts;
  out.export_lag_ms = database_->attachment.waited_ms();
  database_->exports.add_counts(out);
  if (database_->attachment.has_wrong_database())
    out.refused_partitions = database_->exports.owned_partitions().size();
  return out;
}

} // namespace quorate::durable
