#include "api/sharding/calls/set_calls.hpp"

#include "actors/lease_signals.hpp"
#include "api/sharding/calls/call_host.hpp"
#include "api/sharding/calls/incoming_call.hpp"
#include "api/user_calls.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::api {

namespace {

/// So many calls under way that what they say can gather.
constexpr std::size_t busy_from = 4;

/// The shard whose call this thread handles; null: none.
thread_local const calls::origin* origin_of_thread = nullptr;

/// On a thread that brings the answers of other calls, too.
void tell_caller(set_calls::answer_taker& done, result<shared_bytes> answer) {
  if (!done)
    return;
  call_user(callback_kind::must_not_block, [&] {
    const auto once = std::exchange(done, nullptr); // What it holds is destroyed within, too.
    once(answer ? result<std::string>{std::string{answer->view()}} : answer.error());
  });
}

} // namespace

origin_scope::origin_scope(const calls::origin& now) noexcept
  : before_(std::exchange(origin_of_thread, &now)) {
  // nop
}

origin_scope::~origin_scope() {
  origin_of_thread = before_;
}

set_calls::set_calls(settings how, std::shared_ptr<call_host> host, std::uint64_t first_id,
                     std::shared_ptr<call_queue> users)
  : how_(std::move(how)),
    host_(std::move(host)),
    users_(std::move(users)),
    calls_({how_.shards, first_id}, host_->process()) {
  // nop
}

// -- the pure part, and what it wants ---------------------------------------------------------------

template <class Event>
void set_calls::act(Event event) {
  work rest;
  {
    const std::lock_guard guard{mutex_};
    const auto now = actors::unstopped_ms();
    event(now);
    while (carry_out(calls_.take_effects(now), rest, now)) {
      // nop
    }
    for (auto next = ending_.begin(); next != ending_.end();) {
      if (!calls_.inbound().is_quiet(next->first)) {
        ++next;
        continue;
      }
      rest.quiet.push_back(std::move(next->second));
      next = ending_.erase(next);
    }
    set_timer(now);
    rest.starts_thread = !begun_.empty() && !std::exchange(thread_comes_, true);
    rest.more_follows = std::max(made_.size(), calls_.inbound().running()) >= busy_from;
  }
  finish(std::move(rest));
}

/// Messages leave under the lock, which keeps their order. Whether there may be more to do.
bool set_calls::carry_out(calls::shard_calls::effects todo, work& rest, std::uint64_t now_ms) {
  for (const auto& each : todo.connect)
    host_->transport().connect(each.address, each.process);
  for (auto& each : todo.sent)
    send(each, rest, now_ms);
  for (const auto& each : todo.answers)
    answer(each.to, each.what, rest);
  for (const auto& each : todo.refusals)
    answer(each.to, each.what, rest);
  for (auto& each : todo.ended)
    if (const auto found = made_.find(each.id.value); found != made_.end()) {
      rest.ended.emplace_back(std::move(found->second), std::move(each.answer));
      made_.erase(found);
    }
  for (auto& each : todo.begun) {
    const auto held = shards_.find(each.what.number);
    begun_.emplace_back(std::move(each), held != shards_.end() ? held->second : shard{});
  }
  return !todo.sent.empty();
}

void set_calls::send(calls::outbound_calls::outgoing& x, work& rest, std::uint64_t now_ms) {
  auto to = host_->transport().find(x.address);
  if (to == nullptr || !to->send(x.what))
    return calls_.on_refused(x.what.id, make_error(errc::unreachable, "The connection was closed."),
                             now_ms);
  rest.written.push_back(std::move(to));
}

template <class Answer>
void set_calls::answer(calls::caller_id to, const Answer& x, work& rest) {
  auto back = host_->find(to).back;
  if (back != nullptr && back->send(x))
    rest.written.push_back(std::move(back));
}

