#include "tests/sim/workers/worker.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

std::vector<std::string> addresses_of_nodes(const world& in) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < in.size(); ++i)
    out.push_back(in.at(i).options.address);
  return out;
}

client_side::caller_options calling_options(const world& in, base::random& draw) {
  client_side::caller_options out;
  out.nodes = addresses_of_nodes(in);
  out.deadline_ms = draw.between(1'000, 10'000);
  out.attempt_ms_max = draw.between(100, 500);
  out.reliable_transport = true;
  return out;
}

client_side::watch_client_options watching_options(const world& in, base::random& draw) {
  client_side::watch_client_options out;
  out.nodes = addresses_of_nodes(in);
  if (draw.chance(50))
    out.local_node = out.nodes[draw.below(out.nodes.size())];
  out.attempt_ms_max = draw.between(100, 3'000);
  return out;
}

sharding::store_response answer_of_store(client_side::client_reply&& from) {
  if (auto* found = std::get_if<kv::store_reply>(&from))
    return std::move(*found);
  const auto* why = std::get_if<error>(&from);
  return why != nullptr ? *why : make_error(errc::malformed);
}

} // namespace

worker::worker(world& in, base::random draw, const worker_options& how, shared_work& common,
               worker_number number)
  : world_(in),
    draw_(draw),
    how_(how),
    checks_(common.shards),
    number_(number),
    caller_(calling_options(in, draw_), draw_.fork(1)),
    watching_(watching_options(in, draw_), draw_.fork(2)),
    sharing_(how.process, draw_.fork(3)),
    shards_(sharing_.join(how.shards)),
    calls_(in, draw_.fork(4), how.calls, common.calls, common.lines,
           {how.process.name, number, how.shards.name, how.shards.layout(),
            how.shards.callback_timeout_ms, how.process.ttl_ms,
            [this](const calls::reachability& x) {
              sharing_.set_reachable(shards_, x.process, x.address, x.is_reachable);
            },
            [this](action what) { arrive(std::move(what)); }, [this] { return still_until_; }}) {
  sharing_.subscribe_to_owners(shards_);
  if (how.jobs.concurrency != 0)
    jobs_.emplace(in, draw_.fork(5), how.jobs, common.jobs,
                  worker_jobs::host{how.process.name,
                                    [this](action what) { arrive(std::move(what)); },
                                    [this](sharding::request what, hears_store then) {
                                      submit(std::move(what), std::move(then));
                                    }});
}

void worker::begin() {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " starts, life ", number_);
  calls_.begin();
  if (jobs_)
    jobs_->begin();
  work();
}

/// A process that stands still does it as soon as it goes on; one that has died never does.
void worker::arrive(action what) {
  if (!lives_)
    return;
  if (stands_still())
    return world_.time().at(still_until_, [this, what = std::move(what)] { arrive(what); });
  what();
  work();
}

// -- what its actors do ---------------------------------------------------------------------------------------------

void worker::work() {
  while (lives_ && work_once()) {
    // nop
  }
  if (!lives_)
    return;
  checks_.require_ended(number_, world_.now());
  calls_.require_in_time();
  const auto due_ms = std::min(sharing_.due_ms(),
                               jobs_ ? jobs_->queue().due_ms() : sharding::never);
  require(due_ms > now_ms(), "a process that has nothing to do sleeps", name(), "wakes at ms",
          due_ms, "now", now_ms());
  sleep();
}

/// Whether there was anything to do.
bool worker::work_once() {
  sharing_.set_has_queue_workers(jobs_ && !jobs_->queue().is_drained());
  auto wanted = sharing_.take_effects(now_ms());
  tell_user(wanted);
  for (auto& [id, what] : wanted.requests)
    submit(std::move(what), [this, id = id](sharding::store_response said) {
      sharing_.on_reply(id, std::move(said), now_ms());
    });
  for (const auto id : wanted.watches_to_cancel)
    watching_.cancel(id);
  for (auto& each : wanted.watches_to_open)
    watching_.start(std::move(each), false, now_ms());
  const bool has_called = calls_.work_once();
  const bool has_worked = jobs_ && jobs_->work_once(sharing_.entry().lease(now_ms()));
  auto called = caller_.take_effects();
  for (const auto& each : called.requests)
    send(each);
  for (auto& each : called.finished)
    if (const auto found = requests_.find(each.id); found != requests_.end()) {
      const auto then = std::move(found->second);
      requests_.erase(found);
      then(answer_of_store(std::move(each.content)));
    }
  auto watched = watching_.take_effects();
  for (const auto& [to, calls] : watched.calls)
    watch(to, calls);
  for (auto& [id, news] : watched.notifications) {
    const bool is_batch = std::holds_alternative<kv::watch_batch>(news);
    sharing_.on_watch_event(id, std::move(news), now_ms());
    if (is_batch)
      watching_.acknowledge(id);
  }
  return finish_retirement() || has_called || has_worked || !wanted.requests.empty()
         || !wanted.watches_to_open.empty() || !wanted.watches_to_cancel.empty()
         || !wanted.callbacks.empty() || !called.requests.empty() || !called.finished.empty()
         || !watched.calls.empty() || !watched.notifications.empty();
}

