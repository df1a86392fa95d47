#include "runtime/durable/engine.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Requests enter a mailbox early, so that their idempotency keys are looked up concurrently. The
/// other requests stay in the key's call queue, where they can still follow a moving shard.
constexpr std::size_t mailbox_window = 64;
constexpr std::size_t mailbox_window_bytes = std::size_t{1} << 20;
/// Bounds how long a step of the wall clock goes unnoticed.
constexpr std::uint64_t clock_check_ms = 10'000;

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
    clock_(options_.retry_backoff),
    sql_(make_sql_storage()),
    scanner_(keys_, options_.shard_count, sql_ == nullptr, clock_, agenda_, effects_),
    writer_(options_.set, options_.reply_retention_ms, sql_ ? &sql_->writer : nullptr, rng),
    fence_(options_.set, effects_),
    guard_(keys_, options_.crashes_max),
    history_(options_.history, effects_),
    monitor_(options_.handler_timeout_ms, effects_),
    cache_(options_.cache_bytes_max, options_.idle_timeout_ms, options_.memory_share_bytes),
    reader_(keys_, activations_, effects_, last_request_, sql_ ? &sql_->reader : nullptr,
            reader_callbacks()),
    wakeups_(clock_, agenda_, guard_, reader_, options_.store_retry_ms, options_.has_hooks),
    mailboxes_(reader_, fence_, history_, effects_),
    outbox_(options_.set, clock_, writer_),
    waiters_({options_.set, options_.waiters_max, options_.staged_bytes_max}, clock_, mailboxes_,
             outbox_, effects_, waiter_callbacks()) {
  // nop
}

void engine::set_time(instant measured) {
  const auto step = clock_.set(measured);
  if (step == delivery_clock::step::forward) {
    report(
      {}, errc::precondition_failed,
      "The wall clock has jumped forward. Reminders follow it if it stays there for 30 seconds.");
  } else if (step == delivery_clock::step::back) {
    report(
      {}, errc::precondition_failed,
      "The wall clock has jumped back. Reminders that were set before wait for their whole delay at most.");
    scanner_.rescan(false);
    if (sql_)
      for (const auto& [shard, owned] : shards_)
        sql_->reminders.restart(shard);
    for (const auto& [id, entity] : activations_) // The scan misses staged reminders.
      agenda_.hint_reminder(entity.location, clock_.due_ms(*entity.reminders));
  }
}

// -- shards ---------------------------------------------------------------------------------------

void engine::acquire(std::uint32_t shard, revision token) {
  release(shard);
  shards_.emplace(shard, owned_shard{token, now().steady_ms, now().wall_ms});
  clock_.on_shard_acquired();
  writer_.observe(token);
  guard_.add_shard(shard, token);
  scanner_.add_shard(shard);
  if (sql_)
    sql_->shared.acquire(shard, token);
}

void engine::release(std::uint32_t shard) {
  drain(shard);
  const auto owned = shards_.extract(shard);
  if (!owned)
    return;
  writer_.discard({shard, owned.mapped().token});
  scanner_.remove_shard(shard);
  fence_.remove_shard(shard);
  agenda_.remove_shard(shard);
  if (sql_)
    sql_->release(shard);
  for (auto next = by_address_.lower_bound({shard, {}});
       next != by_address_.end() && next->first.first == shard;) {
    auto& entity = *(next++)->second;
    while (!entity.staged.empty())
      mailboxes_.complete(entity, entity.staged,
                          make_error(errc::outcome_unknown,
                                     "The entity's shard moved before the write was confirmed."));
    while (!entity.mailbox.empty())
      mailboxes_.complete(entity, entity.mailbox, shard_not_owned_error());
    if (entity.is_delivering)
      guard_.on_abandoned(entity.location, entity.id);
    wakeups_.remove(entity);
    passivate(entity);
  }
  release_guard({shard, owned.mapped().token});
  if (shards_.empty()) // The control record isn't watched any more.
    history_.clear(now().wall_ms);
}

void engine::release_all() {
  while (!shards_.empty())
    release(shards_.begin()->first);
}

// -- requests -------------------------------------------------------------------------------------

