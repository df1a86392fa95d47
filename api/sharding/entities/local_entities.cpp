#include "api/sharding/entities/local_entities.hpp"

#include "actors/framework/actor.hpp"
#include "actors/framework/light_actor.hpp"
#include "actors/framework/mail.hpp"

#include <caf/attachable.hpp>
#include <caf/exit_reason.hpp>
#include <caf/spawn_options.hpp>
#include <caf/system_messages.hpp>

#include <algorithm>
#include <chrono>
#include <exception>
#include <shared_mutex>
#include <utility>

namespace quorate::api {

namespace {

std::uint64_t steady_ms() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

error has_moved() {
  return make_error(errc::unreachable, "The entity's shard has moved to another process.");
}

/// Asks an actor in the name of a call, and brings the call its answer. An actor that drops the
/// question, or ends with it, drops this one, and the call's outcome is unknown.
///
/// Also for who wants no answer: so the call is under way until the message has been handled, and
/// no mailbox gets more than a process may have under way.
class answer_actor final : public actors::light_actor {
public:
  answer_actor(caf::actor_config& config, arrived_mail& x,
               std::shared_ptr<const entity_messages::state> known,
               std::shared_ptr<live_entity> asked)
    : actors::light_actor(config),
      call_(std::move(x.call)),
      is_wanted_(x.mail.wants_answer),
      known_(std::move(known)),
      asked_(std::move(asked)) {
    // nop
  }
  ~answer_actor() override {
    if (!is_answered_)
      --asked_->owed;
  }

  const char* name() const override {
    return "quorate.entity_answer";
  }
  void let_next_begin() {
    call_.let_next_begin();
  }

protected:
  void receive(caf::mailbox_element& mail) override {
    if (!mail.mid.is_response() || is_answered_.exchange(true))
      return;
    call_.answer(answer_of(mail.content()));
    --asked_->owed;
  }

private:
  result<std::string> answer_of(const mail_content& x) const {
    if (actors::is_no_answer(error_in(x)))
      return make_error(errc::outcome_unknown, "The entity stopped before it replied.");
    if (!is_wanted_)
      return std::string{};
    auto bytes = encode_answer(*known_, x);
    if (bytes || bytes.error().code != errc::value_too_large)
      return bytes;
    return make_error(errc::answer_too_long,
                      "The entity handled the message, but its reply exceeds 4 MiB.");
  }

  incoming_call call_;
  const bool is_wanted_;
  const std::shared_ptr<const entity_messages::state> known_;
  const std::shared_ptr<live_entity> asked_;
  std::atomic<bool> is_answered_{false};
};

/// Ends quiet entities as long as there are any.
class quiet_time_actor final : public actors::event_actor {
public:
  quiet_time_actor(caf::actor_config& config, std::weak_ptr<local_entities> of,
                   std::chrono::milliseconds every)
    : actors::event_actor(config),
      of_(std::move(of)),
      every_(every) {
    // nop
  }

  const char* name() const override {
    return "quorate.quiet_time";
  }

protected:
  caf::behavior make_behavior() override {
    delayed_send(this, every_, caf::tick_atom_v);
    return {[this](caf::tick_atom) {
      const auto all = of_.lock();
      if (all != nullptr && all->end_quiet())
        delayed_send(this, every_, caf::tick_atom_v);
      else
        quit();
    }};
  }

private:
  const std::weak_ptr<local_entities> of_;
  const std::chrono::milliseconds every_;
};

/// Goes with the rest of an actor that has ended: behind its `on_exit`, which CAF 1.x calls last.
class end_notice final : public caf::attachable {
public:
  end_notice(std::shared_ptr<shard_entities> to, std::shared_ptr<live_entity> of)
    : to_(std::move(to)),
      of_(std::move(of)) {
    // nop
  }
  ~end_notice() override {
    to_->on_ended(of_);
  }

private:
  const std::shared_ptr<shard_entities> to_;
  const std::shared_ptr<live_entity> of_;
};

/// Which actors of the process are entities.
class entity_index {
public:
  static entity_index& of_process() {
    static auto& all = *new entity_index; // Actors may end behind static objects.
    return all;
  }

