#include "actors/sharding/calls/incoming_call.hpp"

#include <utility>

namespace quorate {

void incoming_call::state::reply(result<std::string> outcome) {
  if (!has_replied_.exchange(true))
    shard_set_->complete_call(call_.id, std::move(outcome), handler_started_ms_);
}

incoming_call::incoming_call(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

incoming_call::incoming_call(incoming_call&&) noexcept = default;

incoming_call& incoming_call::operator=(incoming_call&& other) noexcept {
  const incoming_call before{std::exchange(state_, std::move(other.state_))};
  return *this;
}

incoming_call::~incoming_call() {
  if (state_ != nullptr)
    state_->reply(
      make_error(errc::outcome_unknown, "The handler dropped the call without a reply."));
}

std::string_view incoming_call::key() const noexcept {
  return state_->request().key;
}

std::string_view incoming_call::input() const noexcept {
  return state_->request().input.view();
}

std::string_view incoming_call::caller() const noexcept {
  return state_->caller();
}

const shard& incoming_call::owned_shard() const noexcept {
  return state_->owned_shard();
}

void incoming_call::reply(result<std::string> outcome) {
  state_->reply(std::move(outcome));
}

void incoming_call::allow_next_call() {
  state_->unblock_key();
}

} // namespace quorate