bool engine::request(call_id call, std::string key, incoming_request content,
                     std::uint64_t deadline_ms) {
  const auto refuse = [&](error reason) {
    effects_.replies.emplace_back(call, std::move(reason));
    return false;
  };
  if (const auto valid = check_request_keys(key, content.idempotency_key); !valid)
    return refuse(valid.error());
  const auto shard = shard_of(key);
  if (shards_.count(shard) == 0)
    return refuse(shard_not_owned_error());
  if (mailboxes_.request_bytes() + fence_.held_bytes() >= options_.staged_bytes_max) {
    ++counts_.refused_total;
    return refuse(make_error(errc::overloaded,
                             "Too many requests are waiting for the store at the entity's owner."));
  }
  auto& entity = activate({shard, std::move(key)});
  auto& added = entity.mailbox.emplace_back();
  added.call = call;
  added.deadline_ms = deadline_ms;
  added.arrived_ms = content.arrived_ms;
  added.arrived_wall_ms = now().wall_ms;
  added.start_by_ms = content.start_by_ms;
  added.content.message = std::move(content.message);
  added.idempotency_key = std::move(content.idempotency_key);
  added.request_hash = content.hash;
  added.type_index = content.type_index;
  added.traceparent = std::move(content.traceparent);
  added.caller = std::move(content.caller);
  added.hides_mistakes = content.hides_mistakes;
  added.allows_stale = content.allows_stale;
  added.wait.id = content.waiter;
  added.wait.awaits_reply = content.awaits_reply;
  mailboxes_.admit(entity, added);
  const auto size = request_size(entity, added);
  const auto waiting = entity.mailbox.size();
  advance(entity);
  return content.waiter || (waiting < mailbox_window && waiting * size < mailbox_window_bytes);
}

void engine::drain(std::uint32_t shard) {
  if (const auto owned = shards_.find(shard); owned != shards_.end())
    owned->second.is_draining = true;
  waiters_.end_all(shard);
}

void engine::stop_waiting(const std::string& key, const waiter_id& waiter) {
  waiters_.stop({shard_of(key), key}, waiter);
}

// -- activation and passivation -------------------------------------------------------------------

activation* engine::find(activation_id id) {
  return find_activation(activations_, id);
}

activation* engine::find(const address& location) const {
  const auto found = by_address_.find(location);
  return found != by_address_.end() ? found->second : nullptr;
}

activation& engine::activate(address location) {
  auto*& entity = by_address_[location];
  if (entity == nullptr) {
    const activation_id id{++counts_.activated_total};
    entity = &activations_[id];
    entity->id = id;
    entity->token = shards_.at(location.first).token;
    entity->acquired_ms = shards_.at(location.first).acquired_ms;
    entity->written_by = writer_.last_revision();
    entity->location = std::move(location);
  }
  cache_.remove_idle(*entity);
  return *entity;
}

/// Takes the entity's next step after any event. May destroy the activation.
void engine::advance(activation& entity) {
  if (entity.is_loaded && entity.rows.needs_purge() && entity.staged.empty() && !entity.is_running)
    stage_purge(entity);
  waiters_.advance_lines(entity);
  if (entity.wakeup)
    wakeups_.collect_reminders(entity);
  bool can_start = next_turn(entity) != turn::none;
  wake_for_request(entity, entity.wakeup && wakeups_.end_if_done(entity));
  if (wake_for_parked(entity))
    can_start = next_turn(entity) != turn::none;
  const bool needs_state = !entity.mailbox.empty() || (entity.wakeup && entity.wakeup->awaits_load);
  if (needs_state && !entity.is_loaded && !entity.load)
    reader_.load(entity);
  cache_.measure(entity);
  if (can_start && !entity.is_scheduled && cache_.take_turn(entity)) {
    entity.is_scheduled = true;
    runnable_.push_back(entity.id);
  }
  if (!entity.is_scheduled && !entity.is_running)
    writer_.release(entity.id);
  if (needs_state || entity.wakeup || entity.load || entity.is_running || !entity.staged.empty()
      || entity.idle_position)
    return;
  if ((entity.passivates && entity.late_revisions.empty()) || !entity.is_loaded)
    return passivate(entity);
  cache_.add_idle(entity, now().steady_ms);
}

