#include "runtime/client/durable/engine.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Requests enter a mailbox early, so that their idempotency keys are looked up concurrently. The
/// other requests stay in the key's call queue, where they can still follow a moving shard.
constexpr std::size_t mailbox_window = 64;
constexpr std::size_t mailbox_window_bytes = std::size_t{1} << 20;
constexpr std::size_t reads_in_flight_max = 256;
constexpr std::uint64_t inbox_page_max = 256;
/// Bounds how late a reminder is after the wall clock has jumped forward.
constexpr std::uint64_t clock_check_ms = 10'000;

std::size_t request_size(const activation& entity, const task& request) {
  return sizeof(task) + entity.location.second.size() + request.idempotency_key.size()
         + request.content.message.size();
}

/// Copies the value, which would otherwise keep a whole network buffer alive.
shared_bytes first_value(const kv::range_result& range) {
  return range.records.empty() ? shared_bytes{}
                               : shared_bytes::copy_of(range.records.front().value.view());
}

result<kv::range_result> range_in(store_response reply) {
  if (!reply)
    return reply.error();
  auto* range = std::get_if<kv::range_reply>(&*reply);
  if (range == nullptr)
    return make_error(errc::malformed);
  return std::move(range->range);
}

result<void> load_from(const store_response& reply, activation& entity) {
  if (!reply)
    return reply.error();
  const auto* found = std::get_if<kv::txn_read_reply>(&*reply);
  if (found == nullptr)
    return make_error(errc::malformed);
  const auto& steps = found->results.blocks.at(0).steps;
  const auto encoded = first_value(std::get<kv::range_result>(steps.at(1)));
  auto reminders = encoded.empty() ? reminder_list{} : read_record<reminder_list>(encoded.view());
  if (!reminders)
    return reminders.error();
  entity.state = first_value(std::get<kv::range_result>(steps.at(0)));
  entity.reminders = std::move(*reminders);
  return {};
}

error shard_not_owned() {
  return make_error(errc::unreachable, "The entity's shard moved before the request was handled.");
}

} // namespace

result<void> check_request_keys(std::string_view key, std::string_view idempotency_key) {
  if (key.empty() || key.size() > limits::durable_key_bytes_max)
    return make_error(errc::invalid_argument, "A durable entity's key must have 1 to 4,096 bytes.");
  if (idempotency_key.size() > limits::durable_key_bytes_max)
    return make_error(errc::invalid_argument, "An idempotency key is limited to 4,096 bytes.");
  return {};
}

engine::engine(engine_options options, base::random rng)
  : options_(std::move(options)),
    keys_(options_.set),
    scanner_(keys_, options_.shard_count, agenda_, effects_),
    writer_(options_.set, options_.reply_retention_ms, rng) {
  // nop
}

// -- shards ---------------------------------------------------------------------------------------

void engine::acquire(std::uint32_t shard, revision token) {
  release(shard);
  tokens_.emplace(shard, token);
  writer_.observe(token);
  scanner_.add_shard(shard);
}

void engine::release(std::uint32_t shard) {
  const auto owned = tokens_.extract(shard);
  if (!owned)
    return;
  writer_.discard({shard, owned.mapped()});
  scanner_.remove_shard(shard);
  agenda_.remove_shard(shard);
  for (auto next = by_address_.lower_bound({shard, {}});
       next != by_address_.end() && next->first.first == shard;) {
    auto& entity = *(next++)->second;
    while (!entity.staged.empty())
      complete(entity, entity.staged,
               make_error(errc::outcome_unknown,
                          "The entity's shard moved before the write was confirmed."));
    while (!entity.mailbox.empty())
      complete(entity, entity.mailbox, shard_not_owned());
    wakeups_ -= entity.wakeup ? 1 : 0;
    passivate(entity);
  }
}

void engine::release_all() {
  while (!tokens_.empty())
    release(tokens_.begin()->first);
}

// -- requests -------------------------------------------------------------------------------------

