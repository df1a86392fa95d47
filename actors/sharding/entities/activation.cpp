#include "actors/sharding/entities/activation.hpp"

#include "actors/framework/foreign_actors.hpp"
#include "runtime/base/limits.hpp"

#include <caf/attachable.hpp>
#include <caf/system_messages.hpp>

#include <exception>
#include <utility>

namespace quorate::api {

namespace {

/// Casts to `scheduled_actor`. Returns null for a blocking actor or a proxy, whose mailbox can't be
/// observed.
caf::scheduled_actor* as_scheduled_actor(const caf::strong_actor_ptr& actor) {
  return actor != nullptr ? dynamic_cast<caf::scheduled_actor*>(actor->get()) : nullptr;
}

bool is_terminating(const caf::weak_actor_ptr& actor) {
  const auto alive = actor.lock();
  auto* scheduled = as_scheduled_actor(alive);
  return scheduled != nullptr && actors::has_closed_mailbox(*scheduled);
}

/// While this thread delivers a message, points to a flag that is set if the mailbox rejects the
/// message. Null otherwise.
thread_local bool* mailbox_rejected_flag = nullptr;

/// Acts as the sender of one message to an entity, and completes the shard call with the response.
/// One-way messages are also sent as requests, so that failures are noticed. Responses bypass the
/// host actor, which might have to wait for a scheduler thread.
class reply_actor final : public actors::light_actor {
public:
  reply_actor(caf::actor_config& config, std::shared_ptr<const entity::context> context,
              const caf::strong_actor_ptr& receiver, calls::started_call_id call, bool wants_reply)
    : actors::light_actor(config),
      context_(std::move(context)),
      receiver_(receiver.get()),
      call_(call),
      wants_reply_(wants_reply) {
    // nop
  }
  ~reply_actor() override {
    if (!has_response_)
      context_->shard_state->transport->complete_call(call_, no_entity_reply_error());
  }

  const char* name() const override {
    return "quorate.entity_reply";
  }

protected:
  void receive(caf::mailbox_element& envelope) override {
    if (!envelope.mid.is_response() || has_response_.exchange(true))
      return;
    const auto failure = extract_caf_error(envelope.content());
    if (envelope.sender != nullptr || !actors::is_no_reply_error(failure)
        || !is_terminating(receiver_))
      context_->shard_state->transport->complete_call(call_,
                                                      to_call_reply(envelope.content(), failure));
    else if (mailbox_rejected_flag != nullptr)
      *mailbox_rejected_flag = true;
    else
      notify_host(context_->shard_state->host_actor,
                  message_bounced{context_->id, call_, std::this_thread::get_id()});
  }

private:
  result<std::string> to_call_reply(const mail_content& content, const caf::error& failure) const {
    if (failure && actors::is_no_reply_error(failure))
      return no_entity_reply_error();
    if (wants_reply_) {
      auto bytes = encode_reply(*context_->shard_state->message_types, content);
      if (bytes || bytes.error().code != errc::value_too_large)
        return bytes;
      return make_error(errc::response_too_large,
                        "The entity handled the message, but its reply exceeds 4 MiB.");
    }
    if (!failure)
      return std::string{};
    if (failure == caf::sec::unexpected_message)
      return make_error(errc::invalid_argument, "The entity has no handler for this message.");
    return make_error(errc::outcome_unknown,
                      "The entity's handler threw, or returned an error: "
                        + caf::to_string(failure).substr(0, limits::option_bytes_max));
  }

  const std::shared_ptr<const entity::context> context_;
  const caf::weak_actor_ptr receiver_;
  const calls::started_call_id call_;
  const bool wants_reply_;
  std::atomic<bool> has_response_{false};
};

/// Detects that an entity has consumed its mailbox, by sending a response that matches no request.
/// CAF discards the response, destroying this sender, once the receiver has taken all earlier
/// messages and awaits nothing. No handler sees the response.
class mailbox_probe_actor final : public actors::light_actor {
public:
  mailbox_probe_actor(caf::actor_config& config, std::shared_ptr<shard_set_calls> transport,
                      const caf::strong_actor_ptr& receiver, calls::started_call_id call)
    : actors::light_actor(config),
      transport_(std::move(transport)),
      receiver_(receiver.get()),
      call_(call) {
    // nop
  }
  ~mailbox_probe_actor() override {
    if (!is_terminating(receiver_))
      transport_->unblock_key(call_);
  }