void set_calls::finish(work rest) {
  std::sort(rest.written.begin(), rest.written.end());
  rest.written.erase(std::unique(rest.written.begin(), rest.written.end()), rest.written.end());
  for (const auto& each : rest.written)
    if (rest.more_follows)
      each->flush_soon();
    else
      each->flush();
  for (auto& [call, answer] : rest.ended) {
    const auto took = std::chrono::steady_clock::now() - call.since;
    host_->counts().add(answer ? errc::none : answer.error().code,
                        std::chrono::duration_cast<std::chrono::microseconds>(took));
    tell_caller(call.done, std::move(answer));
  }
  if (rest.starts_thread)
    users_->run([self = shared_from_this()] { self->handle_all(); });
  for (const auto& each : rest.quiet)
    each();
}

void set_calls::set_timer(std::uint64_t now_ms) {
  const auto due_ms = calls_.due_ms();
  if (due_ms >= wakes_ms_)
    return;
  wakes_ms_ = due_ms;
  host_->call_in(std::chrono::milliseconds{due_ms - std::min(due_ms, now_ms)},
                 [weak = weak_from_this(), due_ms] {
                   if (const auto self = weak.lock())
                     self->act([&](std::uint64_t now) {
                       if (self->wakes_ms_ == due_ms)
                         self->wakes_ms_ = calls::never;
                       self->calls_.tick(now);
                     });
                 });
}

// -- calls that are made ----------------------------------------------------------------------------

void set_calls::start(std::uint32_t number, std::string key, std::string input,
                      std::chrono::milliseconds at_most, answer_taker done) {
  const auto since = std::chrono::steady_clock::now();
  const bool is_too_long = key.size() > limits::key_bytes_max
                           || input.size() + key.size() > limits::call_bytes_max;
  if (is_too_long)
    return tell_caller(
      done, make_error(errc::value_too_large,
                       "The call's key and input have " + std::to_string(key.size()) + " and "
                         + std::to_string(input.size()) + " bytes; the limit is 4 MiB together."));
  std::optional<error> refused;
  act([&](std::uint64_t now) {
    if (host_->is_closed()) {
      refused = make_error(errc::shutting_down);
      return;
    }
    calls::call_to_shard what;
    what.number = number;
    what.key = std::move(key);
    what.input = std::move(input);
    what.until_ms = now + static_cast<std::uint64_t>(std::max<std::int64_t>(at_most.count(), 0));
    if (origin_of_thread != nullptr)
      what.from = *origin_of_thread;
    const auto id = calls_.start(std::move(what), now);
    if (id)
      made_.emplace(id->value, pending{std::exchange(done, nullptr), since});
    else
      refused = id.error();
  });
  if (!refused)
    return;
  host_->counts().add(refused->code, {});
  tell_caller(done, *refused);
}

void set_calls::on_holder(std::uint32_t number, std::optional<calls::holder> has) {
  act([&](std::uint64_t now) { calls_.on_holder(number, std::move(has), now); });
}

void set_calls::on_open(const std::string& address) {
  act([&](std::uint64_t now) { calls_.on_open(address, now); });
}

void set_calls::on_closed(const std::string& address, const error& why) {
  act([&](std::uint64_t now) { calls_.on_closed(address, why, now); });
}

void set_calls::on_answers(std::vector<network::call_events::answer> all) {
  act([&](std::uint64_t now) {
    for (auto& each : all)
      if (auto* reply = std::get_if<wire::call<calls::reply>>(&each)) {
        calls_.on_reply(reply->id, std::move(reply->content), now);
      } else {
        auto& refusal = std::get<wire::call_refused>(each);
        calls_.on_refused(refusal.id, std::move(refusal.why), now);
      }
  });
}

void set_calls::hurry_calls_from(const calls::origin& from) {
  act([&](std::uint64_t now) { calls_.hurry_calls_from(from, now); });
}

void set_calls::forget_origin(const calls::origin& from) {
  act([&](std::uint64_t) { calls_.forget_origin(from); });
}

// -- calls that are handled -------------------------------------------------------------------------

