#include "tests/sim/database/stores.hpp"

#include "runtime/durable/database/marks.hpp"
#include "runtime/durable/database/row_value.hpp"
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
  return durable::fit_of(*execute(durable::binding_query{}), cluster, editor(),
                         find(durable::horizon_key(keys)).mod_revision);
}

std::string simulated_stores::row_of(const std::string& entity) const {
  const auto row = tables.states.rows.find(entity);
  return row != tables.states.rows.end() ? std::string{row->second.state.view()} : "";
}

durable::set_editor simulated_stores::editor() {
  const auto records = sharding::records_in(
    execute(sharding::grouped_read(durable::set_editor::queries(set))));
  return durable::set_editor::from(set, *records).value();
}

entity_image simulated_stores::load(const std::string& entity, sources from) const {
  const auto stored = [&](const std::string& key) {
    return from != sources::database ? find(key) : kv::record{};
  };
  auto record = durable::read_entity_record(
                  stored(keys.key(folder::reminders, entity)).value.view())
                  .value();
  entity_image out;
  if (const auto state = stored(keys.key(folder::state, entity)); state.mod_revision) {
    out.state = durable::state_in(state.value).view();
  } else if (from != sources::store) {
    const auto row = durable::read_row_value(row_of(entity)).value();
    out.state = row.state.view();
    durable::add_evicted_reminders(row, record);
  }
  for (const auto& each : record.reminders)
    out.reminders.emplace(each.reminder, each.due_ms);
  if (record.rows.has_rows)
    out.row = stored(keys.rows(entity) + entity_image::row_key).value.view();
  return out;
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

durable::store_response simulated_stores::execute(const sharding::request& request) {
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
  const auto revisions_of = [this](const std::string& entity) {
    return std::pair{find(keys.key(folder::state, entity)).mod_revision,
                     find(keys.key(folder::reminders, entity)).mod_revision};
  };
  std::map<std::string, std::pair<revision, revision>> before;
  for (const auto& [entity, image] : states)
    before.emplace(entity, revisions_of(entity));
  const auto previous = store_->current_revision();
  auto out = store_->execute(change);
  if (store_->current_revision() != previous) {
    log_.push_back(change);
    std::set<std::string> changed;
    for (const auto& [entity, revisions] : before)
      if (revisions != revisions_of(entity))
        changed.insert(entity);
    apply_to_model(std::get<kv::txn>(change), changed, out.at_revision);
  }
  return kv::store_reply{std::move(out)};
}

void simulated_stores::replace(const std::string& entity, entity_image next) {
  states.at(entity) = std::move(next);
  if (!is_adopting)
    committed_[entity].insert(states.at(entity));
}

/// The model follows what the handlers have asked for, and not what the host has written.
void simulated_stores::apply_commit(const kv::txn& applied, revision written) {
  for (const auto& block : applied.blocks)
    for (const auto& step : block.then) {
      const auto* put = std::get_if<kv::put_step>(&step);
      if (put == nullptr || put->key.rfind(journal_prefix, 0) != 0)
        continue;
      const auto& [entity, before,
                   after] = calls.at(sharding::parse_decimal(put->value.view()).value());
      log(" revision ", written.value, " commits ", entity, " = ", after.text());
      require(before == states.at(entity), "a commit builds on the committed entity", entity, "has",
              states.at(entity).text(), "but the handler saw", before.text());
      states.at(entity) = after;
      committed_[entity].insert(after); // Also during an adoption, unlike `replace`.
    }
}

/// Only a commit and an operator's edit change an entity. Any other write only moves it.
void simulated_stores::apply_to_model(const kv::txn& applied, const std::set<std::string>& changed,
                                      revision written) {
  const auto control = find(keys.control());
  const bool is_edit = control.mod_revision == written;
  const auto markers = range({keys.markers_prefix() + '0', keys.markers_prefix() + ':'});
  if (std::any_of(markers.begin(), markers.end(),
                  [&](const auto& x) { return x.mod_revision == written; }))
    return apply_commit(applied, written);
  for (const auto& entity : changed) {
    const auto& image = states.at(entity);
    const bool is_resident = static_cast<bool>(find(keys.key(folder::state, entity)).mod_revision);
    log(" revision ", written.value, is_edit ? " edits " : " moves ", entity,
        is_resident ? " in the store" : " out of the store");
    if (is_edit) {
      auto next = load(entity, is_adopting ? sources::both : sources::store);
      if (!is_resident && !is_adopting && attachment().uses_database()) // The state is evicted.
        next.state = image.state;
      replaced_states_.emplace(entity, image);
      // A load reads the rows last. The control record keeps such a handler from committing.
      replaced_states_.emplace(entity, entity_image{image.state, image.reminders, next.row});
      replace(entity, std::move(next));
    } else if (is_resident) {
      require(load(entity) == image, "a detachment copies the committed entity", entity);
      hit("state copied back");
    } else {
      hit(image.state.empty() ? "tombstone evicted" : "state evicted");
      if (!image.reminders.empty() && !find(keys.key(folder::reminders, entity)).mod_revision)
        hit("reminders evicted");
    }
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

void simulated_stores::check_read(const std::string& entity, const entity_image& seen) const {
  require(seen == states.at(entity) || replaced_states_.count({entity, seen}) != 0,
          "a handler sees the committed entity", entity, "has", states.at(entity).text(),
          "but the handler saw", seen.text());
}

/// A row may be lost, and so may reminders that the database doesn't have.
void simulated_stores::check_adoption(const adoption_report& reported) const {
  const auto& mixed = reported.mixed_keys;
  for (const auto& entry : states) {
    const auto& now = entry.second;
    const auto header = durable::read_row_header(row_of(entry.first));
    const bool has_reminders = header.has_value();
    const bool may_be_mixed = std::count(mixed.begin(), mixed.end(), entry.first) != 0
                              && (now.row.empty() || !header || header->has_rows);
    const auto is_same_moment = [&](const entity_image& x) {
      return x.state == now.state && (x.row == now.row || now.row.empty())
             && (x.reminders == now.reminders || (!has_reminders && now.reminders.empty()));
    };
    const auto committed = committed_.find(entry.first);
    require(
      now == entity_image{} || may_be_mixed
        || (committed != committed_.end()
            && std::any_of(committed->second.begin(), committed->second.end(), is_same_moment)),
      "an adoption joins no parts from two moments silently", entry.first, now.text());
  }
}

result<durable::database_reply> simulated_stores::execute(
  const durable::database_request& request) {
  const auto* bind = std::get_if<durable::bind_request>(&request);
  const auto* batch = std::get_if<durable::export_request>(&request);
  if ((bind != nullptr && is_being_administered) || (batch != nullptr && refuses_exports))
    return make_error(errc::database_unavailable);
  std::map<std::string, std::string> evicted;
  for (const auto& row : batch != nullptr ? batch->rows : std::vector<durable::state_row>{})
    if (!may_have_lost && !is_being_administered && attachment().uses_database()
        && attachment().id == batch->id
        && row.modified <= find(durable::horizon_key(keys)).mod_revision
        && !find(keys.key(folder::state, row.key)).mod_revision)
      evicted.emplace(row.key, row_of(row.key));
  auto out = tables.execute(request, time.now() / 1'000);
  out.has_reminder_index &= has_reminder_index;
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
  for (const auto& [entity, image] : states)
    if (lossy.count(durable::partition_of(entity)) != 0
        && !find(keys.key(folder::state, entity)).mod_revision) {
      replaced_states_.emplace(entity, image);
      replace(entity, load(entity));
    }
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