  const char* name() const override {
    return "quorate.entity_probe";
  }

protected:
  void receive(caf::mailbox_element&) override {
    // nop
  }

private:
  const std::shared_ptr<shard_set_calls> transport_;
  const caf::weak_actor_ptr receiver_;
  const calls::started_call_id call_;
};

/// Tells the host that an entity has terminated. Does so in the destructor, because CAF 1.x calls
/// `actor_exited` before the actor's `on_exit` has run.
class termination_notifier final : public caf::attachable {
public:
  explicit termination_notifier(const entity::context& context)
    : host_(context.shard_state->host_actor),
      id_(context.id) {
    // nop
  }
  ~termination_notifier() override {
    notify_host(host_, entity_terminated{id_, std::this_thread::get_id(), has_crashed_});
  }

  void actor_exited(const caf::error& reason, actors::execution_context*) override {
    has_crashed_ = reason == caf::sec::runtime_error || errc_of(reason) != errc::none;
  }

private:
  const caf::actor_addr host_;
  const sharding::activation_id id_;
  bool has_crashed_ = false;
};

} // namespace

error no_entity_reply_error() {
  return make_error(errc::outcome_unknown,
                    "The entity stopped, or dropped the message, before it replied.");
}

activation::activation(const entities::spawn_function& spawn, std::string key,
                       std::shared_ptr<entity::context> context)
  : context_(std::move(context)) {
  caf::attachable_ptr notice{new termination_notifier{*context_}};
  std::string cause = " for this key.";
  invoke_user_callback(callback_kind::may_block, [&] {
    try {
      actor_ = caf::actor_cast<caf::strong_actor_ptr>(spawn(entity{std::move(key), context_}));
    } catch (const std::exception& thrown) {
      cause = std::string{": "} + thrown.what();
    }
  });
  if (actor_ == nullptr) {
    spawn_failure_ = std::make_unique<error>(
      make_error(errc::invalid_argument, "No entity was spawned" + cause));
    return;
  }
  set_entity_context(actor_, context_);
  actor_->get()->attach(std::move(notice));
}

activation::~activation() {
  set_entity_context(actor_, nullptr);
}

void activation::deliver(const sharding::entity_commands::deliver& command,
                         actors::execution_context* worker) {
  const auto& common = *context_->shard_state;
  const auto call = command.call;
  context_->call_depth = command.depth;
  auto decoded = actor_ != nullptr ? decode_message(*common.message_types, command.message.view())
                                   : *spawn_failure_;
  if (!decoded)
    return common.transport->complete_call(call, decoded.error());
  // Keep `sender` alive until `mailbox_rejected_flag` is reset, because its destructor may run
  // callbacks.
  const auto sender = actors::make_light_actor<reply_actor>(*actor_->home_system, context_, actor_,
                                                            call, decoded->wants_reply);
  bool is_rejected = false;
  mailbox_rejected_flag = &is_rejected;
  actors::deliver(actor_, caf::actor_cast<caf::strong_actor_ptr>(sender), caf::make_message_id(1),
                  std::move(decoded->content), worker);
  mailbox_rejected_flag = nullptr;
  if (is_rejected)
    bounced_messages_.push_back({context_->id, call, {}});
}

void activation::probe_mailbox(calls::started_call_id call, actors::execution_context* worker) {
  const auto& transport = context_->shard_state->transport;
  if (as_scheduled_actor(actor_) == nullptr)
    return transport->unblock_key(call);
  // Use the highest request id, which matches no real request because actors count up from one.
  const auto id = caf::make_message_id(caf::message_id::request_id_mask).response_id();
  auto sender = actors::make_light_actor<mailbox_probe_actor>(*actor_->home_system, transport,
                                                              actor_, call);
  actors::deliver(actor_, caf::actor_cast<caf::strong_actor_ptr>(std::move(sender)), id,
                  caf::make_message(true), worker);
}

/// Sends the exit message as an ordinary message, because `send_exit` would overtake the messages
/// already in the mailbox.
void activation::stop(stop_reason reason) {
  context_->reason = reason;
  if (const auto handle = caf::actor_cast<caf::actor>(actor_))
    actors::anon_send(handle, caf::exit_msg{handle.address(), caf::exit_reason::user_shutdown});
}

void activation::kill() {
  if (const auto handle = caf::actor_cast<caf::actor>(actor_))
    caf::anon_send_exit(handle, caf::exit_reason::kill);
}

std::vector<calls::started_call_id> activation::take_unhandled_calls(std::thread::id thread) {
  std::vector<calls::started_call_id> out;
  for (const auto& each : std::exchange(bounced_messages_, {}))
    if (each.thread == thread || each.thread == std::thread::id{})
      out.push_back(each.call);
    else
      context_->shard_state->transport->complete_call(each.call, no_entity_reply_error());
  return out;
}

} // namespace quorate::api
