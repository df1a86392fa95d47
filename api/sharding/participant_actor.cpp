#include "api/sharding/participant_actor.hpp"

#include "actors/framework/mail.hpp"
#include "api/answers.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

namespace quorate::api {

namespace {

client_side::call call_of(sharding::request what) {
  return std::visit([](auto& x) { return client_side::call{std::move(x)}; }, what.content);
}

} // namespace

participant_actor::participant_actor(caf::actor_config& config, sharding::entry_options how,
                                     std::uint64_t seed, std::shared_ptr<client_handle> by,
                                     std::function<void()> on_end)
  : actors::event_actor(config),
    self_(std::move(how), base::random{seed}),
    queues_(base::random{seed}.fork(1)),
    client_(std::move(by)),
    on_end_(std::move(on_end)) {
  // nop
}

const char* participant_actor::name() const {
  return "participant";
}

caf::message_handler participant_actor::queue_handlers() {
  return {
    [this](join_queue& x) {
      come_back();
      queues_.join(std::move(x));
      flush_soon();
    },
    [this](const drain_queue& x) {
      queues_.drain(x.user.get());
      flush_soon();
    },
    [this](const handlers_returned& x) {
      queues_.finished(x);
      flush_soon();
    },
    [this](poll_answered& x) {
      queues_.answered(x.worker, x.id, store_reply_in(std::move(x.answer)));
      flush_soon();
    },
  };
}

caf::behavior participant_actor::make_behavior() {
  return queue_handlers().or_else(caf::message_handler{
    // -- users
    [this](join_shards& x) { join(std::move(x)); },
    [this](const drain_shards& x) {
      for (auto& [id, set] : sets_)
        if (set.user == x.user)
          drain(id, set);
      dismiss_waiting(x.user.get());
      flush_soon();
    },
    [this](const follow_holders& x) {
      for (const auto& [id, set] : sets_)
        if (set.user == x.user)
          self_.follow_holders(id);
      flush_soon();
    },
    [this](begin_presence& x) {
      ++announcements_;
      come_back();
      self_.announce(std::move(x.value));
      on_present_.push_back(std::move(x.done));
      flush_soon();
    },
    [this](end_presence) {
      --announcements_;
      flush_soon();
    },
    [this](leave_work& x) {
      on_left_.push_back(std::move(x.done));
      announcements_ = 0;
      for (auto& [id, set] : sets_)
        drain(id, set);
      dismiss_waiting(nullptr);
      queues_.drain(nullptr);
      flush_soon();
    },
    [this](const shard_call_returned& x) {
      self_.returned(x.set, x.number, x.failed, actors::unstopped_ms());
      flush_soon();
    },
    // -- the cluster
    [this](work_answered& x) {
      self_.answered(x.id, store_reply_in(std::move(x.answer)), actors::unstopped_ms());
      flush_soon();
    },
    [this](work_watched& x) {
      const bool is_batch = std::holds_alternative<kv::watch_batch>(x.news);
      self_.on_news(x.id, std::move(x.news), actors::unstopped_ms());
      if (const auto found = watches_.find(x.id); is_batch && found != watches_.end())
        client_->acknowledge_watch(found->second);
      flush_soon();
    },
    // -- itself
    [this](actors::alarm x) {
      if (alarm_ms_ == x.at_ms)
        alarm_ms_ = actors::never;
      flush_soon();
    },
    [this](actors::flush) { act(); },
    [this](actors::dismissed) { quit(); },
  });
}

void participant_actor::flush_soon() {
  if (!std::exchange(flushes_soon_, true))
    actors::event_actor::send(this, actors::flush{});
}

/// Everything that waited in the mailbox was handled.
void participant_actor::act() {
  flushes_soon_ = false;
  auto todo = self_.take_effects(actors::unstopped_ms());
  for (const auto id : todo.ended)
    if (const auto found = watches_.find(id); found != watches_.end()) {
      client_->close_watch(found->second);
      watches_.erase(found);
    }
  for (auto& each : todo.begun)
    watch(std::move(each));
  // What is lost ends before the validity of a new lease is known, under which others may begin.
  for (const bool lost_first : {true, false})
    for (const auto& each : todo.calls)
      if (each.what.is_lost == lost_first)
        call_user(each);
  for (const auto& [id, moved] : todo.moved)
    report_holders(id, moved);
  for (auto next = sets_.begin(); next != sets_.end();) {
    const auto set = next++;
    report(set->first, set->second);
  }
  // Now that calls know which shards are given up: others may have those as soon as this is read.
  for (auto& [id, what] : todo.requests)
    send(id, std::move(what));
  run_queue_workers();
  report_presence();
  leave_if_unneeded();
  set_alarm();
}

void participant_actor::run_queue_workers() {
  const auto& entry = self_.entry();
  queues_.act(entry.lease(actors::unstopped_ms()), entry.failure(),
              [this](std::uint64_t worker, auto id, sharding::request request) {
                client_->submit(
                  call_of(std::move(request)),
                  [self = caf::actor_cast<caf::actor>(this), worker, id](client_side::answer x) {
                    actors::anon_send(self, poll_answered{worker, id, std::move(x)});
                  });
              });
}

void participant_actor::report_presence() {
  if (on_present_.empty())
    return;
  const auto why = why_outside({});
  const bool is_there = self_.entry().is_registered(actors::unstopped_ms())
                        || why.code == errc::name_taken;
  if (!is_there && why.code == errc::unreachable)
    return;
  for (const auto& call_back : std::exchange(on_present_, {}))
    call_back(is_there ? result<void>{} : why);
}

void participant_actor::send(sharding::request_id id, sharding::request what) {
  const auto now = actors::unstopped_ms();
  const auto at_most_ms = what.until_ms == actors::never
                            ? actors::never
                            : what.until_ms - std::min(now, what.until_ms);
  client_->submit(
    call_of(std::move(what)),
    [self = caf::actor_cast<caf::actor>(this), id](client_side::answer x) {
      actors::anon_send(self, work_answered{id, std::move(x)});
    },
    at_most_ms);
}

void participant_actor::watch(kv::watch_begin what) {
  const auto own = std::exchange(what.id, client_handle::next_watch_id());
  watches_[own] = what.id;
  client_->open_watch(std::move(what), false,
                      [self = caf::actor_cast<caf::actor>(this), own](client_side::watch_news x) {
                        actors::anon_send(self, work_watched{own, std::move(x)});
                      });
}

void participant_actor::call_user(const sharding::participant::user_call& x) {
  const auto found = sets_.find(x.set);
  if (!x.what.is_lost)
    tell_lease(*found->second.user);
  found->second.user->call(x.what, [self = caf::actor_cast<caf::actor>(this), set = x.set,
                                    number = x.what.number](bool failed) {
    actors::anon_send(self, shard_call_returned{set, number, failed});
  });
}

void participant_actor::tell_lease(shard_user& to) const {
  to.set_lease(self_.entry().lease(actors::unstopped_ms()), self_.entry().valid_until_ms());
}

/// Of what a process takes part in: why it doesn't.
error participant_actor::why_outside(const error& refused) const {
  if (self_.entry().waits_for_name())
    return make_error(errc::name_taken,
                      "Another process is named '" + self_.entry().name()
                        + "', or the previous process's lease hasn't expired yet.");
  for (const auto& why : {self_.entry().failure(), refused})
    if (why.code != errc::none && !sharding::may_pass(why.code))
      return why;
  return make_error(errc::unreachable, "The cluster hasn't responded yet.");
}

void participant_actor::report_holders(sharding::set_id id,
                                       const std::vector<std::uint32_t>& moved) {
  const auto found = sets_.find(id);
  const auto* holders = self_.holders(id);
  if (found == sets_.end() || holders == nullptr)
    return;
  std::vector<std::pair<std::uint32_t, std::optional<sharding::known_holder>>> out;
  out.reserve(moved.size());
  for (const auto number : moved)
    out.emplace_back(number, holders->find(number));
  found->second.user->set_holders(std::move(out));
}

/// Says how the set stands, if that is new. Forgets it once it is drained.
void participant_actor::report(sharding::set_id id, set_state& x) {
  const auto* holder = self_.find(id);
  tell_lease(*x.user);
  auto state = holder->refusal();
  if (state.code == errc::none && !holder->joined())
    state = why_outside(holder->failure());
  if (x.said != state.code) {
    x.said = state.code;
    x.user->set_state(state.code == errc::none ? result<void>{} : state);
  }
  auto hanging = holder->hanging();
  if (hanging != x.hanging) {
    x.hanging = hanging;
    x.user->set_hanging(std::move(hanging));
  }
  if (!holder->is_drained())
    return;
  const auto user = std::move(x.user);
  self_.forget(id);
  sets_.erase(id);
  user->on_drained();
  join_waiting();
  flush_soon(); // Its watches are to end.
}

/// Once: two users would both take each shard for their own. Who comes back to a set that the
/// process is still leaving waits for that.
void participant_actor::join(join_shards x) {
  if (self_.has_joined(x.how.name)) {
    const bool stays = std::any_of(sets_.begin(), sets_.end(), [&](const auto& set) {
      return set.second.name == x.how.name && !set.second.is_leaving;
    });
    const bool others_wait = std::any_of(waiting_.begin(), waiting_.end(), [&](const auto& other) {
      return other.how.name == x.how.name;
    });
    if (!stays && !others_wait) {
      waiting_.push_back(std::move(x));
      return;
    }
    x.user->set_state(
      make_error(errc::invalid_argument, "This process has already joined '" + x.how.name + "'."));
    return x.user->on_drained();
  }
  come_back();
  auto name = x.how.name;
  sets_.emplace(self_.join(std::move(x.how)),
                set_state{std::move(x.user), std::move(name), std::nullopt, {}, false});
  flush_soon();
}

void participant_actor::join_waiting() {
  for (auto& each : std::exchange(waiting_, {}))
    join(std::move(each));
}

void participant_actor::drain(sharding::set_id id, set_state& x) {
  x.is_leaving = true;
  x.user->on_leaving();
  self_.drain(id, actors::unstopped_ms());
}

/// Of `user`, or of all if it is null.
void participant_actor::dismiss_waiting(const shard_user* user) {
  const auto gone = std::stable_partition(waiting_.begin(), waiting_.end(), [&](const auto& x) {
    return user != nullptr && x.user.get() != user;
  });
  const std::vector<join_shards> left(gone, waiting_.end());
  waiting_.erase(gone, waiting_.end());
  for (const auto& each : left)
    each.user->on_drained();
}

void participant_actor::come_back() {
  leaves_ = false;
  self_.come_back();
}

/// A process that has nothing to do with others has no lease.
void participant_actor::leave_if_unneeded() {
  if (!sets_.empty() || !queues_.empty() || announcements_ > 0)
    return;
  if (!std::exchange(leaves_, true)) {
    self_.leave();
    flush_soon();
  }
  if (!self_.entry().has_left())
    return;
  for (const auto& call_back : std::exchange(on_left_, {}))
    call_back();
}

void participant_actor::set_alarm() {
  const auto due_ms = std::min(self_.due_ms(), queues_.due_ms());
  if (due_ms >= alarm_ms_)
    return;
  alarm_ms_ = due_ms;
  const auto now = actors::unstopped_ms();
  delayed_send(this, std::chrono::milliseconds{due_ms > now ? due_ms - now : 1},
               actors::alarm{due_ms});
}

void participant_actor::on_exit() {
  queues_.close();
  for (auto& [id, x] : std::exchange(sets_, {})) {
    x.user->set_state(make_error(errc::shutting_down));
    x.user->on_drained();
  }
  for (const auto& each : std::exchange(waiting_, {})) {
    each.user->set_state(make_error(errc::shutting_down));
    each.user->on_drained();
  }
  for (const auto& call_back : std::exchange(on_present_, {}))
    call_back(make_error(errc::shutting_down));
  for (const auto& call_back : std::exchange(on_left_, {}))
    call_back();
  client_->close();
  std::exchange(on_end_, nullptr)();
}

} // namespace quorate::api
