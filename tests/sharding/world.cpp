#include "tests/sharding/world.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/sharding/keys.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

namespace {

constexpr std::uint64_t callback_timeout_ms = 2'000;

shard_options make_shard_options(const world_options& options, std::uint32_t weight) {
  shard_options out;
  out.name = "jobs";
  out.shard_count = options.shard_count;
  out.weight = weight;
  out.callback_timeout_ms = callback_timeout_ms;
  return out;
}

} // namespace

// -- a process ------------------------------------------------------------------------------------

process::process(world& sim, std::string name, const shard_options& options)
  : world_(sim),
    name_(std::move(name)),
    participant_({name_, sim.options_.ttl_ms}, sim.rng_.fork(sim.rng_.next())),
    joined_set_id_(participant_.join(options)),
    watcher_{++sim.last_watcher_id_} {
  sim.watchers_[watcher_] = this;
}

void process::drain() {
  is_draining_ = true;
  participant_.drain(joined_set_id_, world_.now_ms());
  run_effects();
}

bool process::is_drained() const {
  return participant_.find_shard_owner(joined_set_id_)->is_drained();
}

void process::freeze(std::uint64_t for_ms) {
  frozen_until_ms_ = world_.now_ms() + for_ms;
}

void process::partition(std::uint64_t for_ms) {
  partitioned_until_ms_ = world_.now_ms() + for_ms;
}

void process::lose_connection(const std::string& address) {
  unreachable_addresses_.insert(address);
  report_connection(address, connection_event::failed);
}

void process::report_connection(const std::string& address, connection_event event) {
  participant_.on_connection_event(joined_set_id_, address, event, world_.now_ms());
  run_effects();
}

void process::fail_watches_as_compacted() {
  for (const auto id : std::exchange(watches_, {}))
    participant_.on_watch_event(id, make_error(errc::compacted), world_.now_ms());
  run_effects();
}

void process::on_wakeup_timer() {
  if (world_.now_ms() < wakeup_ms_)
    return;
  wakeup_ms_ = never;
  run_effects();
}

void process::run_effects() {
  auto todo = participant_.take_effects(world_.now_ms());
  for (const auto& [id, action] : todo.requests)
    send(action, [id = id](process& x, store_response reply) {
      x.participant_.on_reply(id, std::move(reply), x.world_.now_ms());
    });
  for (const auto id : todo.watches_to_cancel)
    world_.watches_.cancel(watcher_, id);
  for (const auto& each : todo.watches_to_open)
    watches_.insert(each.id);
  for (const auto& each : todo.watches_to_open)
    world_.schedule(*this, 500, [each](process& x) {
      x.world_.watches_.start(x.watcher_, each, x.world_.store_);
      x.world_.deliver_watch_events();
    });
  for (const auto& each : todo.callbacks)
    simulate_callback(each);
  for (const auto& [set, host] : todo.connections_to_open)
    world_.schedule(*this, 500, [address = host.address](process& x) {
      x.report_connection(address, x.unreachable_addresses_.count(address) != 0
                                     ? connection_event::failed
                                     : connection_event::responsive);
    });
  const auto due = participant_.due_ms();
  EXPECT_GT(due, world_.now_ms()) << name_ << " has done all that it can do now";
  if (due >= wakeup_ms_ || due == never)
    return;
  wakeup_ms_ = due;
  const auto now = world_.now_ms();
  world_.schedule(*this, std::max(due, now + 1) * 1'000 - world_.now_us_,
                  [](process& x) { x.on_wakeup_timer(); });
}

/// Sends a request. A lost reply times out as `outcome_unknown`, and the request may or may not
/// have been executed.
void process::send(const request& sent, const reply_handler& then) {
  ++request_count_;
  ++world_.request_count_;
  const auto timeout_ms = std::min(sent.deadline_ms, world_.now_ms() + 5'000) - world_.now_ms();
  const bool is_cut = world_.now_ms() < partitioned_until_ms_;
  if (is_cut || world_.rng_.chance(world_.options_.lost_reply_percent)) {
    if (!is_cut && world_.rng_.chance(50))
      static_cast<void>(world_.execute_and_count_bytes(sent));
    world_.schedule(*this, timeout_ms * 1'000, [then](process& x) {
      then(x, make_error(errc::outcome_unknown));
      x.run_effects();
    });
    return;
  }
  world_.schedule(*this, world_.rng_.between(100, 1'500), [then, sent](process& x) {
    auto reply = std::make_shared<store_response>(x.world_.execute_and_count_bytes(sent));
    x.world_.deliver_watch_events();
    x.world_.schedule(x, x.world_.rng_.between(100, 1'500), [then, reply](process& y) {
      then(y, std::move(*reply));
      y.run_effects();
    });
  });
}