/// Until something is due.
void worker::sleep() {
  const auto due = std::min({sharing_.due_ms(), calls_.due_ms(),
                             jobs_ ? jobs_->queue().due_ms() : sharding::never,
                             caller_.next_due_ms().value_or(sharding::never),
                             watching_.next_due_ms().value_or(sharding::never)});
  if (due >= wakes_ms_)
    return;
  wakes_ms_ = due;
  world_.time().at(std::max(world_.now(), due * 1'000), [this, due] {
    if (due != wakes_ms_)
      return; // Something earlier was due in between.
    arrive([this] {
      wakes_ms_ = sharding::never;
      calls_.tick();
      caller_.tick(now_ms());
      watching_.tick(now_ms());
    });
  });
}

void worker::submit(sharding::request what, hears_store then) {
  const client_side::call_id call{++last_call_};
  requests_.emplace(call, std::move(then));
  const auto at_most_ms = what.deadline_ms - std::min(what.deadline_ms, now_ms());
  std::visit(
    [&](auto&& content) {
      caller_.submit(call, std::forward<decltype(content)>(content), now_ms(), {at_most_ms});
    },
    std::move(what.content));
}

// -- its user -------------------------------------------------------------------------------------------------------

/// In the order of `api::participant_actor`: what is lost ends before the validity of a new lease
/// is known, under which others may begin.
void worker::tell_user(const sharding::participant::effects& news) {
  for (const auto& each : news.callbacks)
    if (each.event.is_lost())
      call(each);
  calls_.set_valid_until(sharing_.entry().valid_until_ms());
  for (const auto& each : news.callbacks)
    if (!each.event.is_lost())
      call(each);
  const auto* holders = sharing_.owners(shards_);
  for (const auto& [set, moved] : news.owner_changes)
    for (const auto shard : moved)
      if (auto x = holders != nullptr ? holders->find(shard) : std::nullopt)
        calls_.on_holder(shard, calls::owner_endpoint{x->process, x->address, x->token});
      else
        calls_.on_holder(shard, std::nullopt);
  for (const auto& [set, address] : news.departed)
    calls_.stop_probing(address);
  for (const auto& [set, status] : news.statuses)
    for (const auto shard : status.stuck_shards)
      calls_.lose(shard);
}

void worker::call(const sharding::participant::user_callback& what) {
  const auto shard = what.event.number;
  world_.lines().line(world_.now(), trace::nobody, "process", name(),
                      what.event.is_start ? " begins" : " ends", " shard ", shard, " token ",
                      what.event.token.value);
  if (what.event.is_start) {
    checks_.begins(number_, shard, what.event.token, world_.now());
    calls_.prepare(shard, what.event.token);
    return run_callback(what);
  }
  checks_.ends(number_, shard, world_.now());
  calls_.end(shard, what.event.reason,
             [this, what](bool is_graceful) { run_callback(what, is_graceful); });
}

/// The process hears a little later that it has returned, because it has threads.
void worker::run_callback(const sharding::participant::user_callback& what, bool is_graceful) {
  const bool fails = draw_.chance(how_.fail_percent) || !is_graceful;
  const auto lasts_ms = draw_.chance(how_.hang_percent) ? 3 * how_.shards.callback_timeout_ms
                                                        : draw_.below(how_.call_ms_max + 1);
  const auto is_heard_after = draw_.chance(10) ? draw_.below(ms(2)) : 0;
  const auto returned = [this, set = what.set, shard = what.event.number, fails] {
    checks_.returned(number_, shard, fails, world_.now());
    sharing_.on_callback_returned(set, shard, fails, now_ms());
  };
  world_.time().after(ms(lasts_ms), [this, what = what.event, fails, is_heard_after, returned] {
    arrive([this, what, fails, is_heard_after, returned] {
      if (what.is_start && !fails)
        calls_.has_begun(what.number, what.token);
      if (is_heard_after == 0)
        return returned();
      world_.time().after(is_heard_after, [this, returned] { arrive(returned); });
    });
  });
}

// -- what befalls it ------------------------------------------------------------------------------------------------

void worker::stand_still(micros lasts) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " stands still for us ",
                      lasts);
  still_until_ = std::max(still_until_, world_.now() + lasts);
}

void worker::kill() {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " ends");
  lives_ = false;
  checks_.died(number_);
  calls_.die();
  for (const auto& [address, x] : std::exchange(connections_, {}))
    world_.hang_up(x.id);
}

void worker::retire() {
  arrive([this] {
    world_.lines().line(world_.now(), trace::nobody, "process", name(), " retires");
    retires_ = true;
    calls_.stop();
    if (jobs_)
      jobs_->queue().drain();
    sharing_.shut_down(now_ms());
  });
}

/// Whether it has taken another step.
bool worker::finish_retirement() {
  if (!retires_)
    return false;
  const auto* shards = sharing_.find(shards_);
  if (shards != nullptr && shards->is_drained() && calls_.is_idle()
      && (!jobs_ || jobs_->queue().is_drained())) {
    sharing_.close(shards_, now_ms());
    return true;
  }
  if (shards == nullptr && sharing_.entry().has_left())
    kill();
  return false;
}

void worker::compact(revision to) {
  arrive([this, to] {
    caller_.submit(client_side::call_id{++last_call_}, kv::change{kv::compaction{to}}, now_ms());
  });
}

} // namespace quorate::sim
