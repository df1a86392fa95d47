#include "actors/node/membership_subscription.hpp"

#include "actors/framework/mail.hpp"
#include "actors/node/refusal_subscription.hpp"

#include <caf/all.hpp>

#include <utility>

namespace quorate {

// -- the user's end -------------------------------------------------------------------------------

membership_subscription::state::state(std::function<void(const membership_event&)> on_event,
                                      std::shared_ptr<api::callback_queue> calls)
  : on_event_(std::move(on_event)),
    callback_queue_(std::move(calls)) {
  // nop
}

void membership_subscription::state::deliver_events(
  std::vector<std::shared_ptr<const membership_event>> events, std::function<void()> taken) {
  callback_queue_->add_job(
    [self = shared_from_this(), all = std::move(events), taken = std::move(taken)] {
      for (const auto& event : all)
        if (self->on_event_)
          self->callback_queue_->invoke_unless_closed(api::callback_kind::may_block,
                                                      [&] { self->on_event_(*event); });
      taken();
    });
}

void membership_subscription::state::attach_listener(caf::actor listener) {
  const std::lock_guard guard{mutex_};
  listener_ = std::move(listener);
}

void membership_subscription::state::detach_listener() {
  const std::lock_guard guard{mutex_};
  listener_ = nullptr;
}

void membership_subscription::state::cancel() {
  if (actors::process_exit::is_forked_child())
    return;
  {
    const std::lock_guard guard{mutex_};
    if (listener_)
      actors::anon_send(std::exchange(listener_, nullptr), actors::dismissed{});
  }
  callback_queue_->close();
}

membership_subscription::membership_subscription(std::shared_ptr<state> from)
  : state_(std::move(from)) {
  // nop
}

membership_subscription::membership_subscription(membership_subscription&&) noexcept = default;

membership_subscription& membership_subscription::operator=(
  membership_subscription&& other) noexcept {
  if (this != &other) {
    cancel();
    state_ = std::move(other.state_);
  }
  return *this;
}

membership_subscription::~membership_subscription() {
  cancel();
}

void membership_subscription::cancel() {
  if (state_)
    state_->cancel();
}

// -- the actor ------------------------------------------------------------------------------------

namespace api {

listener_actor::listener_actor(caf::actor_config& config, caf::actor subscription,
                               subscription_options options,
                               std::shared_ptr<membership_subscription::state> user)
  : actors::event_actor(config),
    monitors_(*this),
    subscription_actor_(std::move(subscription)),
    options_(options),
    subscription_state_(std::move(user)) {
  // nop
}

const char* listener_actor::name() const {
  return "listener";
}

caf::behavior listener_actor::make_behavior() {
  monitors_.add(subscription_actor_, [this](const caf::error&) { quit(); });
  send(subscription_actor_, actors::subscribe_events{options_});
  return {
    [this](const actors::membership_events& x) {
      subscription_state_->deliver_events(x.events, [count = x.events.size(),
                                                     from = subscription_actor_,
                                                     self = caf::actor_cast<caf::actor>(this)] {
        actors::send_as(self, from, actors::acknowledge_events{count});
      });
    },
    [this](actors::dismissed) { quit(); },
    [this](actors::actor_ended& x) { monitors_.handle_exit(x); },
  };
}

void listener_actor::on_exit() {
  subscription_state_->detach_listener();
  subscription_actor_ = nullptr;
}

} // namespace api

// -- refusals -------------------------------------------------------------------------------------

refusal_subscription::refusal_subscription(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

refusal_subscription::refusal_subscription(refusal_subscription&&) noexcept = default;

refusal_subscription& refusal_subscription::operator=(refusal_subscription&& other) noexcept {
  if (this != &other) {
    cancel();
    state_ = std::move(other.state_);
  }
  return *this;
}

refusal_subscription::~refusal_subscription() {
  cancel();
}

void refusal_subscription::cancel() {
  if (const auto ended = std::exchange(state_, nullptr))
    ended->cancel();
}

} // namespace quorate
