#include "runtime/client/durable/database/attacher.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/durable/database/transactions.hpp"
#include "runtime/client/sharding/restriction.hpp"

namespace quorate::durable {

result<void> check_may_host(const attachment& current, const fingerprint& cluster) {
  if (!current.uses_database() || current.cluster == cluster
      || mutated(mutant::database_restore_unnoticed))
    return {};
  return make_error(
    errc::database_unavailable,
    "The store has been restored or recovered, so the set's database may be newer "
    "than the store. Run 'quorate entity reconcile --roll-back' (docs/postgres.md).");
}

void attacher::advance(bool is_wanted) {
  since_ms_ = is_wanted ? std::min(since_ms_, context_.now_ms()) : sharding::never;
  if (context_.now_ms() < due_ms())
    return;
  next_attempt_ms_ = sharding::never;
  auto queries = set_editor::queries(context_.set);
  for (auto& each : sharding::restriction_queries(sharding::shard_keys{context_.set}))
    queries.push_back(std::move(each));
  context_.send(grouped_read(queries), [this](const store_response& reply) { on_records(reply); });
}

void attacher::on_records(const store_response& reply) {
  const auto records = records_in(reply);
  const auto editor = records ? set_editor::from(context_.set, *records) : records.error();
  if (!editor || editor->database().phase != attachment_phase::none)
    return end_attempt(editor ? error{} : editor.error());
  const auto restriction = sharding::restrict_set(sharding::shard_keys{context_.set}, *records);
  if (!restriction)
    return end_attempt(restriction.error());
  context_.send(
    bind_request{{}, {context_.options.cluster, editor->database().generation, rng_.next()}},
    [this, read = *editor, block = *restriction](const result<database_reply>& bound) {
      on_bound(read, block, bound);
    });
}

void attacher::on_bound(const set_editor& editor, const kv::txn_block& restriction,
                        const result<database_reply>& reply) {
  if (!reply)
    return end_attempt(reply.error());
  auto next = editor.database();
  const auto& binding = reply->binding;
  if (!binding || binding->cluster != context_.options.cluster
      || binding->generation != next.generation)
    return end_attempt(make_error(
      errc::database_unavailable,
      "The database has this set from another cluster, or from before a detachment. Use another "
      "database or schema, delete the set's rows, or start the hosts without the database."));
  next.phase = attachment_phase::attached;
  next.cluster = binding->cluster;
  next.id = binding->id;
  context_.send(sharding::request{kv::change{editor.set_database(next, restriction)}},
                [this](const store_response& written) {
                  const auto succeeded = has_succeeded(written);
                  end_attempt(succeeded ? error{} : succeeded.error());
                });
}

void attacher::end_attempt(const error& failure) {
  next_attempt_ms_ = context_.now_ms() + context_.options.export_delay_ms;
  if (failure.code == errc::database_unavailable
      || (failure.code != errc::none && !sharding::is_transient(failure.code)))
    context_.report("The database isn't attached yet", failure);
}

} // namespace quorate::durable
