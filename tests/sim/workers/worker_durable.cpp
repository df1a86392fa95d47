#include "tests/sim/workers/worker_durable.hpp"

#include "runtime/base/wall_clocks.hpp"
#include "runtime/durable/sql/split_request.hpp"
#include "tests/sim/checks/violation.hpp"

namespace quorate::sim {

namespace {

/// Separates the engine's watch ids from the participant's.
constexpr std::uint64_t durable_watch_offset = std::uint64_t{1} << 40;
constexpr std::int64_t wall_hour_ms = 3'600'000;
constexpr std::int64_t clock_error_hours_max = 2;
/// The hosts' true time is this far ahead of the nodes', so that a clock can be hours behind.
constexpr auto host_epoch_ms = static_cast<std::uint64_t>(clock_error_hours_max * wall_hour_ms);

/// Half of the requests name a caller, and some of their attempts come from another caller.
durable::caller_name caller_of(std::size_t request, durable::call_id call) {
  if (request % 2 == 0)
    return std::nullopt;
  return call.value % 7 == 0 ? "bob" : "ann";
}

} // namespace

worker_durable::worker_durable(world& cluster, base::random rng, const durable_workload& workload,
                               durable_checks& checks, host process)
  : world_(cluster),
    rng_(rng),
    workload_(workload),
    checks_(checks),
    host_(std::move(process)),
    clock_offset_ms_(first_wall_ms + rng_.below(wall_skew_ms_max)),
    engine_(workload.engine, rng_.fork(1)),
    handler_(cluster, rng_.fork(2), workload_, checks),
    operator_(
      rng_.fork(3), workload_, checks,
      {[this](std::uint64_t delay_ms, auto action) { post_after(delay_ms, std::move(action)); },
       [this](const auto& request, const auto& then) { submit(request, then); }}) {
  // nop
}

void worker_durable::post_after(std::uint64_t delay_ms, std::function<void()> action) {
  world_.time().after(ms(delay_ms), [this, posted = std::move(action)] { host_.post(posted); });
}

void worker_durable::start() {
  if (is_old_release())
    log(" has the old release");
  if (workload_.reads_cluster_time) {
    set_clock_error(static_cast<std::int64_t>(rng_.below(2 * clock_error_hours_max + 1))
                    - clock_error_hours_max);
    poll_cluster_time();
  }
  if (workload_.engine.sql)
    attach();
  schedule_requests();
  schedule_clock_step();
  operator_.start();
}

/// Writes what the last step of an attachment writes. The engine refuses its shards until then.
void worker_durable::attach() {
  const durable::set_keys keys{workload_.engine.set};
  durable::control_record control;
  control.database.phase = durable::attachment_phase::in_sql;
  std::vector steps{txns::put(keys.control(), durable::write_record(control))};
  for (std::uint32_t shard = 0; shard < workload_.engine.shard_count; ++shard)
    steps.push_back(
      txns::put(durable::sql::journal_keys{keys}.key(shard, sql_servers::origin.reached), {}));
  auto attachment = txns::grouped_steps(steps);
  attachment.blocks.front().conditions.push_back(txns::key_absent(keys.control()));
  host_.submit({kv::change{std::move(attachment)}}, [this](durable::store_response reply) {
    if (!sharding::to_change_result(std::move(reply)))
      post_after(100, [this] { attach(); });
  });
}

void worker_durable::quiesce() noexcept {
  is_quiescing_ = true;
  workload_.late_percent = workload_.refused_percent = workload_.slow_handler_percent = 0;
  workload_.database_failure_percent = 0;
  if (clock_error_hours_ < 0)
    set_clock_error(clock_error_hours_);
  handler_.quiesce();
  operator_.quiesce();
}

void worker_durable::acquire(std::uint32_t shard, revision token) {
  if (!knows_time()) {
    deferred_shards_[shard] = token;
    return;
  }
  tokens_[shard] = token;
  engine().acquire(shard, token);
}

void worker_durable::release(std::uint32_t shard) {
  deferred_shards_.erase(shard);
  if (!knows_time())
    return;
  const auto owned = tokens_.find(shard);
  if (owned == tokens_.end())
    return;
  const auto token = owned->second;
  if (checks_.is_owner(shard, token))
    checks_.crashes.on_interference(shard);
  const auto release_now = [this, shard, token] {
    if (const auto found = tokens_.find(shard); found == tokens_.end() || found->second != token)
      return;
    tokens_.erase(shard);
    engine().release(shard);
  };
  if (workload_.late_release_ms_max == 0 || is_quiescing_)
    return release_now();
  const auto delay_ms = rng_.below(workload_.late_release_ms_max);
  read_only_for(ms(delay_ms)); // A write would show the engine that the shard has moved.
  post_after(delay_ms, release_now);
}

// -- the clock ------------------------------------------------------------------------------------

std::uint64_t worker_durable::wall_ms() const {
  const std::int64_t scale = workload_.reads_cluster_time && clock_error_hours_ > 0 ? 24 : 1;
  const auto shift_ms = (clock_error_hours_max + scale * clock_error_hours_) * wall_hour_ms;
  return clock_offset_ms_ + static_cast<std::uint64_t>(shift_ms) + world_.now() / 1'000;
}

durable::engine& worker_durable::engine() {
  engine_.set_time({world_.now() / 1'000, corrected_.now_ms(read_own_clocks())});
  return engine_;
}

void worker_durable::poll_cluster_time() {
  if (corrected_.start_request(read_own_clocks()))
    host_.submit({kv::store_request{sharding::feature_level_request()}},
                 [this](durable::store_response reply) { on_cluster_time(std::move(reply)); });
  post_after(500, [this] { poll_cluster_time(); });
}

void worker_durable::on_cluster_time(durable::store_response response) {
  auto* reply = sharding::reply_in<kv::queue_list_reply>(response);
  if (reply != nullptr && reply->cluster_ms != 0)
    reply->cluster_ms += host_epoch_ms;
  else if (reply != nullptr && reply->feature_level < base::cluster_time_feature_level)
    set_clock_error(0); // The host will trust its clock.
  corrected_.on_reply(reply, read_own_clocks());
  if (knows_time())
    for (const auto& [shard, token] : std::exchange(deferred_shards_, {}))
      acquire(shard, token);
}

/// A handler's time decides what is due, and which due times it sets. So with
/// `durable_handler::check_due`, this shows that nothing fires or expires early.
void worker_durable::check_time(const durable::invocation& input) const {
  if (!workload_.reads_cluster_time) {
    require(input.wall_ms <= wall_ms(), "an engine's time is never ahead of its wall clock");
    return;
  }
  const auto true_ms = first_wall_ms + host_epoch_ms + world_.now() / 1'000;
  require(base::clock_distance_ms(input.wall_ms, true_ms) <= 2 * base::clock_tolerance_ms,
          "a wrong clock fires, erases and sets nothing early", host_.name, input.wall_ms, true_ms);
}

void worker_durable::schedule_clock_step() {
  if (workload_.clock_step_pause_ms_max == 0)
    return;
  post_after(rng_.chance(15) ? 0 : rng_.below(workload_.clock_step_pause_ms_max), [this] {
    if (is_quiescing_)
      return;
    if (rng_.chance(50))
      post_after(rng_.below(2'000), [this, hours = clock_error_hours_] { set_clock_error(hours); });
    set_clock_error(static_cast<std::int64_t>(rng_.below(2 * clock_error_hours_max + 1))
                    - clock_error_hours_max);
    schedule_clock_step();
  });
}

/// After healing, a host with a database is never behind, which would delay the listed reminders.
void worker_durable::set_clock_error(std::int64_t hours) {
  if (hours < 0 && is_quiescing_ && workload_.engine.sql)
    hours = 0;
  log(" has a wall clock that is wrong by ",
      workload_.reads_cluster_time && hours > 0 ? "days " : "hours ", hours);
  if (std::exchange(clock_error_hours_, hours) != hours)
    world_.situations().hit(situation::durable_clock_stepped);
}

// -- requests and handlers ------------------------------------------------------------------------

void worker_durable::schedule_requests() {
  post_after(rng_.between(1, workload_.pause_ms_max), [this] {
    if (is_quiescing_)
      return;
    for (auto left = rng_.between(1, 5); left > 0; --left)
      if (const auto entity = workload_.draw_entity(rng_);
          tokens_.count(checks_.shard_of(entity)) != 0)
        make_request(entity);
    schedule_requests();
  });
}

/// Repeats a recent idempotent request of any process, or makes a new request.
void worker_durable::make_request(const std::string& entity) {
  using action = durable_command::action;
  constexpr action kinds[] = {action::read,   action::read,   action::write,
                              action::fail,   action::send,   action::send,
                              action::send,   action::send,   action::remind,
                              action::remind, action::remind, action::cancel_reminder};
  auto& commands = checks_.history.commands;
  auto index = commands.size() - std::min<std::size_t>(commands.size(), rng_.below(12));
  if (world_.now() < reads_only_until_) {
    index = commands.size();
    commands.push_back({action::read, entity});
  } else if (index == commands.size() || !commands[index].is_idempotent) {
    index = commands.size();
    commands.push_back(
      {rng_.chance(4) ? action::erase : kinds[rng_.below(std::size(kinds))], entity});
    if (is_pool(entity) && commands.back().kind != action::erase && rng_.chance(70))
      commands.back().kind = rng_.chance(60) ? action::acquire : action::release;
    commands.back().since_ms = corrected_.now_ms(read_own_clocks());
    commands.back().is_idempotent = rng_.chance(40);
    handler_.draw_wait(commands.back());
  }
  const auto text = std::to_string(index);
  const durable::call_id call{++last_call_};
  requests_.emplace(call, index);
  durable::incoming_request content{commands[index].is_idempotent ? text : "", text, index + 1};
  content.allows_stale = workload_.has_stale_reads && index % 3 == 0;
  checks_.on_request(index, content.allows_stale);
  content.caller = caller_of(index, call);
  auto deadline_ms = world_.now() / 1'000 + rng_.below(3'000);
  if (commands[index].awaited_calls != 0 && rng_.chance(90)) {
    // A caller's attempts share their id. Another caller with the same key has its own id.
    content.waiter = {commands[index].since_ms, 2 * index + rng_.between(1, 2)};
    deadline_ms += durable::wait_margin_ms;
    waiting_calls_.insert(call);
    if (rng_.chance(20))
      post_after(rng_.below(300),
                 [this, call, key = commands[index].entity, waiter = content.waiter] {
                   leave(call);
                   engine().stop_waiting(key, waiter);
                 });
  }
  if (call.value % 11 == 0)
    content.start_by_ms = world_.now() / 1'000 + call.value % 200;
  if (call.value % 13 == 0)
    post_after(call.value % 50, [this, key = commands[index].entity, call] {
      leave(call);
      engine().cancel(key, call);
    });
  if (!content.allows_stale)
    arrivals_[call] = engine().now().wall_ms;
  engine().request(call, commands[index].entity, std::move(content), deadline_ms);
}

void worker_durable::await_reply(std::size_t request, const durable::caller_name& caller) {
  const auto& command = checks_.history.commands[request];
  const auto text = std::to_string(request);
  const durable::call_id call{++last_call_};
  requests_.emplace(call, request);
  awaiting_calls_.emplace(call, caller);
  durable::incoming_request content{text, text, request + 1};
  content.waiter = {command.since_ms, 2 * request + rng_.between(1, 2)};
  content.caller = caller;
  content.awaits_reply = true;
  engine().request(call, command.entity, std::move(content),
                   world_.now() / 1'000 + rng_.below(3'000) + durable::wait_margin_ms);
}

void worker_durable::leave(durable::call_id call) {
  if (waiting_calls_.count(call) != 0)
    waits_.on_caller_left(call);
}

void worker_durable::on_replies(const durable::effects& effects) {
  std::set<std::size_t> denied;
  for (const auto& [call, reply] : effects.replies) {
    const auto request = requests_.extract(call);
    require(!request.empty(), "a request to an entity gets one reply", call.value);
    const auto awaiting = awaiting_calls_.extract(call);
    const auto caller = awaiting ? awaiting.mapped() : caller_of(request.mapped(), call);
    checks_.on_reply(request.mapped(), caller, reply);
    if (reply && durable::read_deferral(reply->view()) && !is_quiescing_ && rng_.chance(70))
      post_after(rng_.below(20),
                 [this, index = request.mapped(), caller] { await_reply(index, caller); });
    waits_.on_reply(call);
    waiting_calls_.erase(call);
    arrivals_.erase(call);
    if (!reply && reply.error().code == errc::not_ready && !awaiting)
      denied.insert(request.mapped());
  }
  for (const auto& [call, command] : requests_)
    if (denied.count(command) != 0)
      waits_.on_denied(call);
}

/// A disturbance may pause or stall a reminder. A failing message stalls a timeout.
void worker_durable::check_due_reminders(const durable::invocation& input) const {
  const auto arrival = arrivals_.find(input.call);
  const auto request = command_in(input);
  if (arrival == arrivals_.end() || waits_.is_disturbed()
      || checks_.history.commands[request].has_waited)
    return;
  for (const auto& reminder : *input.reminders)
    require(reminder.due_ms > std::min(arrival->second, input.wall_ms) || reminder.is_failing()
              || reminder.is_timeout(),
            "a request follows the reminders that were due", request, reminder.reminder);
}

void worker_durable::run_handler(const durable::invocation& input) {
  check_time(input);
  if (is_index_partition(input.key))
    return post_after(rng_.below(workload_.handler_ms_max + 1),
                      [this, id = input.activation, done = handle_index_update(input)] {
                        engine().finished(id, done);
                      });
  const auto index = command_in(input);
  const auto shard = checks_.shard_of(input.key);
  const auto duration_ms = rng_.below(
    rng_.chance(workload_.slow_handler_percent) ? 400 : workload_.handler_ms_max + 1);
  auto outcome = handler_.handle(input);
  const auto& command = checks_.history.commands[index];
  const bool waits = outcome && outcome->failure.code == errc::not_ready;
  const bool erases = outcome && outcome->erases && outcome->failure.code == errc::none
                      && checks_.history.calls.back().had_state;
  checks_.check_log();
  if (checks_.has_edits() || (outcome && outcome->kind == durable::failure_kind::unknown_type))
    waits_.on_disturbance();
  check_due_reminders(input);
  waits_.on_call(input, {input.call ? command.since_ms : input.envelope.period_ms, waits, erases,
                         checks_.is_owner(shard, input.token), workload_.expiry_percent != 0,
                         waits && !outcome->line.empty()});
  if (command.kind != durable_command::action::read || waits)
    log(command.is_delivery() ? " delivers " : " hands request ", index, " ", command.reminder,
        " to entity ", input.key, " of shard ", shard,
        !outcome                              ? ", which is poison"
        : waits                               ? ", which waits"
        : outcome->failure.code != errc::none ? ", which fails"
                                              : "");
  if (outcome) {
    if (command.is_poison)
      checks_.crashes.on_interference(shard);
    if (input.has_payloads && outcome->state)
      outcome->replied.tagged = journal_mark(outcome->state->view());
    return post_after(duration_ms, [this, id = input.activation, done = std::move(*outcome)] {
      engine().finished(id, done);
    });
  }
  const bool is_suspect = checks_.is_owner(shard, input.token)
                          && checks_.crashes.is_counted(shard, index);
  post_after(duration_ms,
             [this, index, token = input.token, is_suspect] { crash(index, token, is_suspect); });
}

void worker_durable::crash(std::size_t command, revision token, bool is_suspect) {
  const auto& poison = checks_.history.commands[command];
  const auto shard = checks_.shard_of(poison.entity);
  const auto owned = tokens_.find(shard);
  log(" crashes in delivery ", command, is_suspect ? ", a suspect" : "");
  world_.situations().hit(situation::durable_handler_crashed);
  checks_.check_log();
  if (world_.now() / 1'000 + wall_skew_ms_max < poison.delay_ends_ms)
    checks_.crashes.on_interference(shard);
  else if (owned != tokens_.end() && owned->second == token && checks_.is_owner(shard, token))
    checks_.crashes.on_crash(shard, command);
  if (is_suspect)
    for (const auto& [number, lost] : tokens_)
      checks_.crashes.on_crash_by_suspect(lost);
  host_.crash();
}

// -- effects --------------------------------------------------------------------------------------

bool worker_durable::step() {
  if (!knows_time())
    return false;
  while (const auto next = engine().next_invocation())
    run_handler(*next);
  auto effects = engine_.take_effects();
  take_turns(effects);
  for (const auto& [id, request] : effects.requests)
    submit_for_engine(id, request);
  for (const auto& [id, request] : effects.item_requests)
    submit_to_database(id, request);
  for (auto& watch : effects.opened_watches) {
    watch.id.value += durable_watch_offset;
    host_.watches.start(watch, false, world_.now() / 1'000);
  }
  for (const auto id : effects.closed_watches)
    host_.watches.cancel(kv::watch_id{id.value + durable_watch_offset});
  on_replies(effects);
  for (const auto& call : effects.logged_calls)
    checks_.on_recorded_call(*call);
  for (const auto& each : effects.problems) {
    log(" reports for entity '", each.key, "': ", each.reason.message.substr(0, 120));
    if (each.reason.message.contains("the database lacks changes"))
      world_.situations().hit(situation::sql_shard_refused);
    if (workload_.engine.sql && each.reason.code == errc::database_unavailable)
      waits_.on_disturbance();
  }
  // A set in SQL fails a refused read or write in the next step.
  return !effects.requests.empty() || engine_.has_runnable()
         || (workload_.engine.sql && engine_.due_ms() == 0);
}

/// Grants each turn after a delay, as if other sets of the process had their turns first.
void worker_durable::take_turns(const durable::effects& effects) {
  if (effects.ends_turn)
    require(std::exchange(turn_, turn::none) == turn::granted, "only a granted turn ends");
  if (!effects.requests_turn)
    return;
  require(std::exchange(turn_, turn::requested) == turn::none,
          "a set requests a turn only after its last turn has ended");
  post_after(rng_.chance(50) ? 0 : rng_.below(rng_.chance(80) ? 20 : 500), [this] {
    world_.situations().hit(situation::durable_turn_granted);
    turn_ = turn::granted;
    engine().grant_turn();
  });
}

void worker_durable::submit_for_engine(durable::request_id id, const sharding::request& request) {
  submit(request, [this, id](durable::store_response reply) {
    if (!reply)
      log(" gets ", to_string(reply.error().code), " for its engine's request ", id.value);
    if (!reply && !sharding::is_transient(reply.error().code))
      waits_.on_disturbance();
    engine().on_reply(id, std::move(reply));
  });
}

/// Each of two servers has every other shard. The failing server executes its part or not.
durable::sql::item_reply worker_durable::execute_in_database(
  const durable::sql::item_request& request, std::optional<std::uint32_t> failing_server) {
  checks_.check_log();
  const auto now_ms = first_wall_ms + host_epoch_ms + world_.now() / 1'000;
  if (!workload_.has_two_servers)
    return checks_.sql->execute(request, now_ms);
  const auto server_of = [](std::uint32_t shard) { return shard % 2; };
  std::map<std::uint32_t, result<durable::sql::item_reply>> replies;
  for (const auto& [server, part] : durable::sql::split_request(request, server_of)) {
    const bool fails = server == failing_server;
    auto reply = fails && world_.now() % 2 == 0 ? durable::sql::item_reply{}
                                                : checks_.sql->execute(part, now_ms);
    replies.emplace(server, fails ? make_error(errc::database_unavailable)
                                  : result<durable::sql::item_reply>{std::move(reply)});
  }
  return durable::sql::join_replies(request, server_of, std::move(replies)).value();
}

/// A request that fails may still take effect, also much later.
void worker_durable::submit_to_database(durable::request_id id,
                                        const durable::sql::item_request& request) {
  const auto deliver = [this, id](result<durable::sql::item_reply> reply) {
    engine().on_item_reply(id, std::move(reply));
  };
  const bool is_apply = std::holds_alternative<durable::sql::apply_request>(request);
  const auto extra_ms = is_apply ? rng_.below(workload_.apply_delay_ms_max + 1) : 0;
  std::optional<std::uint32_t> failing_server;
  if (workload_.has_two_servers && rng_.chance(workload_.database_failure_percent))
    failing_server = rng_.below(2);
  const bool fails = rng_.chance(workload_.database_failure_percent);
  const auto delay_ms = [&] { return rng_.below(fails && rng_.chance(50) ? 1'500 : 10); };
  if (fails)
    post_after(delay_ms(), [deliver] { deliver(make_error(errc::database_unavailable)); });
  if (fails && rng_.chance(50))
    return;
  const auto request_ms = extra_ms + delay_ms();
  world_.time().after(ms(request_ms),
                      [this, request, failing_server, deliver, fails, reply_ms = delay_ms()] {
                        const auto reply = execute_in_database(request, failing_server);
                        if (!fails)
                          post_after(reply_ms, [deliver, reply] { deliver(reply); });
                      });
}

void worker_durable::submit(const sharding::request& request, const store_callback& then) {
  const auto fail = [this, &then](errc code) {
    post_after(rng_.below(200), [then, code] { then(make_error(code)); });
  };
  if (rng_.chance(workload_.refused_percent))
    return fail(rng_.chance(50) ? errc::memory_full : errc::permission_denied);
  if (rng_.chance(workload_.late_percent)) {
    post_after(rng_.chance(50) ? 0 : rng_.below(1'000),
               [this, request] { host_.submit(request, [](const durable::store_response&) {}); });
    return fail(errc::outcome_unknown);
  }
  host_.submit(request, [this, then](durable::store_response reply) {
    if (!reply && reply.error().code == errc::memory_full)
      world_.situations().hit(reply.error().message.find("backlog") != std::string::npos
                                ? situation::durable_backpressure
                                : situation::durable_store_full);
    then(std::move(reply));
  });
}

bool worker_durable::on_watch(kv::watch_id id, const client_side::watch_notification& update) {
  if (id.value < durable_watch_offset)
    return false;
  engine().on_watch(kv::watch_id{id.value - durable_watch_offset}, update);
  return true;
}

} // namespace quorate::sim
