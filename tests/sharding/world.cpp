#include "tests/sharding/world.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/client/sharding/keys.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

namespace {

constexpr std::uint64_t patience_ms = 2'000;

shard_options options_for(const world_options& how, std::uint32_t weight) {
  shard_options out;
  out.name = "jobs";
  out.count = how.shards;
  out.weight = weight;
  out.callback_timeout_ms = patience_ms;
  return out;
}

} // namespace

// -- a process ------------------------------------------------------------------------------------

process::process(world& in, std::string name, std::uint32_t weight)
  : world_(in),
    name_(std::move(name)),
    work_({name_, in.how_.ttl_ms}, in.draw_.fork(in.draw_.next())),
    set_(work_.join(options_for(in.how_, weight))),
    watcher_{++in.last_watcher_} {
  in.watchers_[watcher_] = this;
}

void process::drain() {
  drains_ = true;
  work_.drain(set_, world_.now_ms());
  act();
}

bool process::is_drained() const {
  return work_.find(set_)->is_drained();
}

void process::freeze(std::uint64_t for_ms) {
  frozen_until_ms_ = world_.now_ms() + for_ms;
}

void process::cut_off(std::uint64_t for_ms) {
  cut_until_ms_ = world_.now_ms() + for_ms;
}

void process::lose_history() {
  for (const auto id : std::exchange(watches_, {}))
    work_.on_watch_event(id, make_error(errc::compacted), world_.now_ms());
  act();
}

void process::wake() {
  if (world_.now_ms() < wakes_ms_)
    return;
  wakes_ms_ = never;
  act();
}

void process::act() {
  auto todo = work_.take_effects(world_.now_ms());
  for (const auto& [id, what] : todo.requests)
    send(what, [id = id](process& x, store_response said) {
      x.work_.on_reply(id, std::move(said), x.world_.now_ms());
    });
  for (const auto id : todo.watches_to_cancel)
    world_.watches_.cancel(watcher_, id);
  for (const auto& each : todo.watches_to_open)
    watches_.insert(each.id);
  for (const auto& each : todo.watches_to_open)
    world_.later(*this, 500, [each](process& x) {
      x.world_.watches_.start(x.watcher_, each, x.world_.store_);
      x.world_.send_news();
    });
  for (const auto& each : todo.callbacks)
    call_user(each);
  const auto due = work_.due_ms();
  EXPECT_GT(due, world_.now_ms()) << name_ << " has done all that it can do now";
  if (due >= wakes_ms_ || due == never)
    return;
  wakes_ms_ = due;
  const auto now = world_.now_ms();
  world_.later(*this, std::max(due, now + 1) * 1'000 - world_.now_us_,
               [](process& x) { x.wake(); });
}

/// An answer that never comes is an unknown outcome in the end. The request may have been executed,
/// at once or just before the next one.
void process::send(const request& what, const taker& then) {
  ++requests_;
  ++world_.requests_;
  const auto patience = std::min(what.deadline_ms, world_.now_ms() + 5'000) - world_.now_ms();
  const bool is_cut = world_.now_ms() < cut_until_ms_;
  if (is_cut || world_.draw_.chance(world_.how_.lost_percent)) {
    if (!is_cut && world_.draw_.chance(50))
      static_cast<void>(world_.execute(what));
    world_.later(*this, patience * 1'000, [then](process& x) {
      then(x, make_error(errc::outcome_unknown));
      x.act();
    });
    return;
  }
  world_.later(*this, world_.draw_.between(100, 1'500), [then, what](process& x) {
    auto said = std::make_shared<store_response>(x.world_.execute(what));
    x.world_.send_news();
    x.world_.later(x, x.world_.draw_.between(100, 1'500), [then, said](process& y) {
      then(y, std::move(*said));
      y.act();
    });
  });
}