  void add(const caf::strong_actor_ptr& actor, std::shared_ptr<const entity::context> of) {
    const std::lock_guard guard{mutex_};
    contexts_.insert_or_assign(actor.get(), std::move(of));
  }
  void remove(const caf::strong_actor_ptr& actor) {
    const std::lock_guard guard{mutex_};
    contexts_.erase(actor.get());
  }
  std::shared_ptr<const entity::context> find(const caf::strong_actor_ptr& actor) const {
    const std::shared_lock guard{mutex_};
    const auto found = contexts_.find(actor.get());
    return found != contexts_.end() ? found->second : nullptr;
  }

private:
  mutable std::shared_mutex mutex_;
  std::unordered_map<const void*, std::shared_ptr<const entity::context>> contexts_;
};

/// Behind the messages that the actor has got: CAF's own `send_exit` overtakes them.
void end_in_order(const caf::actor& x) {
  actors::anon_send(x, caf::exit_msg{x.address(), caf::exit_reason::user_shutdown});
}

} // namespace

std::shared_ptr<const entity::context> entity_of(const caf::strong_actor_ptr& actor) {
  return actor != nullptr ? entity_index::of_process().find(actor) : nullptr;
}

// -- one shard ------------------------------------------------------------------------------------

void shard_entities::receive(arrived_mail x) {
  std::shared_ptr<live_entity> to;
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return x.call.answer(has_moved());
    const auto found = by_key_.find(x.call.key());
    if (found != by_key_.end() && found->second->ends) {
      found->second->next = std::make_unique<arrived_mail>(std::move(x));
      return;
    }
    if (found != by_key_.end()) {
      to = found->second;
      ++to->owed;
      to->used_ms = steady_ms();
      by_use_.splice(by_use_.end(), by_use_, to->place);
    }
  }
  if (to == nullptr) {
    auto begun = begin(std::string{x.call.key()});
    if (!begun)
      return x.call.answer(begun.error());
    to = std::move(*begun);
  }
  hand_over(std::move(x), to);
}

/// It owes one answer already, so that it doesn't end before the message has come.
result<std::shared_ptr<live_entity>> shard_entities::begin(std::string key) {
  if (++how_->actors > how_->actors_max) {
    --how_->actors;
    return make_error(
      errc::overloaded,
      "This process has reached its limit of entities, entities_options::actors_max.");
  }
  auto out = std::make_shared<live_entity>();
  out->key = std::move(key);
  out->owed = 1;
  out->used_ms = steady_ms();
  try {
    out->actor = how_->spawn(entity{out->key, context_});
  } catch (const std::exception& x) {
    --how_->actors;
    return make_error(errc::invalid_argument, std::string{"No entity was spawned: "} + x.what());
  }
  if (!out->actor) {
    --how_->actors;
    return make_error(errc::invalid_argument, "No entity was spawned for this key.");
  }
  {
    const std::lock_guard guard{mutex_};
    by_key_.emplace(out->key, out);
    out->place = by_use_.insert(by_use_.end(), out);
  }
  entity_index::of_process().add(caf::actor_cast<caf::strong_actor_ptr>(out->actor), context_);
  out->actor->attach(caf::attachable_ptr{new end_notice{shared_from_this(), out}});
  return out;
}

void shard_entities::hand_over(arrived_mail x, const std::shared_ptr<live_entity>& to) {
  const auto target = caf::actor_cast<caf::strong_actor_ptr>(to->actor);
  auto content = std::move(x.mail.content);
  const auto asker = actors::make_light_actor<answer_actor>(how_->host, x, how_->known, to);
  actors::deliver(target, caf::actor_cast<caf::strong_actor_ptr>(asker), caf::make_message_id(1),
                  std::move(content));
  caf::actor_cast<answer_actor*>(asker)->let_next_begin(); // The mailbox has the order now.
}