void set_calls::prepare(std::uint32_t number, revision token) {
  const std::lock_guard guard{mutex_};
  calls_.prepare(number, token);
}

void set_calls::begin(shard which) {
  if (!how_.on_call)
    return;
  act([&](std::uint64_t) {
    const auto number = which.number;
    calls_.begin(number, revision{which.token.value});
    shards_.insert_or_assign(number, std::move(which));
  });
}

void set_calls::end(std::uint32_t number, bool is_lost, std::function<void()> then) {
  const calls::origin from{how_.shards, number};
  const auto forget = [host = host_, from] {
    for (const auto& each : host->all())
      each->forget_origin(from);
  };
  act([&](std::uint64_t now) {
    calls_.end(number, is_lost, now);
    shards_.erase(number);
    if (!calls_.inbound().is_quiet(number))
      ending_[number] = [forget, then = std::exchange(then, nullptr)] {
        forget();
        then();
      };
  });
  if (then)
    return then();
  for (const auto& each : host_->all())
    each->hurry_calls_from(from);
  if (!is_ending(number)) // It has ended since, perhaps before all of them were told.
    forget();
}

bool set_calls::is_ending(std::uint32_t number) const {
  const std::lock_guard guard{mutex_};
  return ending_.count(number) != 0;
}

void set_calls::lose(std::uint32_t number) {
  act([&](std::uint64_t now) { calls_.end(number, true, now); });
}

void set_calls::set_valid_until(std::uint64_t ms) {
  act([ms, this](std::uint64_t) { calls_.set_valid_until(ms); });
}

void set_calls::on_requests(calls::caller_id by, std::vector<wire::call<calls::request>> all) {
  act([&](std::uint64_t now) {
    for (auto& each : all)
      calls_.received(by, each.id, std::move(each.content), now);
  });
}

void set_calls::on_caller_gone(calls::caller_id by) {
  act([&](std::uint64_t) { calls_.on_gone(by); });
}

/// Until none is left. Whoever takes one while others wait calls for one more thread, so short
/// calls share a thread, and a long one holds up nobody.
void set_calls::handle_all() {
  for (bool is_new = true;; is_new = false) {
    std::optional<std::pair<calls::inbound_calls::begun, shard>> next;
    bool wants_help = false;
    {
      const std::lock_guard guard{mutex_};
      if (is_new)
        thread_comes_ = false;
      if (begun_.empty())
        return;
      next = std::move(begun_.front());
      begun_.pop_front();
      wants_help = !begun_.empty() && !std::exchange(thread_comes_, true);
    }
    if (wants_help)
      users_->run([self = shared_from_this()] { self->handle_all(); });
    handle(std::move(next->first), std::move(next->second));
  }
}

void set_calls::handle(calls::inbound_calls::begun x, shard of) {
  const calls::origin from{how_.shards, of.number};
  incoming_call call{std::make_shared<incoming_call::state>(
    shared_from_this(), x.id, std::move(x.what), host_->find(x.by).name, std::move(of))};
  users_->call(callback_kind::may_block, [&] {
    const origin_scope scope{from};
    how_.on_call(std::move(call));
  });
}

void set_calls::handled(calls::run_id which, calls::reply answer) {
  act([&](std::uint64_t now) { calls_.handled(which, std::move(answer), now); });
}

void set_calls::let_next_begin(calls::run_id which) {
  act([&](std::uint64_t now) { calls_.let_next_begin(which, now); });
}

std::vector<std::string> set_calls::hanging() const {
  const std::lock_guard guard{mutex_};
  return calls_.inbound().hanging(static_cast<std::uint64_t>(how_.patience.count()),
                                  actors::unstopped_ms());
}

void set_calls::end_own() {
  act([&](std::uint64_t) { calls_.close(make_error(errc::shutting_down)); });
}

void set_calls::close() {
  end_own();
  host_->leave(*this);
  users_->close();
}

} // namespace quorate::api
