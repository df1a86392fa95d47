#include "quorate/in_actor.hpp"

#include "actors/framework/light_actor.hpp"

#include <caf/attachable.hpp>

#include <mutex>

namespace quorate::detail {

namespace {

/// Keeps the requester alive until it has its response, or terminates. A terminated requester is
/// released immediately, because its actor system may be destroyed before the callback runs.
class pending_actor_request {
public:
  /// Records the requester and the response id. Needs no lock, because the object isn't shared with
  /// other threads yet.
  void record_requester(const caf::mailbox_element& message) {
    requester_ = message.sender;
    response_id_ = message.mid.response_id();
  }

  void close(bool send_response) {
    // The lock makes a terminating requester wait until a concurrent response has been delivered.
    const std::lock_guard guard{mutex_};
    const auto requester = std::exchange(requester_, nullptr);
    if (requester == nullptr || !send_response)
      return;
    actors::deliver(requester, nullptr, response_id_, caf::make_message(true));
    requester->get()->detach(caf::attachable::token{caf::attachable::token::anonymous, this});
  }

private:
  std::mutex mutex_;
  caf::strong_actor_ptr requester_;
  caf::message_id response_id_;
};

class requester_exit_hook final : public caf::attachable {
public:
  explicit requester_exit_hook(std::shared_ptr<pending_actor_request> request)
    : request_(std::move(request)) {
    // nop
  }
  void actor_exited(const caf::error&, actors::execution_context*) override {
    request_->close(false);
  }
  bool matches(const token& wanted) override {
    return wanted.ptr == request_.get();
  }

private:
  const std::shared_ptr<pending_actor_request> request_;
};

class responder_actor final : public actors::light_actor {
public:
  responder_actor(caf::actor_config& config, std::shared_ptr<pending_actor_request> request)
    : actors::light_actor(config),
      request_(std::move(request)) {
    // nop
  }
  const char* name() const override {
    return "quorate.responder";
  }

protected:
  void receive(caf::mailbox_element& message) override {
    request_->record_requester(message);
    message.sender->get()->attach(caf::attachable_ptr{new requester_exit_hook{request_}});
  }

private:
  const std::shared_ptr<pending_actor_request> request_;
};

} // namespace

deferred_response defer_response(caf::actor_system& host) {
  const auto request = std::make_shared<pending_actor_request>();
  const std::shared_ptr<pending_actor_request> responds_at_last{
    request.get(), [request](pending_actor_request*) { request->close(true); }};
  return {actors::make_light_actor<responder_actor>(host, request),
          [responds_at_last] { responds_at_last->close(true); }};
}

} // namespace quorate::detail