bool engine::request(call_id call, std::string key, std::string_view input,
                     std::uint64_t deadline_ms) {
  const auto refuse = [&](error reason) {
    effects_.replies.emplace_back(call, std::move(reason));
    return false;
  };
  auto decoded = read_record<request_record>(input);
  if (!decoded)
    return refuse(make_error(
      errc::malformed,
      "The call is not a request to a durable entity. All processes that join under this name must use quorate::durable_entities."));
  if (const auto valid = check_request_keys(key, decoded->idempotency_key); !valid)
    return refuse(valid.error());
  const auto shard = sharding::shard_layout{options_.shard_count, shard_hash::mixed}.shard_of(key);
  if (tokens_.count(shard) == 0)
    return refuse(shard_not_owned());
  if (request_bytes_ >= options_.staged_bytes_max) {
    ++counts_.refused_total;
    return refuse(make_error(errc::overloaded,
                             "Too many requests are waiting for the store at the entity's owner."));
  }
  auto& entity = activate({shard, std::move(key)});
  auto& added = entity.mailbox.emplace_back();
  added.call = call;
  added.deadline_ms = deadline_ms;
  added.content.message = std::move(decoded->message);
  added.idempotency_key = std::move(decoded->idempotency_key);
  request_bytes_ += request_size(entity, added);
  if (!added.idempotency_key.empty())
    if (auto& lookup = entity.lookups[added.idempotency_key]; lookup.tasks++ == 0)
      lookup.read = read({entity.id, folder::reply, added.idempotency_key});
  const auto waiting = entity.mailbox.size();
  advance(entity);
  return waiting < mailbox_window && waiting * input.size() < mailbox_window_bytes;
}

/// Removes the first of `tasks`, and sends `reply` if that task is a request.
void engine::complete(activation& entity, std::list<task>& tasks, result<shared_bytes> reply) {
  const auto& done = tasks.front();
  if (done.origin != task::source::request) {
    --entity.wakeup->tasks;
  } else {
    effects_.replies.emplace_back(done.call, std::move(reply));
    request_bytes_ -= request_size(entity, done) + done.reply.size();
    if (const auto lookup = entity.lookups.find(done.idempotency_key);
        lookup != entity.lookups.end() && --lookup->second.tasks == 0)
      entity.lookups.erase(lookup);
  }
  tasks.pop_front();
}

// -- activation and passivation -------------------------------------------------------------------

activation* engine::find(activation_id id) {
  const auto found = activations_.find(id);
  return found != activations_.end() ? &found->second : nullptr;
}

activation& engine::activate(address location) {
  auto*& entity = by_address_[location];
  if (entity == nullptr) {
    const activation_id id{++counts_.activated_total};
    entity = &activations_[id];
    entity->id = id;
    entity->token = tokens_.at(location.first);
    entity->location = std::move(location);
  }
  leave_cache(*entity);
  return *entity;
}

/// Takes the entity's next step after any event. May destroy the activation.
void engine::advance(activation& entity) {
  if (entity.wakeup)
    advance_wakeup(entity);
  const bool needs_state = !entity.mailbox.empty() || (entity.wakeup && entity.wakeup->awaits_load);
  if (needs_state && !entity.is_loaded && !entity.load)
    entity.load = read({entity.id, folder::state});
  if (can_start(entity) && !std::exchange(entity.is_scheduled, true))
    runnable_.push_back(entity.id);
  if (needs_state || entity.wakeup || entity.load || entity.is_running || !entity.staged.empty()
      || entity.idle_position)
    return;
  if (entity.passivates || !entity.is_loaded)
    return passivate(entity);
  entity.idle_position = idle_.insert(idle_.end(), &entity);
  entity.idle_since_ms = now_.steady_ms;
  constexpr std::size_t index_bytes = 200; // The activation's nodes in the maps and the list.
  entity.cached_bytes = sizeof(activation) + index_bytes + 2 * entity.location.second.size()
                        + entity.state.size();
  for (const auto& each : entity.reminders)
    entity.cached_bytes += sizeof(delivery) + each.reminder.size() + each.message.size();
  cached_bytes_ += entity.cached_bytes;
}

void engine::leave_cache(activation& entity) {
  if (const auto position = std::exchange(entity.idle_position, std::nullopt)) {
    idle_.erase(*position);
    cached_bytes_ -= entity.cached_bytes;
  }
}

void engine::passivate(activation& entity) {
  leave_cache(entity);
  by_address_.erase(entity.location);
  activations_.erase(activations_.find(entity.id));
}

// -- reads ----------------------------------------------------------------------------------------

request_id engine::read(pending_read query) {
  const request_id id{++last_request_};
  queued_reads_.emplace_hint(queued_reads_.end(), id, std::move(query));
  return id;
}