void engine::passivate(activation& entity) {
  if (sql_ && entity.is_loaded && sql_->reminders.is_distant(clock_.due_ms(*entity.reminders)))
    agenda_.set_reminder(entity.location, never);
  cache_.remove(entity);
  by_address_.erase(entity.location);
  activations_.erase(activations_.find(entity.id));
}

void engine::trim_cache() {
  for (auto* entity : cache_.take_yielded()) {
    if (entity->mailbox.empty() && !entity->wakeup)
      continue;
    // Nothing is staged, so the rollback only starts the load, and is no reason for caution.
    const bool was_cautious = entity->is_cautious;
    roll_back(*entity, false);
    entity->is_cautious = was_cautious;
    cache_.unload(*entity);
  }
  while (auto* entity = cache_.next_to_passivate(now().steady_ms))
    passivate(*entity);
}

// -- loads and wake-ups -----------------------------------------------------------------------------

entity_reader::callbacks engine::reader_callbacks() {
  return {[this](activation& entity, const auto& outcome) { end_load(entity, outcome); },
          [this](activation& entity, const auto& page) { on_inbox(entity, page); },
          [this](activation& entity) { advance(entity); },
          [this](const activation& entity) { return inbox_revision_min(entity); }};
}

waiters::callbacks engine::waiter_callbacks() {
  return {[this](const address& location) { return find(location); },
          [this](const address& location) -> activation& { return activate(location); },
          [this](activation& entity) { advance(entity); },
          [this](activation& entity, change_set changes) { stage(entity, std::move(changes)); }};
}

void engine::end_load(activation& entity, const result<void>& outcome) {
  entity.load = {};
  entity.is_loaded = static_cast<bool>(outcome);
  if (outcome) {
    cache_.on_loaded(entity);
    // The inbox may have withdrawals that no wake-up has read.
    if (!entity.wakeup && entity.parked.first_due() != nullptr)
      agenda_.hint_deliveries(entity.location, now().steady_ms, now().steady_ms);
    return agenda_.set_reminder(entity.location, clock_.due_ms(*entity.reminders));
  }
  if (!sharding::is_transient(outcome.error().code))
    report(entity, "The entity can't be loaded", outcome.error());
  while (!entity.mailbox.empty())
    mailboxes_.complete(entity, entity.mailbox, outcome.error());
  if (entity.wakeup)
    wakeups_.abort(entity, now().steady_ms + options_.store_retry_ms);
}

/// The inbox must reflect the entity's own writes, operators' edits, and the messages that have
/// woken it. A due reminder must follow all earlier messages, which only a quorum can list.
std::optional<revision> engine::inbox_revision_min(const activation& entity) const {
  if (!entity.is_loaded || clock_.due_ms(*entity.reminders) <= now().wall_ms)
    return std::nullopt;
  return std::max({entity.written_by, control_.modified, scanner_.last_revision()});
}

void engine::on_inbox(activation& entity, const result<kv::range_reply>& page) {
  entity.wakeup->inbox_read = {};
  if (page)
    return wakeups_.on_inbox(entity, *page);
  if (!sharding::is_transient(page.error().code))
    report(entity, "The inbox can't be read", page.error());
  entity.wakeup->holds_reminders = true;
  wakeups_.block_inbox(entity, options_.store_retry_ms);
}

bool engine::can_wake() const noexcept {
  return wakeups_.has_capacity() && control_.modified && !control_.is_paused
         && !control_.is_pending;
}

void engine::start_wakeups() {
  while (can_wake() && agenda_.due_in_ms(now()) == 0) {
    const auto due = agenda_.pop(now());
    if (auto& entity = activate(due.entity); wakeups_.start(entity, due))
      advance(entity);
  }
}

/// Starts a wake-up if a request waits for due reminders. If the last such wake-up `is_stalled`,
/// fails the requests instead.
void engine::wake_for_request(activation& entity, bool is_stalled) {
  if (entity.wakeup || entity.is_running || !wakeups_.holds_request(entity, control_.is_paused))
    return;
  if (!is_stalled) {
    wakeups_.start(entity, {entity.location, true, now().steady_ms});
    entity.wakeup->is_for_request = true;
    return;
  }
  for (; !entity.mailbox.empty(); ++counts_.refused_total) {
    mailboxes_.complete(
      entity, entity.mailbox,
      make_error(
        errc::overloaded,
        "A reminder of the entity is due, but waits for the store; or its expiry's change hook fails; or its expiry waits for an earlier delivery that is paused or failing. See 'quorate entity show'."));
    waiters_.advance_lines(entity);
  }
}

