// The part of `engine` that connects its entities to the storage of a set in SQL.
#include "runtime/durable/engine.hpp"

namespace quorate::durable {

std::unique_ptr<sql::storage> engine::make_sql_storage() {
  if (!options_.sql)
    return nullptr;
  return std::make_unique<sql::storage>(
    *options_.sql,
    sql::context::engine_parts{options_.set, keys_, options_.shard_count,
                               options_.reply_retention_ms, clock_, effects_, last_request_},
    agenda_,
    [this](request_id id, store_response reply) { reader_.on_reply(id, std::move(reply)); });
}

std::optional<sql::storage_counts> engine::counts_of_database() const {
  return sql_ ? std::optional{sql_->counts()} : std::nullopt;
}

void engine::take_sql_decisions() {
  while (auto decision = writer_.take_decision())
    on_commit(std::move(*decision));
  sql_->reader.fail_refused();
}

/// Even a deletion adds a record to the journal. A full store must still accept the changes for
/// which the entity's messages wait, because those messages may be what fills the store.
void engine::claim_reserve(const activation& entity, change_set& changes) const {
  const auto& handled = entity.mailbox.front();
  if (changes.may_use_reserve
      || !(handled.erases || handled.origin == task::source::purge || handled.content.is_expiry()
           || handled.content.is_failing())
      || handled.is_dead()) // A dead letter has the reserve anyway.
    return;
  changes.may_use_reserve = true;
  changes.writes.push_back({keys_.reserve_claim(entity.location.second), {}});
}

/// Fails a request whose changes would be refused. A refusal of staged changes would unload the
/// entity, which could then serve no reads until the database is back.
bool engine::refuse_early(activation& entity, const handler_result& outcome) {
  if (!sql_->writer.refuses(entity.location.first)
      || entity.mailbox.front().origin != task::source::request
      || outcome.failure.code != errc::none)
    return false;
  if ((!outcome.state || *outcome.state == entity.state) && !outcome.erases && outcome.rows.empty()
      && outcome.reminders.empty())
    return false;
  ++counts_.refused_total;
  mailboxes_.complete(entity, entity.mailbox, sql::unavailable_error());
  return true;
}

} // namespace quorate::durable