void engine::send_reads() {
  while (!queued_reads_.empty() && sent_reads_.size() < reads_in_flight_max) {
    auto next = queued_reads_.extract(queued_reads_.begin());
    const auto& query = next.mapped();
    const auto* entity = find(query.activation);
    if (entity == nullptr)
      continue;
    const auto& key = entity->location.second;
    kv::store_request content;
    if (query.kind == folder::state) {
      kv::txn_block both;
      for (const auto kind : {folder::state, folder::reminders})
        both.then.emplace_back(txns::key_value_query(kv::single_key(keys_.key(kind, key))));
      content = kv::txn_read_request{txns::single_block_txn(std::move(both))};
    } else if (query.kind == folder::reply) {
      content = kv::range_request{txns::key_value_query(
        kv::single_key(keys_.key(folder::reply, key, query.idempotency_key)))};
    } else {
      auto page = txns::key_value_query(kv::prefix_range(keys_.key(folder::inbox, key, {})));
      page.limit = inbox_page_max;
      content = kv::range_request{std::move(page)};
    }
    effects_.requests.emplace_back(next.key(), sharding::request{std::move(content)});
    sent_reads_.insert(std::move(next));
  }
}

void engine::on_reply(request_id id, store_response reply) {
  if (id == commit_request_)
    return on_commit(writer_.on_reply(std::move(reply), now_.steady_ms));
  if (id == scan_request_)
    return scanner_.on_reply(reply, now_);
  const auto query = sent_reads_.extract(id);
  auto* entity = query ? find(query.mapped().activation) : nullptr;
  if (entity == nullptr)
    return;
  const auto lookup = entity->lookups.find(query.mapped().idempotency_key);
  if (id == entity->load) {
    on_loaded(*entity, reply);
  } else if (query.mapped().kind == folder::inbox) {
    on_inbox(*entity, range_in(std::move(reply)));
  } else if (lookup != entity->lookups.end() && lookup->second.read == id) {
    const auto found = range_in(std::move(reply));
    lookup->second.read = {};
    lookup->second.reply = found ? result<shared_bytes>{first_value(*found)} : found.error();
  }
  advance(*entity);
}

void engine::on_loaded(activation& entity, const store_response& reply) {
  entity.load = {};
  const auto loaded = load_from(reply, entity);
  entity.is_loaded = static_cast<bool>(loaded);
  if (loaded)
    return agenda_.set_reminder(entity.location, entity.next_reminder_ms());
  if (!sharding::is_transient(loaded.error().code))
    report(entity, "The entity can't be loaded", loaded.error());
  while (!entity.mailbox.empty())
    complete(entity, entity.mailbox, loaded.error());
  if (entity.wakeup) {
    entity.wakeup->awaits_load = false;
    postpone(entity, task::source::reminder);
    postpone(entity, task::source::inbox);
  }
}

// -- effects --------------------------------------------------------------------------------------

void engine::report(const activation& entity, const std::string& context, const error& reason) {
  effects_.problems.push_back(
    {entity.location.second, make_error(reason.code, context + ": " + reason.message)});
}

effects engine::take_effects() {
  start_wakeups();
  while (!idle_.empty()
         && (cached_bytes_ > options_.cache_bytes_max
             || now_.steady_ms >= idle_.front()->idle_since_ms + options_.idle_timeout_ms))
    passivate(*idle_.front());
  if (now_.steady_ms >= stuck_check_ms_)
    report_stuck_handlers();
  if (auto commit = writer_.next_request(now_.steady_ms))
    effects_.requests.emplace_back(commit_request_ = request_id{++last_request_},
                                   std::move(*commit));
  if (auto page = scanner_.next_request(now_.steady_ms))
    effects_.requests.emplace_back(scan_request_ = request_id{++last_request_}, std::move(*page));
  send_reads();
  counts_.problems_total += effects_.problems.size();
  return std::exchange(effects_, {});
}

std::uint64_t engine::due_ms() const {
  auto out = std::min({writer_.due_ms(), scanner_.due_ms(), stuck_check_ms_});
  if (!idle_.empty())
    out = std::min(out, idle_.front()->idle_since_ms + options_.idle_timeout_ms);
  if (const auto wall_ms = agenda_.earliest_ms(); wall_ms != never && can_wake())
    out = std::min(out, now_.steady_ms
                          + std::min(wall_ms - std::min(wall_ms, now_.wall_ms), clock_check_ms));
  return out;
}

engine_counts engine::counts() const {
  auto out = counts_;
  out.active = activations_.size();
  out.staged_bytes = writer_.staged_bytes();
  out.scheduled = agenda_.size();
  out.overdue_ms = now_.wall_ms - std::min(now_.wall_ms, agenda_.earliest_ms());
  return out;
}

} // namespace quorate::durable
