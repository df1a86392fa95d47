// The part of `engine` that connects its entities to the set's database.
#include "runtime/durable/engine.hpp"

namespace quorate::durable {

engine::database_parts::database_parts(engine& host, base::random rng)
  : context(*host.options_.database, host.options_.set, host.options_.shard_count, host.clock_,
            host.effects_, host.last_request_),
    attachment(context, rng.fork(2)),
    exports(context, rng, [&host](const address& location) { return host.last_use_ms(location); }),
    loads(context, [&host](const state_load& load, result<shared_bytes> state) {
      host.on_evicted_state(load, std::move(state));
    }) {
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

void engine::on_evicted_state(const state_load& load, result<shared_bytes> state) {
  auto* entity = find(load.activation);
  if (entity == nullptr || entity->load != load.id)
    return;
  if (load.store_revision < database_->context.attached_at) {
    reader_.load(*entity);
  } else if (state) {
    entity->state = std::move(*state);
    reader_.load_rest(*entity);
  } else {
    end_load(*entity, state.error());
  }
  advance(*entity);
}

void engine::advance_database() {
  database_->attachment.advance(!shards_.empty() && control_.modified);
  database_->exports.advance();
  database_->loads.advance();
}

std::uint64_t engine::database_due_ms() const {
  return std::min(
    {database_->attachment.due_ms(), database_->exports.due_ms(), database_->loads.due_ms()});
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
