#include "api/sharding/entities/entities.hpp"

#include "actors/framework/light_actor.hpp"
#include "api/facade.hpp"
#include "api/sharding/calls/set_calls.hpp"
#include "api/sharding/entities/local_entities.hpp"

#include <caf/system_messages.hpp>

#include <mutex>
#include <utility>

namespace quorate {

// -- an entity as others see it -------------------------------------------------------------------

namespace api {

namespace {

/// Of an actor that is linked to a handle, or monitored by it: an entity has neither.
bool is_of_system(const mail_content& x) {
  return x.size() == 1 && (x.match_element<caf::exit_msg>(0) || x.match_element<caf::down_msg>(0));
}

class entity_actor final : public actors::light_actor {
public:
  entity_actor(caf::actor_config& config, std::string key, std::shared_ptr<entities::state> all)
    : actors::light_actor(config),
      key_(std::move(key)),
      all_(std::move(all)) {
    // nop
  }

  const char* name() const override {
    return "quorate.entity";
  }

protected:
  void receive(caf::mailbox_element& mail) override {
    if (mail.mid.is_response() || is_of_system(mail.content()))
      return;
    const bool asks = mail.mid.is_request();
    auto bytes = encode_mail(all_->known(), mail.content(), asks);
    const actors::asker by{mail};
    if (!bytes)
      return end(by, asks, bytes.error());
    entities::state::outgoing_mail out;
    out.key = key_;
    out.bytes = std::move(*bytes);
    out.by = entity_of(mail.sender);
    out.done = [self = caf::strong_actor_ptr{ctrl()}, this, by, asks](result<std::string> answer) {
      if (!answer)
        return end(by, asks, answer.error());
      if (!asks)
        return;
      auto content = decode_answer(all_->known(), *answer);
      const bool is_error = static_cast<bool>(error_in(content));
      by.answer(std::move(content), is_error);
    };
    all_->send(std::move(out));
  }

private:
  void end(const actors::asker& by, bool asks, const error& why) const {
    if (asks)
      by.answer(caf::make_message(to_caf_error(why)), true);
    else
      all_->lose(key_, why);
  }

  const std::string key_;
  const std::shared_ptr<entities::state> all_;
};

} // namespace

} // namespace api

const shard& entity::held() const noexcept {
  return context_->held();
}

caf::actor entity::at(std::string key) const {
  const auto all = context_->all();
  return all != nullptr ? all->at(std::move(key)) : caf::actor{};
}

// -- all of them ----------------------------------------------------------------------------------

caf::actor entities::state::at(std::string key) {
  return actors::make_light_actor<api::entity_actor>(host_, std::move(key), shared_from_this());
}

void entities::state::send(outgoing_mail x) {
  {
    const std::shared_lock guard{mutex_};
    if (shards_)
      return pass_on(std::move(x));
  }
  {
    const std::lock_guard guard{mutex_};
    if (shards_)
      return pass_on(std::move(x));
    if (!has_ended_) {
      early_.push_back(std::move(x));
      return;
    }
  }
  x.done(make_error(errc::shutting_down));
}

void entities::state::pass_on(outgoing_mail x) const {
  std::optional<api::origin_scope> asked_by;
  if (x.by != nullptr)
    asked_by.emplace(x.by->origin());
  shards_->call(std::move(x.key), std::move(x.bytes), deadline_, std::move(x.done));
}

void entities::state::set_shards(quorate::shards joined) {
  const std::lock_guard guard{mutex_};
  shards_.emplace(std::move(joined));
  for (auto& each : std::exchange(early_, {}))
    pass_on(std::move(each));
}

void entities::state::end() {
  if (shards_) // Nobody else ends it.
    shards_->drain();
  std::optional<quorate::shards> last;
  std::vector<outgoing_mail> early;
  {
    const std::lock_guard guard{mutex_};
    last.swap(shards_);
    early.swap(early_);
    has_ended_ = true;
  }
  last.reset();
  for (const auto& each : early)
    each.done(make_error(errc::shutting_down));
  users_->close();
}

void entities::state::lose(const std::string& key, const error& why) {
  if (on_lost_)
    users_->add_call([self = shared_from_this(), key, why] { self->on_lost_(key, why); });
}

result<entities> entities::join(const client& in, caf::actor_system& host, std::string name,
                                const entity_messages& known, spawn_function spawn,
                                const entities_options& how) {
  const std::shared_ptr<const entity_messages::state> messages = known.all();
  if (!messages->mistake.empty())
    return make_error(errc::invalid_argument, messages->mistake);
  if (how.quiet_time <= std::chrono::milliseconds::zero())
    return make_error(errc::invalid_argument,
                      "entities_options::quiet_time must be greater than zero.");
  auto made = std::make_shared<state>(host, messages, how,
                                      client::state::of(in)->handle().queue_for_user());
  const auto settings = std::make_shared<api::entity_settings>(host, messages, std::move(spawn));
  settings->quiet_ms = static_cast<std::uint64_t>(countable(how.quiet_time).count());
  settings->actors_max = how.actors_max;
  shard_callbacks work;
  if (how.shards.weight > 0) {
    const auto local = std::make_shared<api::local_entities>(settings, name, made);
    work.on_begin = [local](const shard& one) { local->begin(one); };
    work.on_end = [local](const shard& one) { local->end(one); };
    work.on_call = [local](incoming_call call) { local->receive(std::move(call)); };
  }
  auto joined = shards::join(in, std::move(name), std::move(work), how.shards);
  if (!joined) {
    made->end();
    return joined.error();
  }
  made->set_shards(std::move(joined).value());
  return entities{std::move(made)};
}

entities::entities(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

entities::entities(entities&&) noexcept = default;

entities& entities::operator=(entities&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->end();
  return *this;
}

entities::~entities() {
  if (state_)
    state_->end();
}

caf::actor entities::at(std::string key) const {
  return state_->at(std::move(key));
}

const shards& entities::processes() const noexcept {
  return state_->processes();
}

} // namespace quorate
