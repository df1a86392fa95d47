#include "tests/sim/database/stores.hpp"

#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>

namespace quorate::sim {

using durable::folder;

simulated_stores::simulated_stores(base::random rng, trace& lines, database_coverage& situations)
  : rng_(rng),
    lines_(lines),
    situations_(situations),
    store_(std::make_unique<kv::store>()) {
  store_->enable_history();
}

kv::record simulated_stores::find(const std::string& key) const {
  const auto found = range(kv::single_key(key));
  return found.empty() ? kv::record{} : found.front();
}

std::vector<kv::record> simulated_stores::range(const kv::key_range& wanted) const {
  return store_->range({wanted}).value().records;
}

durable::attachment simulated_stores::attachment() const {
  return durable::read_record<durable::control_record>(find(keys.control()).value.view())
    .value_or(durable::control_record{})
    .database;
}

durable::database_fit simulated_stores::fit() {
  return durable::fit_of(*execute(durable::binding_query{}), cluster, attachment(),
                         find(durable::horizon_key(keys)).mod_revision);
}

std::string simulated_stores::row_of(const std::string& entity) const {
  const auto row = tables.states.rows.find(entity);
  return row != tables.states.rows.end() ? std::string{row->second.state.view()} : "";
}

void simulated_stores::submit(std::function<void()> run, std::function<void(bool)> then,
                              std::uint64_t failure_percent) {
  const auto delay = [this] {
    return ms(rng_.below(rng_.chance(3) ? 60 * delay_ms_max : delay_ms_max));
  };
  if (rng_.chance(failure_percent)) {
    if (rng_.chance(60)) {
      const auto usual_delay = delay();
      time.after(usual_delay * (rng_.chance(50) ? 1 : 100), std::move(run));
    }
    return time.after(delay(), [done = std::move(then)] { done(true); });
  }
  const auto request_delay = delay();
  const auto reply_delay = delay();
  time.after(request_delay, [this, reply_delay, run = std::move(run), then = std::move(then)] {
    run();
    time.after(reply_delay, [then] { then(false); });
  });
}

durable::store_response simulated_stores::execute(const sharding::request& request,
                                                  const entity_states* inputs) {
  if (const auto* query = std::get_if<kv::store_request>(&request.content)) {
    if (const auto* ranged = std::get_if<kv::range_request>(query)) // Small pages.
      return kv::store_reply{
        kv::range_reply{store_->range(ranged->query, 200).value(), store_->current_revision()}};
    const auto* read = std::get_if<kv::txn_read_request>(query);
    if (read == nullptr)
      return kv::store_reply{kv::store_state{}};
    require(kv::check_txn(read->transaction).has_value(), "the store accepts a read");
    return kv::store_reply{kv::txn_read_reply{
      store_->execute_read_only_txn(read->transaction).value(), store_->current_revision()}};
  }
  const auto& change = std::get<kv::change>(request.content);
  require(kv::check_txn(std::get<kv::txn>(change)).has_value(), "the store accepts a transaction");
  entity_states before;
  for (const auto& record : range(kv::prefix_range(keys.prefix(folder::state))))
    before.emplace(record.key, record.value.view());
  const auto previous = store_->current_revision();
  auto out = store_->execute(change);
  if (store_->current_revision() != previous) {
    log_.push_back(change);
    apply_to_model(before, out.at_revision, inputs);
  }
  return kv::store_reply{std::move(out)};
}

/// Only a commit and an operator's edit change an entity. Any other write only moves its state.
void simulated_stores::apply_to_model(const entity_states& before, revision written,
                                      const entity_states* inputs) {
  const auto control = find(keys.control());
  const bool is_edit = control.mod_revision == written;
  const auto markers = range({keys.markers_prefix() + '0', keys.markers_prefix() + ':'});
  const bool is_commit = std::any_of(markers.begin(), markers.end(),
                                     [&](const auto& x) { return x.mod_revision == written; });
  for (auto& [entity, state] : states) {
    const auto key = keys.key(folder::state, entity);
    const auto stored = find(key);
    const bool is_deleted = !stored.mod_revision && before.count(key) != 0;
    if (stored.mod_revision != written && !is_deleted)
      continue;
    const std::string value{stored.value.view() == durable::tombstone ? "" : stored.value.view()};
    log(" revision ", written.value,
        is_commit ? " commits "
        : is_edit ? " edits "
                  : " moves ",
        entity, is_deleted ? " away" : " = ", value);
    if (is_commit) {
      require(inputs->at(entity) == state, "a commit builds on the entity's committed state",
              entity, "has", state, "but the handler saw", inputs->at(entity));
    } else if (is_edit) {
      replaced_states_.emplace(entity, state);
    } else {
      require(is_deleted || value == state, "a detachment copies the committed state", entity);
      hit(!is_deleted     ? "state copied back"
          : state.empty() ? "tombstone evicted"
                          : "state evicted");
      continue;
    }
    state = value;
  }
  if (!is_edit)
    return;
  if (const auto attached = attachment();
      !std::exchange(was_attached_, attached.uses_database()) && was_attached_)
    require(generations_.emplace(attached.id, attached.generation).first->second
              == attached.generation,
            "each attachment has its own id");
  on_control(control);
}

void simulated_stores::check_read(const std::string& entity, std::string_view state) const {
  require(state == states.at(entity) || replaced_states_.count({entity, std::string{state}}) != 0,
          "a handler sees the entity's committed state", entity, "has", states.at(entity),
          "but the handler saw", state);
}

result<durable::database_reply> simulated_stores::execute(
  const durable::database_request& request) {
  const auto* bind = std::get_if<durable::bind_request>(&request);
  const auto* batch = std::get_if<durable::export_request>(&request);
  if ((bind != nullptr && is_being_administered) || (batch != nullptr && refuses_exports))
    return make_error(errc::database_unavailable);
  entity_states evicted;
  for (const auto& row : batch != nullptr ? batch->rows : std::vector<durable::state_row>{})
    if (!may_have_lost && !is_being_administered && attachment().uses_database()
        && attachment().id == batch->id
        && row.modified <= find(durable::horizon_key(keys)).mod_revision
        && !find(keys.key(folder::state, row.key)).mod_revision)
      evicted.emplace(row.key, row_of(row.key));
  auto out = tables.execute(request, time.now() / 1'000);
  for (const auto& [entity, state] : evicted)
    require(row_of(entity) == state, "a late export changes no evicted state", entity);
  if (batch != nullptr)
    for (const auto& key : batch->keys_to_verify) {
      if (out.versions.count(key) != 0)
        verified.emplace(key, out.versions.at(key).modified);
      else if (const auto stored = find(keys.key(folder::state, key));
               stored.value.view() == durable::tombstone)
        verified.emplace(key, stored.mod_revision); // A purged tombstone passes the verification.
    }
  if (!out.refusals.empty())
    hit("row refused");
  if (bind != nullptr && accepts_loss && out.foreign_witnesses == 0
      && (!bind->assumed.empty() || !bind->baselines.empty()))
    accept_loss(*bind);
  return out;
}

/// Evicted entities continue from their rows, but only in the partitions that the request names.
void simulated_stores::accept_loss(const durable::bind_request& request) {
  auto lossy = durable::partitions_of(request.assumed);
  for (const auto& [partition, baseline] : request.baselines)
    lossy.insert(partition);
  for (auto& [entity, state] : states)
    if (lossy.count(durable::partition_of(entity)) != 0
        && !find(keys.key(folder::state, entity)).mod_revision)
      replaced_states_.emplace(entity, std::exchange(state, row_of(entity)));
  // Copies that have the lost states would bring them back.
  backups.clear();
  dumps.clear();
  ++connection_epoch;
  hit("loss accepted");
}

void simulated_stores::restore(const backup& source, restore_kind kind) {
  const auto jump = kind == restore_kind::backup ? store_->current_revision().value + 1'000 : 0;
  log_ = source.log;
  jumps_ = source.jumps;
  jumps_[log_.size()] += jump;
  store_ = std::make_unique<kv::store>();
  store_->enable_history();
  for (std::size_t index = 0; index <= log_.size(); ++index) {
    if (const auto found = jumps_.find(index); found != jumps_.end() && found->second != 0)
      store_->skip_revisions(found->second);
    if (index < log_.size())
      store_->execute(log_[index]);
  }
  states = source.states;
  replaced_states_.clear();
  cluster = kind == restore_kind::directories ? source.cluster : fingerprint{rng_.next(), 1};
  was_attached_ = attachment().uses_database();
  ++store_epoch;
}

} // namespace quorate::sim