void process::simulate_callback(const participant::user_callback& callback) {
  const auto& habits = world_.options_.callback_behavior;
  const bool fails = world_.rng_.chance(habits.fail_percent) || callbacks_fail_;
  const bool hangs = world_.rng_.chance(habits.hang_percent);
  const auto number = callback.event.shard_number;
  if (callback.event.is_start) {
    world_.check_exclusive_shard_start(*this, number, callback.event.token);
    const auto lease = participant_.find_shard_owner(callback.set)->lease();
    EXPECT_TRUE(running_shards_.emplace(number, running_shard{callback.event.token, lease}).second)
      << "begins and ends alternate";
  } else {
    EXPECT_EQ(running_shards_.count(number), 1U) << "begins and ends alternate";
  }
  const auto takes_ms = hangs ? 3 * callback_timeout_ms
                              : world_.rng_.below(habits.callback_duration_ms_max + 1);
  world_.schedule(*this, takes_ms * 1'000 + 10,
                  [callback, fails](process& y) { y.finish_callback(callback, fails); });
}

void process::finish_callback(const participant::user_callback& x, bool failed) {
  if (!x.event.is_start || failed)
    running_shards_.erase(x.event.shard_number);
  participant_.on_callback_returned(x.set, x.event.shard_number, failed, world_.now_ms());
  run_effects();
}

// -- the world ------------------------------------------------------------------------------------

world::world(std::uint64_t seed, world_options options) : options_(options), rng_(seed) {
  store_.enable_history();
}

process& world::start(const std::string& name, std::uint32_t weight) {
  return start(name, make_shard_options(options_, weight));
}

process& world::start(const std::string& name, const shard_options& options) {
  auto& out = processes_[name];
  EXPECT_EQ(out, nullptr) << name << " lives";
  out = std::make_unique<process>(*this, name, options);
  out->run_effects();
  return *out;
}

void world::kill(const std::string& name) {
  auto found = processes_.find(name);
  found->second->is_alive_ = false;
  watches_.remove_watcher(found->second->watcher_);
  watchers_.erase(found->second->watcher_);
  dead_processes_.push_back(std::move(found->second));
  processes_.erase(found);
}

std::vector<std::string> world::process_names() const {
  std::vector<std::string> out;
  for (const auto& [name, x] : processes_)
    out.push_back(name);
  return out;
}

void world::schedule(std::uint64_t delay_us, std::function<void()> action) {
  scheduled_actions_.emplace(now_us_ + delay_us, std::move(action));
}

