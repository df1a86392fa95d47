#include "runtime/durable/database/attacher.hpp"

#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>

namespace quorate::durable {

result<kv::txn_block> attachment_steps(const std::string& set,
                                       const std::vector<kv::record>& records, bool has_reminders) {
  using sharding::restriction;
  auto out = sharding::restrict_set(sharding::shard_keys{set}, records,
                                    has_reminders ? restriction::evicted_reminders
                                                  : restriction::database);
  if (out && has_reminders)
    out->then.push_back(txns::put(reminders_since_key(set_keys{set}), {}));
  return out;
}

error missing_index_error() {
  return make_error(errc::precondition_failed,
                    "The index quorate_reminders_by_time is missing, and only the owner of the "
                    "tables can create it, with the script of 'quorate entity ddl'.");
}

// -- checking -------------------------------------------------------------------------------------

std::uint64_t attacher::due_ms() const noexcept {
  if (since_ms_ == sharding::never || is_in_flight_)
    return sharding::never;
  return epoch_ == context_.attached.epoch ? backoff_.not_before_ms() : 0;
}

void attacher::advance(bool is_hosting) {
  const bool is_needed = is_hosting && context_.access != database_access::full;
  since_ms_ = is_needed ? std::min(since_ms_, context_.now_ms()) : sharding::never;
  if (context_.now_ms() < due_ms())
    return;
  if (context_.access == database_access::unchecked)
    fit_.reset();
  epoch_ = context_.attached.epoch;
  is_in_flight_ = true;
  context_.send(binding_query{}, [this](const result<database_reply>& x) { on_binding(x); });
}

void attacher::on_binding(const result<database_reply>& found) {
  auto queries = set_editor::queries(context_.set);
  for (auto& each : sharding::restriction_queries(sharding::shard_keys{context_.set}))
    queries.push_back(std::move(each));
  queries.emplace_back(txns::keys_only_query(kv::single_key(horizon_key(context_.keys))));
  queries.emplace_back(txns::first_key_query(range_of(context_.keys, folder::state, {})));
  context_.send(sharding::grouped_read(queries),
                [this, found](const store_response& reply) { on_records(found, reply); });
}

void attacher::on_records(const result<database_reply>& found, const store_response& reply) {
  const auto records = sharding::records_in(reply);
  const auto editor = records ? set_editor::from(context_.set, *records) : records.error();
  if (!editor || editor->database().epoch != epoch_ || context_.attached.epoch != epoch_)
    return end_attempt(editor ? error{} : editor.error());
  if (found)
    fit_ = fit_of(*found, context_.options.cluster, *editor, read_horizon(context_.keys, *records));
  const auto states = range_of(context_.keys, folder::state, {});
  context_.access = allowed_access(
    std::any_of(records->begin(), records->end(),
                [&](const kv::record& x) { return kv::in_range(states, x.key); }));
  if (found && fit_ == database_fit::unused)
    return attach({*editor, *records});
  end_attempt(found ? fit_error(*fit_, context_.set) : found.error());
}

/// A set that has been in use without a database doesn't depend on the database being reachable.
database_access attacher::allowed_access(bool has_states) const {
  if (fit_ == database_fit::matching)
    return database_access::full;
  const auto& attached = context_.attached;
  const bool is_store_complete = fit_ ? fit_ != database_fit::newer && fit_ != database_fit::foreign
                                      : !attached.uses_database()
                                          && (has_states || attached.epoch != 0);
  return is_store_complete ? database_access::new_entities : database_access::none;
}

void attacher::end_attempt(const error& failure) {
  is_in_flight_ = false;
  if (context_.access == database_access::full)
    return backoff_.record_success();
  backoff_.record_failure(context_.now_ms());
  if (failure.code == errc::database_unavailable
      || (failure.code != errc::none && !sharding::is_transient(failure.code)))
    context_.report(has_wrong_database()                ? "The database doesn't match the store"
                    : context_.attached.uses_database() ? "The database can't be checked"
                                                        : "The database isn't attached yet",
                    failure);
}

// -- attaching ------------------------------------------------------------------------------------

/// The set evicts reminders, unless the database lacks their index.
void attacher::attach(const pending_attachment& next) {
  if (const auto allowed = attachment_steps(context_.set, next.records, false); !allowed)
    return end_attempt(allowed.error());
  context_.send(index_request{}, [this, next](const result<database_reply>& reply) {
    if (!reply)
      end_attempt(reply.error());
    else if (reply->has_reminder_index)
      bind(next, true);
    else
      bind_without_reminders(next, missing_index_error());
  });
}

void attacher::bind_without_reminders(const pending_attachment& next, const error& cause) {
  context_.report("Reminders stay in the store until 'quorate entity evict-reminders' has run",
                  cause);
  bind(next, false);
}

void attacher::bind(const pending_attachment& next, bool has_reminders) {
  context_.send(
    bind_request{{}, {{context_.options.cluster, next.editor.database().generation}, rng_.next()}},
    [this, editor = next.editor, has_reminders,
     block = attachment_steps(context_.set, next.records, has_reminders).value()](
      const result<database_reply>& bound) { on_bound(editor, block, has_reminders, bound); });
}

void attacher::on_bound(const set_editor& editor, const kv::txn_block& restriction,
                        bool has_reminders, const result<database_reply>& reply) {
  if (!reply)
    return end_attempt(reply.error());
  auto next = editor.database();
  // The database has changed since the check. The next attempt finds the cause.
  if (!reply->binding
      || fit_of(*reply, context_.options.cluster, editor, {}) != database_fit::unused)
    return end_attempt({});
  next.phase = attachment_phase::attached;
  next.cluster = context_.options.cluster;
  next.id = reply->binding->id;
  next.has_reminders = has_reminders;
  context_.send(sharding::request{kv::change{editor.set_database(next, restriction)}},
                [this](const store_response& written) {
                  const auto succeeded = sharding::has_succeeded(written);
                  end_attempt(succeeded ? error{} : succeeded.error());
                });
}

} // namespace quorate::durable