/// Starts or schedules a wake-up for the due parked questions. Returns whether it has started.
bool engine::wake_for_parked(activation& entity) {
  if (entity.wakeup || !entity.is_loaded || entity.parked.first_due() == nullptr)
    return false;
  if (may_run_parked(entity) && control_.modified) {
    cache_.remove_idle(entity);
    wakeups_.start_for_parked(entity);
    return true;
  }
  const auto due_ms = std::max(now().steady_ms, entity.parked_retry_ms);
  agenda_.hint_deliveries(entity.location, due_ms, due_ms);
  return false;
}

// -- effects --------------------------------------------------------------------------------------

void engine::on_reply(request_id id, store_response reply) {
  if (id == commit_request_)
    on_commit(writer_.on_reply(std::move(reply), now().steady_ms));
  else if (id == scan_request_)
    on_scanned(scanner_.on_reply(reply));
  else if (id == fence_request_)
    fence_.on_reply(reply);
  else if (!(sql_ && sql_->shared.on_reply(id, reply)))
    reader_.on_reply(id, std::move(reply));
}

void engine::report(std::string key, errc code, std::string message) {
  effects_.problems.push_back({std::move(key), error{code, std::move(message)}});
}

void engine::report(const activation& entity, const std::string& context, const error& reason,
                    std::string traceparent) {
  effects_.problems.push_back(
    problem::of_call(entity.location.second, context, reason, std::move(traceparent)));
}

effects engine::take_effects() {
  if (sql_)
    take_sql_decisions();
  if (control_.is_pending && writer_.is_idle())
    apply_control();
  check_hung_handlers();
  waiters_.resume_due();
  sweep_mailboxes();
  do
    start_wakeups();
  while (readmit());
  take_guard_effects();
  trim_cache();
  if (auto commit = writer_.next_request(now().steady_ms))
    effects_.requests.emplace_back(commit_request_ = request_id{++last_request_},
                                   std::move(*commit));
  if (auto page = scanner_.next_request())
    effects_.requests.emplace_back(scan_request_ = request_id{++last_request_}, std::move(*page));
  if (auto confirmation = fence_.next_request())
    effects_.requests.emplace_back(fence_request_ = request_id{++last_request_},
                                   std::move(*confirmation));
  reader_.send(cache_.state_loads_max(), cache_.row_pages_max());
  if (sql_)
    sql_->send();
  counts_.problems_total += effects_.problems.size();
  check_invariants();
  return std::exchange(effects_, {});
}

std::uint64_t engine::due_ms() const {
  auto out = std::min({writer_.due_ms(), scanner_.due_ms(), guard_.due_ms(),
                       waiters_.sleeping().due_ms(), monitor_.due_ms(), sweep_ms_,
                       cache_.due_ms()});
  if (sql_)
    out = std::min(out, sql_->due_ms());
  if (const auto delay_ms = agenda_.due_in_ms(now()); delay_ms != never && can_wake())
    out = std::min(out, now().steady_ms + std::min(delay_ms, clock_check_ms));
  return out;
}

result<found_calls> engine::find_calls(std::string_view key, std::size_t limit) const {
  const auto owned = shards_.find(shard_of(key));
  if (owned == shards_.end())
    return shard_not_owned_error();
  return history_.find(key, owned->second.token, owned->second.acquired_wall_ms, limit);
}

engine_counts engine::counts() const {
  auto out = counts_;
  out.active = activations_.size();
  out.staged_bytes = writer_.staged_bytes();
  out.scheduled = agenda_.size();
  out.waiting_requests = waiters_.sleeping().size();
  out.refused_total += waiters_.refused_total();
  out.rows_loaded_total = reader_.rows_loaded_total();
  out.memory_bytes = cache_.bytes() + agenda_.bytes();
  if (cache_.share_bytes() != SIZE_MAX)
    out.memory_budget_bytes = cache_.share_bytes() + agenda_.bytes();
  out.displaced_total = cache_.displaced_total();
  out.overdue_ms = now().steady_ms - oldest_wakeup().waiting_since_ms;
  return out;
}

} // namespace quorate::durable
