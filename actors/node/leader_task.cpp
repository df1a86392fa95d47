#include "actors/node/leader_task.hpp"

#include "actors/framework/mail.hpp"
#include "actors/process/simulation_hooks.hpp"

#include <caf/all.hpp>

#include <utility>

namespace quorate {

// -- the user's end -------------------------------------------------------------------------------

leader_task::state::state(leader_callbacks user, std::shared_ptr<api::callback_queue> calls)
  : user_callbacks_(std::move(user)),
    callback_queue_(std::move(calls)) {
  // nop
}

void leader_task::state::enqueue_callback(const driver::leader_callbacks::callback& invocation,
                                          std::function<void()> returned) {
  callback_queue_->add_job([self = shared_from_this(), invocation, returned = std::move(returned)] {
    self->callback_queue_->invoke_unless_closed(api::callback_kind::may_block,
                                                [&] { self->run_user_callback(invocation); });
    returned();
  });
}

void leader_task::state::run_user_callback(const driver::leader_callbacks::callback& invocation) {
  fencing_token_ = invocation.elected_term.value;
  if (!invocation.elected_term && user_callbacks_.on_deposed)
    user_callbacks_.on_deposed();
  if (invocation.elected_term && user_callbacks_.on_elected) {
    api::report_ownership_check("election as the leader");
    user_callbacks_.on_elected(fencing_token{invocation.elected_term.value});
  }
}

void leader_task::state::attach_actor(caf::actor actor) {
  const std::lock_guard guard{mutex_};
  actor_ = std::move(actor);
}

void leader_task::state::detach_actor() {
  const std::lock_guard guard{mutex_};
  actor_ = nullptr;
}

void leader_task::state::request_stop() {
  const std::lock_guard guard{mutex_};
  if (actor_)
    actors::anon_send(actor_, actors::dismissed{});
}

void leader_task::state::stop() {
  if (actors::process_exit::is_forked_child())
    return;
  bool ended = false;
  {
    const std::lock_guard guard{mutex_};
    ended = !actor_;
  }
  if (ended) // All calls have returned.
    return callback_queue_->close();
  request_stop();
  callback_queue_->close([self = shared_from_this()] {
    if (self->fencing_token_ != 0)
      self->run_user_callback({});
  });
}

std::optional<fencing_token> leader_task::state::token() const {
  const auto now = fencing_token_.load();
  return now != 0 ? std::optional{fencing_token{now}} : std::nullopt;
}

leader_task::leader_task(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

leader_task::leader_task(leader_task&&) noexcept = default;

leader_task& leader_task::operator=(leader_task&& other) noexcept {
  if (this != &other) {
    stop();
    state_ = std::move(other.state_);
  }
  return *this;
}

leader_task::~leader_task() {
  stop();
}

std::optional<fencing_token> leader_task::token() const {
  const auto current = state_ ? state_->token() : std::nullopt;
  api::report_ownership_check("call of leader_task::token", current.has_value());
  return current;
}

void leader_task::stop() {
  if (state_)
    state_->stop();
}

// -- the actor ------------------------------------------------------------------------------------

namespace api {

leader_task_actor::leader_task_actor(caf::actor_config& config,
                                     std::shared_ptr<leader_task::state> user)
  : actors::event_actor(config),
    task_state_(std::move(user)) {
  // nop
}

const char* leader_task_actor::name() const {
  return "leader_task";
}

caf::behavior leader_task_actor::make_behavior() {
  return {
    [this](const actors::leadership_changed& x) {
      if (!stop_requested_)
        callback_selector_.set_leadership(x.leader_term);
      schedule_flush();
    },
    [this](actors::dismissed) {
      stop_requested_ = true;
      callback_selector_.set_leadership({});
      schedule_flush();
    },
    [this](actors::callback_returned) {
      callback_running_ = false;
      run_next_callback();
    },
    [this](actors::flush) {
      flush_scheduled_ = false;
      run_next_callback();
    },
  };
}

void leader_task_actor::schedule_flush() {
  if (!std::exchange(flush_scheduled_, true))
    send(this, actors::flush{});
}

void leader_task_actor::run_next_callback() {
  if (callback_running_)
    return;
  if (const auto invocation = callback_selector_.take_next_callback()) {
    callback_running_ = true;
    task_state_->enqueue_callback(*invocation, [self = caf::actor_cast<caf::actor>(this)] {
      actors::anon_send(self, actors::callback_returned{});
    });
  } else if (stop_requested_) {
    quit();
  }
}

void leader_task_actor::on_exit() {
  task_state_->detach_actor();
}

} // namespace api

} // namespace quorate