void process::call_user(const participant::user_callback& x) {
  const auto& habits = world_.how_.users;
  const bool fails = world_.draw_.chance(habits.fail_percent) || is_broken_;
  const bool hangs = world_.draw_.chance(habits.hang_percent);
  const auto number = x.event.number;
  if (x.event.is_start) {
    world_.check_begin(*this, number, x.event.token);
    const auto lease = work_.entry().lease(world_.now_ms());
    EXPECT_TRUE(begun_.emplace(number, begun_shard{x.event.token, lease}).second)
      << "begins and ends alternate";
  } else {
    EXPECT_EQ(begun_.count(number), 1U) << "begins and ends alternate";
  }
  const auto takes_ms = hangs ? 3 * patience_ms : world_.draw_.below(habits.call_ms_max + 1);
  world_.later(*this, takes_ms * 1'000 + 10, [x, fails](process& y) { y.return_from(x, fails); });
}

void process::return_from(const participant::user_callback& x, bool failed) {
  if (!x.event.is_start || failed)
    begun_.erase(x.event.number);
  work_.on_callback_returned(x.set, x.event.number, failed, world_.now_ms());
  act();
}

// -- the world ------------------------------------------------------------------------------------

world::world(std::uint64_t seed, world_options how) : how_(how), draw_(seed) {
  store_.begin_history();
}

process& world::start(const std::string& name, std::uint32_t weight) {
  auto& out = processes_[name];
  EXPECT_EQ(out, nullptr) << name << " lives";
  out = std::make_unique<process>(*this, name, weight);
  out->act();
  return *out;
}

void world::kill(const std::string& name) {
  auto found = processes_.find(name);
  found->second->exists_ = false;
  watches_.remove_watcher(found->second->watcher_);
  watchers_.erase(found->second->watcher_);
  former_.push_back(std::move(found->second));
  processes_.erase(found);
}

std::vector<std::string> world::names() const {
  std::vector<std::string> out;
  for (const auto& [name, x] : processes_)
    out.push_back(name);
  return out;
}

void world::later(std::uint64_t about_us, std::function<void()> what) {
  events_.emplace(now_us_ + about_us, std::move(what));
}

/// Unless the process has ended by then. One that stands still does it as soon as it goes on.
void world::later(const process& of, std::uint64_t about_us, std::function<void(process&)> what) {
  auto* to = const_cast<process*>(&of);
  later(about_us, [this, to, what = std::move(what)]() mutable {
    if (!to->exists_)
      return;
    if (now_ms() < to->frozen_until_ms_)
      return later(*to, to->frozen_until_ms_ * 1'000 - now_us_, std::move(what));
    what(*to);
  });
}

store_response world::execute(const request& what) {
  std::visit([this](const auto& content) { bytes_ += base::encode(content).size(); }, what.content);
  auto out = execute_now(what);
  if (out)
    bytes_ += base::encode(*out).size();
  return out;
}

store_response world::execute_now(const request& what) {
  if (const auto* change = std::get_if<kv::change>(&what.content)) {
    const auto done = store_.execute(kv::change{*change});
    if (const auto* grant = std::get_if<kv::lease_grant>(change);
        grant && done.outcome == errc::none)
      leases_[grant->lease] = now_ms() + done.ttl_ms;
    if (const auto* gone = std::get_if<kv::lease_revocation>(change))
      leases_.erase(gone->lease);
    return kv::store_reply{done};
  }
  const auto& asked = std::get<kv::store_request>(what.content);
  if (const auto* range = std::get_if<kv::range_request>(&asked)) {
    auto found = store_.range(range->query);
    return found
             ? store_response{kv::store_reply{kv::range_reply{std::move(*found), store_.current()}}}
             : store_response{found.error()};
  }
  kv::lease_reply out;
  for (const auto id : std::get<kv::keep_alive_request>(asked).leases) {
    const auto found = leases_.find(id);
    if (found != leases_.end())
      found->second = now_ms() + how_.ttl_ms;
    out.leases.push_back({id, found != leases_.end() ? how_.ttl_ms : 0, 0, {}});
  }
  return kv::store_reply{std::move(out)};
}

void world::end_leases() {
  kv::housekeeping over;
  for (const auto& [id, until_ms] : leases_)
    if (until_ms <= now_ms())
      over.expired_leases.push_back(id);
  if (over.expired_leases.empty())
    return;
  for (const auto id : over.expired_leases)
    leases_.erase(id);
  store_.execute(over);
}

/// Events reach a process in their order.
void world::send_news() {
  watches_.scan(store_);
  for (auto& each : watches_.take_updates()) {
    bytes_ += base::encode(each.update).size();
    const auto found = watchers_.find(each.recipient);
    if (found == watchers_.end())
      continue;
    auto& until_us = news_until_us_[each.recipient];
    until_us = std::max(
      {until_us, now_us_ + draw_.between(100, 1'500), found->second->cut_until_ms_ * 1'000});
    later(*found->second, until_us - now_us_, [what = std::move(each.update)](process& x) {
      if (const auto* batch = std::get_if<kv::watch_batch>(&what)) {
        x.work_.on_watch_event(batch->id, *batch, x.world_.now_ms());
        x.world_.watches_.acknowledge(x.watcher_, batch->id);
        x.world_.send_news();
      } else if (const auto* ended = std::get_if<kv::watch_ended>(&what)) {
        x.work_.on_watch_event(ended->id, ended->reason, x.world_.now_ms());
      }
      x.act();
    });
  }
}

void world::write(kv::txn_step step) {
  EXPECT_TRUE(execute({kv::change{txns::in_one_block({{}, {std::move(step)}, {}})}}));
  send_news();
}

void world::run_for(std::uint64_t ms) {
  static_cast<void>(run_until([] { return false; }, ms));
}

std::optional<std::uint64_t> world::run_until(const std::function<bool()>& is_so,
                                              std::uint64_t at_most_ms) {
  const auto began = now_ms();
  const auto until_us = now_us_ + at_most_ms * 1'000;
  auto looks_us = now_us_;
  while (!is_so()) {
    looks_us = std::max(looks_us, now_us_ / 10'000 * 10'000 + 10'000); // The leader looks at
                                                                       // leases.
    const auto next = events_.begin();
    const bool has_event = next != events_.end() && next->first < looks_us;
    now_us_ = std::max(now_us_, has_event ? next->first : looks_us);
    if (now_us_ >= until_us)
      return std::nullopt;
    if (!has_event) {
      end_leases();
      watches_.notify_progress();
      send_news();
      continue;
    }
    const auto what = std::move(next->second);
    events_.erase(next);
    what();
  }
  return now_ms() - began;
}

std::string world::keys() const {
  std::string out;
  store_.for_each([&out](const auto& key, std::string_view value, revision) {
    out += std::string{key} + " = " + std::string{value} + '\n';
  });
  for (const auto& [name, x] : processes_)
    out += name + " works on " + std::to_string(x->begun().size()) + '\n';
  return out;
}

bool world::is_settled() const {
  std::size_t begun = 0;
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  for (const auto& [name, x] : processes_) {
    begun += x->begun().size();
    if (x->drains_)
      continue;
    least = std::min(least, x->begun().size());
    most = std::max(most, x->begun().size());
  }
  return begun == how_.shards && most - least <= 1;
}

/// Whoever else still works on the shard has lost it: its lease is over, or it was too slow.
void world::check_begin(const process& by, std::uint32_t number, revision token) {
  ++begins_;
  EXPECT_GT(token, newest_tokens_[number]) << "tokens rise";
  newest_tokens_[number] = token;
  for (const auto& [name, x] : processes_) {
    const auto had = x->begun().find(number);
    if (x.get() == &by || had == x->begun().end())
      continue;
    const auto hanging = x->work().find(x->set())->stuck_shards();
    const bool hangs = std::count(hanging.begin(), hanging.end(), number) != 0;
    EXPECT_TRUE(hangs || leases_.count(had->second.lease) == 0)
      << "shard " << number << " begins at " << by.name() << ", and " << name << " still has it";
  }
}

} // namespace quorate::sharding
