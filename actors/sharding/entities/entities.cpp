#include "actors/sharding/entities/entities.hpp"

#include "actors/framework/foreign_actors.hpp"
#include "actors/framework/light_actor.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/single_line.hpp"
#include "actors/sharding/entities/entity_host_actor.hpp"

#include <caf/system_messages.hpp>

#include <iostream>
#include <optional>
#include <utility>

namespace quorate {

// -- entity handles -------------------------------------------------------------------------------

namespace api {

namespace {

/// Returns whether the message comes from a link or a monitor, which entities don't support.
bool is_system_message(const mail_content& x) {
  return x.size() == 1 && (x.match_element<caf::exit_msg>(0) || x.match_element<caf::down_msg>(0));
}

class entity_proxy_actor final : public actors::light_actor {
public:
  entity_proxy_actor(caf::actor_config& config, std::string key,
                     std::shared_ptr<entities::state> all)
    : actors::light_actor(config),
      key_(std::move(key)),
      entity_set_(std::move(all)) {
    // nop
  }

  const char* name() const override {
    return "quorate.entity";
  }

protected:
  void receive(caf::mailbox_element& envelope) override {
    if (!envelope.mid.is_response() && !is_system_message(envelope.content()))
      entity_set_->send(key_, envelope);
  }

private:
  const std::string key_;
  const std::shared_ptr<entities::state> entity_set_;
};

} // namespace

} // namespace api

// -- the set --------------------------------------------------------------------------------------

entities::state::state(const client& store, caf::actor_system& system,
                       std::shared_ptr<const entity_messages::state> known,
                       const entities_options& options, std::shared_ptr<shards::state> set)
  : client_(client::state::state_of(store)),
    system_(system),
    message_types_(std::move(known)),
    call_timeout_(options.deadline),
    on_message_lost_(options.on_lost),
    callback_queue_(client_->handle().make_callback_queue()),
    shard_set_(std::move(set)),
    public_shards_(shard_set_) {
  // nop
}

void entities::state::start_host_actor(spawn_function spawn, const entities_options& options) {
  const auto ms = [](std::chrono::milliseconds x) {
    return static_cast<std::uint64_t>(clamp_timeout(x).count());
  };
  const sharding::entity_options lifecycle{options.actors_max, ms(options.quiet_time),
                                           ms(options.drain_timeout), ms(options.shards.patience),
                                           options.exit_handlers_max};
  const actors::logger_reference_guard scope;
  host_actor_ = system_.spawn<api::entity_host_actor, caf::hidden>(lifecycle, shared_from_this(),
                                                                   std::move(spawn));
  transport()->set_entity_wakeup(
    [host = host_actor_.address()] { api::notify_host(host, api::entity_input_ready{}); });
}

void entities::state::close() {
  if (actors::process_exit::is_forked_child())
    return;
  shard_set_->close();
  // Don't wait inside a callback, because the shutdown may need this thread.
  const bool may_wait = !api::within_callback() && !actors::process_exit::is_exiting();
  const std::chrono::milliseconds timeout{may_wait ? transport()->options().callback_timeout_ms
                                                   : 0};
  if (const auto host = std::exchange(host_actor_, nullptr)) {
    api::reply_promise<void> promise;
    const auto terminated = promise.future();
    actors::exit_listeners_of(host).add([promise](const caf::error&) { promise({}); });
    actors::anon_send(host, actors::dismissed{});
    client_->sharding().await_hand_off(
      [&] { return terminated.wait_for(timeout) == std::future_status::ready; });
  }
  transport()->pending_one_way_messages().wait_for(timeout);
  callback_queue_->close();
}

void entities::state::extend_hand_off() {
  client_->sharding().extend_hand_off(*shard_set_);
}

void entities::state::log_failed_exits(const sharding::failed_exits& failures) const {
  std::cerr << "quorate: entities of '"
                 + api::escape_to_single_line(transport()->options().shard_set_name)
                 + "' stopped without completing their exit handlers: "
                 + std::to_string(failures.killed)
                 + " exceeded shards_options::patience and were killed, and "
                 + std::to_string(failures.crashed) + " failed. The last key is '"
                 + api::escape_to_single_line(failures.last_key) + "'.\n";
}

caf::actor entities::state::make_entity_handle(std::string key) {
  return actors::make_light_actor<api::entity_proxy_actor>(system_, std::move(key),
                                                           shared_from_this());
}

void entities::state::send(const std::string& key, caf::mailbox_element& envelope) {
  const bool is_request = envelope.mid.is_request();
  client::callback<std::string> done;
  if (is_request)
    done = [known = message_types_,
            requester = actors::reply_target{envelope}](const result<std::string>& reply) {
      auto content = reply ? api::decode_reply(*known, *reply)
                           : caf::make_message(to_caf_error(reply.error()));
      const bool is_error = static_cast<bool>(api::extract_caf_error(content));
      requester.reply(std::move(content), is_error);
    };
  else
    done = track_one_way_message(key);
  auto bytes = api::encode_message(*message_types_, envelope.content(), is_request);
  if (!bytes)
    return done(bytes.error());
  // An entity waits for its requests, but not for its one-way messages.
  std::optional<api::call_origin> origin;
  if (const auto sender = is_request ? api::entity_context_of(envelope.sender) : nullptr) {
    const auto& from = *sender->shard_state;
    origin = {from.transport,
              {from.transport->options().shard_set_name, from.owned_shard.number},
              sender->call_depth,
              {},
              sender->reason != stop_reason::none};
  }
  const api::call_origin_scope scope{origin       ? &*origin
                                     : is_request ? api::call_origin_scope::current
                                                  : nullptr};
  shard_set_->call_shard_owner(key, std::move(*bytes), call_timeout_, std::move(done));
}

client::callback<std::string> entities::state::track_one_way_message(const std::string& key) {
  transport()->pending_one_way_messages().add();
  return [self = shared_from_this(), key](const result<std::string>& outcome) {
    if (outcome)
      return self->transport()->pending_one_way_messages().done();
    self->callback_queue_->add_job([self, key, reason = outcome.error()] {
      self->report_lost_message(key, reason);
      self->transport()->pending_one_way_messages().done();
    });
  };
}

/// Reports a lost one-way message to `on_lost`. Without that callback, logs to standard error
/// whenever the number of losses reaches a power of two.
void entities::state::report_lost_message(const std::string& key, const error& reason) {
  const auto total = transport()->count_lost_message();
  bool is_reported = false;
  if (on_message_lost_)
    callback_queue_->invoke_unless_closed(api::callback_kind::may_block, [&] {
      is_reported = true;
      on_message_lost_(key, reason);
    });
  if (!is_reported && (total & (total - 1)) == 0)
    std::cerr << "quorate: one-way messages to entities may be lost: " + std::to_string(total)
                   + " so far, the last with " + std::string{to_string(reason.code)}
                   + ". entities_options::on_lost receives the details.\n";
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is released.
result<entities> entities::join(const client& store, caf::actor_system& host, std::string name,
                                const entity_messages& messages, spawn_function spawn,
                                const entities_options& options) {
  const std::shared_ptr<const entity_messages::state> known = messages.all();
  if (!known->registration_error.empty())
    return make_error(errc::invalid_argument, known->registration_error);
  if (options.quiet_time <= std::chrono::milliseconds::zero())
    return make_error(errc::invalid_argument,
                      "entities_options::quiet_time must be greater than zero.");
  if (options.drain_timeout < std::chrono::milliseconds::zero())
    return make_error(errc::invalid_argument,
                      "entities_options::drain_timeout must not be negative.");
  if (options.exit_handlers_max == 0)
    return make_error(errc::invalid_argument,
                      "entities_options::exit_handlers_max must be greater than zero.");
  const bool hosts_entities = options.shards.weight > 0;
  const auto set = shards::state::make(store, name, {}, options.shards, hosts_entities);
  if (!set)
    return set.error();
  entities out{std::make_shared<state>(store, host, known, options, *set)};
  if (hosts_entities)
    out.state_->start_host_actor(std::move(spawn), options);
  if (const auto joined = (*set)->join(); !joined)
    return joined.error();
  return out;
}

entities::entities(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

entities::entities(entities&&) noexcept = default;

entities& entities::operator=(entities&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  return *this;
}

entities::~entities() {
  if (state_)
    state_->close();
}

caf::actor entities::at(std::string key) const {
  return state_->make_entity_handle(std::move(key));
}

const shards& entities::sharding() const noexcept {
  return state_->public_shards();
}

} // namespace quorate
