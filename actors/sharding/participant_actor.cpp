#include "actors/sharding/participant_actor.hpp"

#include "actors/client/replies.hpp"
#include "actors/framework/mail.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

namespace quorate::api {

namespace {

client_side::client_request to_client_request(sharding::request request) {
  return std::visit([](auto& x) { return client_side::client_request{std::move(x)}; },
                    request.content);
}

} // namespace

participant_actor::participant_actor(caf::actor_config& config,
                                     sharding::process_entry_options options, std::uint64_t seed,
                                     std::shared_ptr<client_handle> handle,
                                     std::function<void()> on_end)
  : actors::event_actor(config),
    participant_(std::move(options), base::random{seed}),
    client_(std::move(handle)),
    on_terminated_(std::move(on_end)) {
  // nop
}

const char* participant_actor::name() const {
  return "participant";
}

caf::message_handler participant_actor::queue_message_handlers() {
  return {
    [this](join_queue& x) {
      queue_host_.add_worker(std::move(x));
      schedule_flush();
    },
    [this](const drain_queue& x) {
      queue_host_.drain(x.listener.get());
      schedule_flush();
    },
    [this](const handlers_returned& x) {
      queue_host_.on_handlers_returned(x);
      schedule_flush();
    },
    [this](queue_poll_reply& x) {
      queue_host_.on_reply(x.worker, x.id, extract_store_reply(std::move(x.reply)));
      schedule_flush();
    },
  };
}

caf::message_handler participant_actor::sharding_message_handlers() {
  return {
    [this](join_shards& x) {
      set_listeners_.emplace(participant_.join(x.options), std::move(x.listener));
      schedule_flush();
    },
    [this](const drain_shards& x) {
      if (x.is_closing)
        participant_.close(set_id_of(x.listener), actors::boottime_ms());
      else
        participant_.drain(set_id_of(x.listener), actors::boottime_ms());
      schedule_flush();
    },
    [this](const extend_hand_off& x) {
      participant_.extend_hand_off(set_id_of(x.listener), actors::boottime_ms());
    },
    [this](const subscribe_to_owners& x) {
      participant_.subscribe_to_owners(set_id_of(x.listener));
      schedule_flush();
    },
    [this](const report_reachability& x) {
      participant_.set_reachable(set_id_of(x.listener), x.owner_reachability.process,
                                 x.owner_reachability.address, x.owner_reachability.is_reachable);
      schedule_flush();
    },
    [this](const report_connection& x) {
      participant_.on_connection_event(set_id_of(x.listener), x.address, x.event,
                                       actors::boottime_ms());
      schedule_flush();
    },
    [this](const report_failed_request& x) {
      participant_.on_request_failed(set_id_of(x.listener), x.code, actors::boottime_ms());
      schedule_flush();
    },
    [this](const report_health& x) {
      participant_.set_health_report(set_id_of(x.listener), x.kind, x.value);
      schedule_flush();
    },
    [this](begin_presence& x) {
      participant_.announce(x.id, std::move(x.value));
      presence_waiters_.push_back(std::move(x.done));
      schedule_flush();
    },
    [this](end_presence x) {
      participant_.withdraw_announcement(x.id);
      schedule_flush();
    },
    [this](shut_down_participant& x) {
      hand_off_waiters_.push_back(std::move(x.on_handed_off));
      lease_revoked_waiters_.push_back(std::move(x.on_lease_revoked));
      participant_.shut_down(actors::boottime_ms());
      queue_host_.drain(nullptr);
      schedule_flush();
    },
    [this](const shard_callback_returned& x) {
      participant_.on_callback_returned(x.set, x.shard_number, x.failed, actors::boottime_ms());
      schedule_flush();
    },
  };
}

caf::behavior participant_actor::make_behavior() {
  return queue_message_handlers()
    .or_else(sharding_message_handlers())
    .or_else(caf::message_handler{
      // -- replies and watch updates from the cluster
      [this](participant_reply& x) {
        participant_.on_reply(x.id, extract_store_reply(std::move(x.reply)), actors::boottime_ms());
        schedule_flush();
      },
      [this](participant_watch_update& x) {
        const bool is_batch = std::holds_alternative<kv::watch_batch>(x.update);
        participant_.on_watch_event(x.id, std::move(x.update), actors::boottime_ms());
        if (const auto found = client_watch_ids_.find(x.id);
            is_batch && found != client_watch_ids_.end())
          client_->acknowledge_watch(found->second);
        schedule_flush();
      },
      // -- timers and control messages
      [this](actors::alarm x) {
        if (alarm_due_ms_ == x.at_ms)
          alarm_due_ms_ = actors::never;
        schedule_flush();
      },
      [this](actors::flush) { run_effects(); },
      [this](actors::dismissed) { quit(); },
    });
}

void participant_actor::schedule_flush() {
  if (!std::exchange(flush_scheduled_, true))
    actors::event_actor::send(this, actors::flush{});
}

/// Executes the participant's effects, after a batch of messages has been handled.
void participant_actor::run_effects() {
  flush_scheduled_ = false;
  const bool had_queue_workers = !queue_host_.empty();
  participant_.set_has_queue_workers(had_queue_workers);
  auto todo = participant_.take_effects(actors::boottime_ms());
  for (const auto id : todo.watches_to_cancel)
    if (const auto found = client_watch_ids_.find(id); found != client_watch_ids_.end()) {
      client_->close_watch(found->second);
      client_watch_ids_.erase(found);
    }
  for (auto& each : todo.watches_to_open)
    open_watch(std::move(each));
  notify_listeners(todo);
  // Send the requests only after the listeners have learned which shards are released, because
  // another process may acquire a shard as soon as its release is committed.
  for (auto& [id, request] : todo.requests)
    send(id, std::move(request));
  run_queue_workers();
  if (had_queue_workers && queue_host_.empty())
    schedule_flush(); // The lease may no longer be needed.
  if (!presence_waiters_.empty())
    notify_waiters_if_done(presence_waiters_, participant_.announce_result(actors::boottime_ms()));
  notify_waiters_if_done(hand_off_waiters_, participant_.hand_off_result());
  if (participant_.has_left() || participant_.is_shutdown_stalled())
    notify_waiters_if_done(lease_revoked_waiters_, result<void>{});
  set_alarm();
}

void participant_actor::run_queue_workers() {
  queue_host_.run_effects(participant_.own_process_entry(), [this](std::uint64_t worker, auto id,
                                                                   sharding::request request) {
    client_->submit(
      to_client_request(std::move(request)),
      [self = caf::actor_cast<caf::actor>(this), worker, id](client_side::client_reply x) {
        actors::anon_send(self, queue_poll_reply{worker, id, std::move(x)});
      });
  });
}

void participant_actor::notify_waiters_if_done(completion_callbacks& waiting,
                                               const std::optional<result<void>>& outcome) {
  if (outcome)
    for (const auto& done : std::exchange(waiting, {}))
      done(*outcome);
}

void participant_actor::send(sharding::request_id id, sharding::request request) {
  const auto now = actors::boottime_ms();
  const auto timeout_ms = request.deadline_ms == actors::never
                            ? actors::never
                            : request.deadline_ms - std::min(now, request.deadline_ms);
  client_->submit(
    to_client_request(std::move(request)),
    [self = caf::actor_cast<caf::actor>(this), id](client_side::client_reply x) {
      actors::anon_send(self, participant_reply{id, std::move(x)});
    },
    timeout_ms);
}

void participant_actor::open_watch(kv::watch_begin request) {
  const auto local_id = std::exchange(request.id, client_handle::next_watch_id());
  client_watch_ids_[local_id] = request.id;
  client_->open_watch(
    std::move(request), false,
    [self = caf::actor_cast<caf::actor>(this), local_id](client_side::watch_notification x) {
      actors::anon_send(self, participant_watch_update{local_id, std::move(x)});
    });
}

/// Returns the id of the shard set whose listener is `user`, or 0 if the set no longer exists.
sharding::shard_set_id participant_actor::set_id_of(const shard_set_listener* user) const {
  const auto found = std::find_if(set_listeners_.begin(), set_listeners_.end(),
                                  [user](const auto& x) { return x.second.get() == user; });
  return found != set_listeners_.end() ? found->first : sharding::shard_set_id{};
}

/// Passes the effects to the shard set listeners. Lost shards are reported first and the lease's
/// validity afterwards, so that a new lease can't make a lost shard appear valid again.
void participant_actor::notify_listeners(const sharding::participant::effects& effects) {
  for (const auto& each : effects.callbacks)
    if (each.event.is_lost())
      run_shard_callback(each);
  for (const auto& [id, user] : set_listeners_)
    user->set_lease_valid_until(participant_.lease_valid_until_ms(id));
  for (const auto& each : effects.callbacks)
    if (!each.event.is_lost())
      run_shard_callback(each);
  for (const auto& [id, moved] : effects.owner_changes)
    report_owner_changes(id, moved);
  for (const auto& [id, address] : effects.departed_addresses)
    set_listeners_.at(id)->on_unreachable_process_left(address);
  for (const auto& [id, host] : effects.connections_to_open)
    set_listeners_.at(id)->connect(host);
  for (const auto& [id, status] : effects.changed_statuses)
    set_listeners_.at(id)->set_status(status);
  for (auto next = set_listeners_.begin(); next != set_listeners_.end();)
    next = participant_.find_shard_owner(next->first) == nullptr ? set_listeners_.erase(next)
                                                                 : std::next(next);
}

void participant_actor::run_shard_callback(const sharding::participant::user_callback& x) {
  set_listeners_.at(x.set)->run_shard_event_callback(
    x.event, [self = caf::actor_cast<caf::actor_addr>(this), set = x.set,
              number = x.event.shard_number](bool failed) {
      if (const auto alive = caf::actor_cast<caf::actor>(self))
        actors::anon_send(alive, shard_callback_returned{set, number, failed});
    });
}

void participant_actor::report_owner_changes(sharding::shard_set_id id,
                                             const std::vector<std::uint32_t>& moved) {
  const auto found = set_listeners_.find(id);
  const auto* holders = participant_.owners(id);
  if (found == set_listeners_.end() || holders == nullptr)
    return;
  std::vector<std::pair<std::uint32_t, std::optional<sharding::known_owner>>> out;
  out.reserve(moved.size());
  for (const auto number : moved)
    out.emplace_back(number, holders->find(number));
  found->second->update_owners(participant_.shard_count(id), std::move(out));
}

void participant_actor::set_alarm() {
  const auto due_ms = std::min(participant_.due_ms(), queue_host_.due_ms());
  if (due_ms >= alarm_due_ms_)
    return;
  alarm_due_ms_ = due_ms;
  const auto now = actors::boottime_ms();
  delayed_send(this, std::chrono::milliseconds{due_ms > now ? due_ms - now : 1},
               actors::alarm{due_ms});
}

void participant_actor::on_exit() {
  queue_host_.close();
  const auto stopped = make_error(errc::shutting_down);
  for (const auto& [id, user] : std::exchange(set_listeners_, {}))
    user->set_status({false, stopped, {}, true});
  for (auto* waiting : {&presence_waiters_, &hand_off_waiters_, &lease_revoked_waiters_})
    notify_waiters_if_done(*waiting, result<void>{stopped});
  client_->close();
  std::exchange(on_terminated_, nullptr)();
}

} // namespace quorate::api