/// Schedules an action for a process. It is dropped if the process has died, and delayed while it
/// is paused.
void world::schedule(const process& target, std::uint64_t delay_us,
                     std::function<void(process&)> action) {
  auto* receiver = const_cast<process*>(&target);
  schedule(delay_us, [this, receiver, pending = std::move(action)]() mutable {
    if (!receiver->is_alive_)
      return;
    if (now_ms() < receiver->frozen_until_ms_)
      return schedule(*receiver, receiver->frozen_until_ms_ * 1'000 - now_us_, std::move(pending));
    pending(*receiver);
  });
}

store_response world::execute_and_count_bytes(const request& sent) {
  std::visit([this](const auto& content) { bytes_transferred_ += base::encode(content).size(); },
             sent.content);
  auto out = execute_on_store(sent);
  if (out)
    bytes_transferred_ += base::encode(*out).size();
  return out;
}

store_response world::execute_on_store(const request& sent) {
  if (const auto* change = std::get_if<kv::change>(&sent.content)) {
    if (is_disk_full_)
      return make_error(errc::storage_full);
    const auto done = store_.execute(kv::change{*change});
    if (const auto* grant = std::get_if<kv::lease_grant>(change);
        grant && done.outcome == errc::none)
      lease_expiry_ms_[grant->lease] = now_ms() + done.ttl_ms;
    if (const auto* gone = std::get_if<kv::lease_revocation>(change))
      lease_expiry_ms_.erase(gone->lease);
    return kv::store_reply{done};
  }
  const auto& query = std::get<kv::store_request>(sent.content);
  if (const auto* range = std::get_if<kv::range_request>(&query)) {
    auto found = store_.range(range->query);
    return found ? store_response{kv::store_reply{
             kv::range_reply{std::move(*found), store_.current_revision()}}}
                 : store_response{found.error()};
  }
  kv::lease_reply out;
  for (const auto id : std::get<kv::keep_alive_request>(query).leases) {
    const auto found = lease_expiry_ms_.find(id);
    if (found != lease_expiry_ms_.end())
      found->second = now_ms() + options_.ttl_ms;
    out.leases.push_back({id, found != lease_expiry_ms_.end() ? options_.ttl_ms : 0, 0, {}});
  }
  return kv::store_reply{std::move(out)};
}

void world::expire_leases() {
  kv::housekeeping over;
  for (const auto& [id, until_ms] : lease_expiry_ms_)
    if (until_ms <= now_ms())
      over.expired_leases.push_back(id);
  if (over.expired_leases.empty())
    return;
  for (const auto id : over.expired_leases)
    lease_expiry_ms_.erase(id);
  store_.execute(over);
}

/// Delivers watch events to each process in order.
void world::deliver_watch_events() {
  watches_.scan(store_);
  for (auto& notification : watches_.take_updates()) {
    bytes_transferred_ += base::encode(notification.update).size();
    const auto found = watchers_.find(notification.recipient);
    if (found == watchers_.end())
      continue;
    auto& until_us = last_delivery_us_[notification.recipient];
    until_us = std::max(
      {until_us, now_us_ + rng_.between(100, 1'500), found->second->partitioned_until_ms_ * 1'000});
    schedule(*found->second, until_us - now_us_,
             [update = std::move(notification.update)](process& member) {
               if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
                 member.participant_.on_watch_event(batch->id, *batch, member.world_.now_ms());
                 member.world_.watches_.acknowledge_batch(member.watcher_, batch->id);
                 member.world_.deliver_watch_events();
               } else if (const auto* ended = std::get_if<kv::watch_ended>(&update)) {
                 member.participant_.on_watch_event(ended->id, ended->reason,
                                                    member.world_.now_ms());
               }
               member.run_effects();
             });
  }
}

void world::write(kv::txn_step step) {
  EXPECT_TRUE(
    execute_and_count_bytes({kv::change{txns::single_block_txn({{}, {std::move(step)}, {}})}}));
  deliver_watch_events();
}

void world::run_for(std::uint64_t ms) {
  static_cast<void>(run_until([] { return false; }, ms));
}

std::optional<std::uint64_t> world::run_until(const std::function<bool()>& condition,
                                              std::uint64_t timeout_ms) {
  const auto began = now_ms();
  const auto until_us = now_us_ + timeout_ms * 1'000;
  auto next_check_us = now_us_;
  while (!condition()) {
    // The simulated leader checks for expired leases every 10 ms.
    next_check_us = std::max(next_check_us, now_us_ / 10'000 * 10'000 + 10'000);
    const auto next = scheduled_actions_.begin();
    const bool has_event = next != scheduled_actions_.end() && next->first < next_check_us;
    now_us_ = std::max(now_us_, has_event ? next->first : next_check_us);
    if (now_us_ >= until_us)
      return std::nullopt;
    if (!has_event) {
      expire_leases();
      watches_.notify_progress();
      deliver_watch_events();
      continue;
    }
    const auto action = std::move(next->second);
    scheduled_actions_.erase(next);
    action();
  }
  return now_ms() - began;
}

std::string world::dump_store() const {
  std::string out;
  store_.for_each([&out](const auto& key, std::string_view value, revision) {
    out += std::string{key} + " = " + std::string{value} + '\n';
  });
  for (const auto& [name, x] : processes_)
    out += name + " works on " + std::to_string(x->running_shards().size()) + '\n';
  return out;
}

bool world::are_shards_balanced() const {
  std::size_t begun = 0;
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  for (const auto& [name, member] : processes_) {
    begun += member->running_shards().size();
    if (member->is_draining_)
      continue;
    least = std::min(least, member->running_shards().size());
    most = std::max(most, member->running_shards().size());
  }
  return begun == options_.shard_count && most - least <= 1;
}

/// Checks that any other process still running the shard has lost it, by lease expiry or a callback
/// timeout.
void world::check_exclusive_shard_start(const process& owner, std::uint32_t number,
                                        revision token) {
  ++shard_start_count_;
  EXPECT_GT(token, newest_tokens_by_shard_[number]) << "tokens rise";
  newest_tokens_by_shard_[number] = token;
  for (const auto& [name, x] : processes_) {
    const auto had = x->running_shards().find(number);
    if (x.get() == &owner || had == x->running_shards().end())
      continue;
    const auto
      hanging = x->participant_state().find_shard_owner(x->joined_set_id())->stuck_shards();
    const bool hangs = std::count(hanging.begin(), hanging.end(), number) != 0;
    EXPECT_TRUE(hangs || lease_expiry_ms_.count(had->second.lease) == 0)
      << "shard " << number << " begins at " << owner.name() << ", and " << name << " still has it";
  }
}

} // namespace quorate::sharding
