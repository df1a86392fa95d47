#include "tests/sim/workers/worker_durable.hpp"

#include "tests/sim/checks/violation.hpp"

namespace quorate::sim {

namespace {

/// Separates the engine's watch ids from the participant's.
constexpr std::uint64_t durable_watch_offset = std::uint64_t{1} << 40;

} // namespace

durable_workload random_durable_workload(base::random rng, const std::string& set,
                                         std::uint32_t shard_count) {
  const auto percent = [&rng](std::uint64_t most) {
    return rng.chance(60) ? rng.between(1, most) : 0;
  };
  durable_workload out;
  out.engine.set = set;
  out.engine.shard_count = shard_count;
  out.engine.idle_timeout_ms = rng.below(rng.chance(50) ? 200 : 20'000);
  out.engine.cache_bytes_max = rng.below(rng.chance(30) ? 2'000 : 1'000'000);
  out.engine.staged_bytes_max = rng.between(1, rng.chance(20) ? 4'000 : 1'000'000);
  out.engine.reply_retention_ms = 3'000; // A run ends when all leases have expired.
  out.engine.attempts_max = static_cast<std::uint32_t>(rng.between(1, 4));
  out.engine.retry_backoff = {20, 300};
  out.engine.store_retry_ms = rng.between(10, 500);
  out.entities = rng.between(1, 8);
  out.pause_ms_max = rng.between(30, 200);
  out.handler_ms_max = rng.below(10);
  out.fail_percent = percent(30);
  out.late_percent = percent(20);
  out.refused_percent = percent(15);
  return out;
}

worker_durable::worker_durable(world& cluster, base::random rng, const durable_workload& workload,
                               durable_checks& checks, host process)
  : world_(cluster),
    rng_(rng),
    workload_(workload),
    checks_(checks),
    host_(std::move(process)),
    clock_offset_ms_(first_wall_ms + rng_.below(wall_skew_ms_max)),
    engine_(workload.engine, rng_.fork(1)) {
  // nop
}

durable::engine& worker_durable::engine() {
  const auto now_ms = world_.now() / 1'000;
  engine_.set_time({now_ms, clock_offset_ms_ + now_ms});
  return engine_;
}

void worker_durable::post_after(std::uint64_t delay_ms, std::function<void()> action) {
  world_.time().after(ms(delay_ms), [this, posted = std::move(action)] { host_.post(posted); });
}

void worker_durable::quiesce() noexcept {
  is_quiescing_ = true;
  workload_.late_percent = workload_.refused_percent = 0;
}

void worker_durable::acquire(std::uint32_t shard, revision token) {
  shards_.insert(shard);
  engine().acquire(shard, token);
}

void worker_durable::release(std::uint32_t shard) {
  shards_.erase(shard);
  engine().release(shard);
}

// -- requests and handlers ------------------------------------------------------------------------

void worker_durable::start() {
  post_after(rng_.between(1, workload_.pause_ms_max), [this] {
    if (is_quiescing_)
      return;
    for (auto left = rng_.between(1, 5); left > 0; --left)
      if (const auto entity = std::to_string(rng_.below(workload_.entities));
          shards_.count(checks_.shard_of(entity)) != 0)
        make_request(entity);
    start();
  });
}

/// Repeats a recent idempotent request of any process, or makes a new request.
void worker_durable::make_request(const std::string& entity) {
  auto& commands = checks_.commands;
  auto index = commands.size() - std::min<std::size_t>(commands.size(), rng_.below(12));
  if (index == commands.size() || !commands[index].is_idempotent) {
    constexpr auto last_kind = static_cast<std::uint64_t>(durable_command::action::cancel);
    index = commands.size();
    commands.push_back({static_cast<durable_command::action>(rng_.below(last_kind + rng_.below(2))),
                        entity,
                        {},
                        0,
                        rng_.chance(40)});
  }
  const auto text = std::to_string(index);
  const durable::call_id call{++last_call_};
  requests_.emplace(call, index);
  engine().request(call, commands[index].entity,
                   {commands[index].is_idempotent ? text : "", text, index + 1},
                   world_.now() / 1'000 + rng_.below(3'000));
}

durable::handler_result worker_durable::handle(const durable::invocation& input) {
  using action = durable_command::action;
  const auto index = sharding::parse_decimal(input.message.view()).value();
  const auto command = checks_.commands.at(index);
  require(command.entity == input.key, "a message reaches its own entity", index);
  require(input.wall_ms >= command.due_ms, "no reminder fires early", index);
  durable::handler_result out;
  out.reply = input.state;
  out.passivates = rng_.chance(5);
  if (command.kind == action::read)
    return out;
  const auto created = checks_.commands.size();
  const std::string journal{input.state.view()};
  out.state = out.reply = journal + std::to_string(checks_.calls.size()) + ' ';
  checks_.calls.push_back({index, input.token, created});
  out.erases = command.kind == action::cancel;
  if (command.kind == action::send) {
    const auto receiver = std::to_string(rng_.below(workload_.entities));
    checks_.commands.push_back({action::receive, receiver, input.key});
    out.messages.push_back({workload_.engine.set, receiver, std::to_string(created)});
  } else if (command.kind == action::remind) {
    const auto due_ms = input.wall_ms + rng_.below(rng_.chance(50) ? 50 : 6'000);
    checks_.commands.push_back({action::fire, input.key, {}, due_ms});
    out.reminders.push_back({std::to_string(created), due_ms, 0, std::to_string(created)});
  }
  if (command.kind == action::fail
      || (command.kind >= action::receive && rng_.chance(workload_.fail_percent)))
    out.failure = {errc::precondition_failed, journal};
  return out;
}

// -- effects --------------------------------------------------------------------------------------

bool worker_durable::step() {
  while (const auto next = engine().next_invocation())
    post_after(
      rng_.below(workload_.handler_ms_max + 1),
      [this, id = next->activation, outcome = handle(*next)] { engine().finished(id, outcome); });
  auto effects = engine_.take_effects();
  if (effects.requests_turn)
    post_after(rng_.below(20), [this] { engine().grant_turn(); });
  for (const auto& [id, request] : effects.requests)
    submit(id, request);
  for (auto& watch : effects.opened_watches) {
    watch.id.value += durable_watch_offset;
    host_.watches.start(watch, false, world_.now() / 1'000);
  }
  for (const auto id : effects.closed_watches)
    host_.watches.cancel(kv::watch_id{id.value + durable_watch_offset});
  for (const auto& [call, reply] : effects.replies) {
    const auto request = requests_.extract(call);
    require(!request.empty(), "a request to an entity gets one reply", call.value);
    checks_.on_reply(request.mapped(), reply);
  }
  return !effects.requests.empty() || engine_.has_runnable();
}

void worker_durable::submit(durable::request_id id, const sharding::request& request) {
  const auto fail = [this, id](errc code) {
    post_after(rng_.below(200), [this, id, code] { engine().on_reply(id, make_error(code)); });
  };
  if (rng_.chance(workload_.refused_percent))
    return fail(rng_.chance(50) ? errc::memory_full : errc::not_authorised);
  if (rng_.chance(workload_.late_percent)) {
    post_after(rng_.chance(50) ? 0 : rng_.below(1'000),
               [this, request] { host_.submit(request, [](const durable::store_response&) {}); });
    return fail(errc::outcome_unknown);
  }
  host_.submit(request, [this, id](durable::store_response reply) {
    engine().on_reply(id, std::move(reply));
  });
}

bool worker_durable::on_watch(kv::watch_id id, const client_side::watch_notification& update) {
  if (id.value < durable_watch_offset)
    return false;
  engine().on_watch(kv::watch_id{id.value - durable_watch_offset}, update);
  return true;
}

} // namespace quorate::sim
