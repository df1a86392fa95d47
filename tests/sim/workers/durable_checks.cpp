#include "tests/sim/workers/durable_checks.hpp"

#include "runtime/durable/records.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <sstream>

namespace quorate::sim {

std::string durable_checks::reply_key(std::size_t request) const {
  return keys_.key(durable::folder::reply, history.commands[request].entity,
                   std::to_string(request));
}

bool durable_checks::is_owner(std::uint32_t shard, revision token) const {
  const auto& store = log_.store();
  const auto owner = store.find(shard_keys_.ownership_key(shard), store.current_revision());
  return owner && owner->create_revision == token;
}

void durable_checks::check_log() {
  const auto& store = log_.store();
  const auto& events = store.events();
  while (checked_events_ < events.size()) {
    const auto written = events[checked_events_].rev;
    changed_keys changes;
    for (; checked_events_ < events.size() && events[checked_events_].rev == written;
         ++checked_events_) {
      const auto& key = events[checked_events_].key;
      changes[key] = store.find(key, written).value_or(kv::record{}).value;
    }
    const auto key_count = changes.size();
    if (sql && sql->ends().empty()) // The attachment is no edit.
      changes.erase(keys_.control());
    if (sql)
      sql->on_revision(changes, written);
    if (changes.size() > key_count && changes.contains(keys_.control()))
      situations_.hit(situation::sql_edit_appended);
    std::erase_if(changes,
                  [this](const auto& x) { return index_.on_key(x.first, x.second.view()); });
    on_revision(changes, written);
  }
}

void durable_checks::on_revision(const changed_keys& changes, revision written) {
  using durable::folder;
  const auto control = changes.find(keys_.control());
  const bool is_edit = control != changes.end();
  const auto edit = is_edit ? durable::read_record<durable::control_record>(control->second.view())
                                .value()
                            : durable::control_record{};
  has_edits_ |= is_edit;
  if (const auto* entity = edit.removed_entity()) {
    removed_entities_.insert(*entity);
    if (is_pool(*entity))
      on_removed(*entity);
  }
  std::vector<std::size_t> pool_calls;
  for (const auto& [key, value] : changes) {
    if (key.rfind(keys_.prefix(), 0) != 0)
      continue;
    for (const auto kind : {folder::inbox, folder::dead})
      if (keys_.entity_of(kind, key))
        deliveries.on_record(kind, key, value.view());
    rows_.on_key(key, value.view());
    waits_.on_key(key, value.view(), written);
    if (keys_.entity_of(folder::reply, key))
      on_reply_key(key, value.view(), written);
    if (const auto question = sharding::parse_decimal(durable::id_in(key));
        question && keys_.entity_of(folder::open, key)) {
      deliveries.on_question(*question,
                             !value.empty()
                               && durable::read_question(value.view()).value().deferred_delay_ms);
      if (is_edit) {
        replies_.on_reply_removed(history.commands.at(*question).sender, *question);
        deferrals_.on_question_closed(*question);
      }
    }
    if (key.rfind(keys_.prefix() + std::string{pool_journal_folder}, 0) == 0)
      pool_calls.push_back(sharding::parse_decimal(value.view()).value());
    const auto entity = keys_.entity_of(folder::state, key);
    if (entity && is_pool(*entity))
      continue;
    if (entity && value.empty()) {
      require(is_edit, "only an operator deletes a state, because these handlers don't", *entity);
      on_removed(*entity);
    } else if (entity) {
      on_state(*entity, value.view(), written);
    }
  }
  on_reminders(changes);
  for (const auto index : pool_calls)
    on_pool_call(index, written);
  rows_.end_revision(journals_);
  waits_.end_revision(journals_, written);
  deferrals_.end_revision();
  index_.end_revision(journals_);
  for (const auto& letter : deliveries.end_revision(is_edit, is_paused_, time_.now() / 1'000))
    crashes.on_dead_letter(letter);
  for (const auto& [key, value] : changes)
    on_owner_key(key, value.view());
  if (is_edit)
    is_paused_ = edit.is_paused;
  if (is_edit && is_paused_)
    situations_.hit(situation::durable_paused);
}

bool durable_checks::is_new_reply(const std::string& key, revision written) const {
  if (sql)
    return sql->is_new_reply(key, written);
  const auto reply = log_.store().find(key, written);
  return reply && reply->create_revision == written;
}

void durable_checks::on_reply_key(const std::string& key, std::string_view value,
                                  revision written) {
  if (value.empty()) {
    reply_keys_.erase(key);
    return;
  }
  reply_keys_.insert(key);
  stored_replies_.emplace(key, value);
  const auto reply = durable::reply_for(std::nullopt, shared_bytes::copy_of(value)).value();
  deferrals_.on_reply_stored(sharding::parse_decimal(durable::id_in(key)).value(),
                             durable::error_in_reply(reply.view()), is_new_reply(key, written));
}

void durable_checks::on_reminders(const changed_keys& changes) {
  using durable::folder;
  for (const auto& [key, value] : changes)
    if (keys_.entity_of(folder::reminders, key))
      deliveries.on_record(folder::reminders, key,
                           durable::write_entity_record(
                             durable::read_entity_record(value.view()).value().reminders, {}));
}

void durable_checks::on_removed(const std::string& entity) {
  situations_.hit(situation::durable_entity_removed);
  replies_.on_erased(entity);
  deferrals_.on_erased(entity);
  waits_.on_asker_erased(entity);
  deliveries.on_removed(entity);
  removed_journals_[entity].push_back(std::exchange(journals_[entity], {}));
}

void durable_checks::on_pool_call(std::size_t index, revision written) {
  const auto& call = history.calls.at(index);
  const auto& command = history.commands[call.command];
  auto& journal = journals_[command.entity];
  require(call.seen_permits == last_call_in(history, journal).rows, "permits are conserved",
          call.command);
  if (command.has_waited && call.rows.size() > call.seen_permits.size())
    situations_.hit(situation::durable_permit_handed_over);
  journal += std::to_string(index) + ' ';
  on_call(call, written);
}

void durable_checks::on_owner_key(std::string_view key, std::string_view value) {
  if (const auto prefix = keys_.owners_prefix(); key.rfind(prefix, 0) == 0)
    crashes.on_owner_record(
      static_cast<std::uint32_t>(sharding::parse_decimal(key.substr(prefix.size())).value()),
      value);
  else if (const auto parsed = shard_keys_.parse(key);
           parsed && parsed->kind == sharding::shard_key_kind::ownership && value.empty())
    crashes.on_ownership_ended(parsed->shard_number);
}

void durable_checks::on_state(const std::string& entity, std::string_view journal,
                              revision written) {
  auto& known = journals_[entity];
  require(journal.substr(0, known.size()) == known, "an entity loses no committed change", entity);
  std::istringstream added{std::string{journal.substr(known.size())}};
  for (std::size_t index = 0; added >> index;)
    on_call(history.calls.at(index), written);
  known = journal;
}

void durable_checks::on_call(const durable_call& call, revision written) {
  const auto& store = log_.store();
  auto& command = history.commands[call.command];
  const auto owner = store.find(shard_keys_.ownership_key(shard_of(command.entity)), written);
  require(owner && owner->create_revision == call.token, "only an entity's owner writes its state",
          command.entity, "token", call.token.value);
  require(!command.is_denied && command.kind != durable_command::action::fail,
          "a failed request changes nothing", call.command);
  const auto previous = std::exchange(command.applied_at, written);
  if (command.is_idempotent) { // The request may run again after its stored reply has expired.
    const bool is_new = call.defers || is_new_reply(reply_key(call.command), written);
    require(is_new && previous != written, "an idempotent request takes effect once", call.command);
  } else {
    require(!previous, "a request or delivery takes effect once", call.command);
  }
  require(call.has_seen_its_rows, "a handler sees the rows of its entity", call.command);
  if (call.effect == durable_command::action::erase)
    last_erasures_[command.entity] = written;
  waits_.on_call(call, written);
  deliveries.on_call(call);
  replies_.on_call(call);
  deferrals_.on_call(call);
  if (command.kind == durable_command::action::reply)
    require(!store.find(keys_.asker(command.entity) + std::to_string(command.question), written),
            "an answered question leaves no record", command.question);
}

void durable_checks::on_request(std::size_t request, bool allows_stale) {
  check_log();
  first_sent_at_.emplace(request, log_.store().current_revision());
  if (const auto& command = history.commands[request];
      !command.is_idempotent && !is_pool(command.entity))
    committed_at_start_[request] = {removed_journals_[command.entity].size(),
                                    allows_stale ? 0 : journals_[command.entity].size()};
}

void durable_checks::on_reply(std::size_t request, const durable::caller_name& caller,
                              const result<shared_bytes>& reply) {
  check_log();
  auto& command = history.commands[request];
  const auto at_start = committed_at_start_.extract(request);
  if (!reply) {
    command.is_denied = !command.is_idempotent && reply.error().code != errc::outcome_unknown;
    require(!command.is_denied || !command.applied_at, "a failed request changes nothing", request);
    return;
  }
  if (sql && command.applied_at && !command.is_idempotent && !is_pool(command.entity))
    require(sql->was_applied(shard_of(command.entity), command.applied_at),
            "the database has a change before its caller has the reply", request);
  if (durable::read_deferral(reply->view())) {
    command.is_idempotent = true; // The deferral has given the request a key.
    return require(static_cast<bool>(command.applied_at), "a deferral follows its commit", request);
  }
  const auto record = durable::read_record<durable::reply_record>(reply->view()).value();
  const auto has_reply = [&record](const std::string& journal) {
    return journal.rfind(record.content.view(), 0) == 0;
  };
  const auto& removed = removed_journals_[command.entity];
  if (static_cast<errc>(record.code) == errc::key_absent) {
    situations_.hit(situation::durable_request_erased);
    command.is_denied = !command.is_idempotent;
    return require(command.has_waited && (command.is_idempotent || !command.applied_at)
                     && (removed_entities_.count(command.entity) != 0
                         || last_erasures_[command.entity] > first_sent_at_.at(request)),
                   "only an erasure or a removal ends a wait with key_absent", request);
  }
  require(static_cast<errc>(record.code) == errc::response_lost
            || has_reply(journals_[command.entity])
            || std::any_of(removed.begin(), removed.end(), has_reply),
          "a reply reveals only committed state", request);
  if (at_start && at_start.mapped().first == removed.size() && record.code == 0)
    require(record.content.size() >= at_start.mapped().second,
            "a reply includes every change that was committed before its request", request);
  const auto stored = durable::bind_reply(caller, *reply);
  require(!command.is_idempotent || stored_replies_.count({reply_key(request), stored}) != 0,
          "an idempotent request gets the stored reply of its own caller", request);
}

std::string journal_mark(std::string_view journal) {
  return std::to_string(journal.size()) + ' ' + std::to_string(sharding::fnv1a(journal));
}

void durable_checks::on_recorded_call(const durable::call_record& record) {
  check_log();
  const auto mark = durable::to_recorded_call(record).reply_json;
  const auto has_call = [&mark](std::string_view journal) {
    return mark.empty() || journal_mark(journal.substr(0, std::stoul(mark))) == mark;
  };
  const std::string entity{durable::key_of(record)};
  const auto& removed = removed_journals_[entity];
  require(has_call(journals_[entity]) || std::any_of(removed.begin(), removed.end(), has_call),
          "a history has only committed calls");
}

} // namespace quorate::sim