void shard_entities::on_ended(const std::shared_ptr<live_entity>& x) {
  entity_index::of_process().remove(caf::actor_cast<caf::strong_actor_ptr>(x->actor));
  std::unique_ptr<arrived_mail> next;
  caf::actor last; // Released behind the lock.
  {
    const std::lock_guard guard{mutex_};
    by_key_.erase(x->key);
    if (!x->ends)
      by_use_.erase(x->place);
    x->ends = true;
    next = std::move(x->next);
    last = std::exchange(x->actor, nullptr);
    --how_->actors;
    if (by_key_.empty())
      empty_.notify_all();
  }
  if (next != nullptr)
    receive(std::move(*next));
}

void shard_entities::end_quiet(std::uint64_t now_ms) {
  std::vector<caf::actor> quiet;
  {
    const std::lock_guard guard{mutex_};
    while (!by_use_.empty() && by_use_.front()->used_ms + how_->quiet_ms <= now_ms) {
      auto& x = *by_use_.front();
      if (x.owed > 0) {
        x.used_ms = now_ms;
        by_use_.splice(by_use_.end(), by_use_, by_use_.begin());
        continue;
      }
      x.ends = true;
      quiet.push_back(x.actor);
      by_use_.pop_front();
    }
  }
  for (const auto& each : quiet)
    end_in_order(each);
}

void shard_entities::end() {
  std::vector<caf::actor> all;
  std::unique_lock lock{mutex_};
  is_closed_ = true;
  for (const auto& each : by_use_) {
    each->ends = true;
    all.push_back(each->actor);
  }
  by_use_.clear();
  lock.unlock();
  for (const auto& each : all)
    end_in_order(each);
  all.clear();
  lock.lock();
  empty_.wait(lock, [this] { return by_key_.empty(); });
}

// -- all shards -----------------------------------------------------------------------------------

void local_entities::begin(const shard& one) {
  const auto context = std::make_shared<const entity::context>(one, name_, all_);
  auto made = std::make_shared<shard_entities>(how_, context);
  const std::lock_guard guard{mutex_};
  shards_.insert_or_assign(one.number, std::move(made));
}

void local_entities::end(const shard& one) {
  std::shared_ptr<shard_entities> ends;
  {
    const std::lock_guard guard{mutex_};
    if (const auto found = shards_.find(one.number); found != shards_.end()) {
      ends = std::move(found->second);
      shards_.erase(found);
    }
  }
  if (ends != nullptr)
    ends->end();
}

void local_entities::receive(incoming_call call) {
  auto mail = decode_mail(*how_->known, call.input());
  if (!mail)
    return call.answer(mail.error());
  std::shared_ptr<shard_entities> to;
  bool needs_ticker = false;
  {
    const std::lock_guard guard{mutex_};
    if (const auto found = shards_.find(call.held().number); found != shards_.end())
      to = found->second;
    needs_ticker = to != nullptr && !std::exchange(has_ticker_, true);
  }
  if (to == nullptr)
    return call.answer(has_moved());
  to->receive({std::move(call), std::move(*mail)});
  if (needs_ticker) {
    const std::chrono::milliseconds every{std::clamp<std::uint64_t>(how_->quiet_ms / 4, 1, 10'000)};
    how_->host.spawn<quiet_time_actor, caf::hidden>(weak_from_this(), every);
  }
}

bool local_entities::end_quiet() {
  std::vector<std::shared_ptr<shard_entities>> all;
  {
    const std::lock_guard guard{mutex_};
    for (const auto& [number, each] : shards_)
      all.push_back(each);
  }
  const auto now = steady_ms();
  for (const auto& each : all)
    each->end_quiet(now);
  const std::lock_guard guard{mutex_};
  has_ticker_ = how_->actors > 0;
  return has_ticker_;
}

} // namespace quorate::api
