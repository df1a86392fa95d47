#include "tests/sim/clients/users.hpp"

#include "runtime/base/codec.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/scripts.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

client_side::caller_options options_for(const world& in, base::random& draw) {
  client_side::caller_options out;
  for (std::size_t i = 0; i < in.size(); ++i)
    out.nodes.push_back(in.at(i).options.address);
  out.deadline_ms = draw.between(1'000, 5'000);
  out.attempt_timeout_ms = draw.between(100, 800);
  out.writes_in_flight_max = draw.between(1, 8);
  return out;
}

} // namespace

user::user(world& in, base::random draw, workload& shared, std::string name)
  : world_(in),
    draw_(draw),
    shared_(shared),
    name_(std::move(name)),
    options_(options_for(in, draw_)),
    caller_(options_, draw_.fork(1)) {
  if (auto narrow = draw_.fork(10); narrow.chance(40))
    reached_ = narrow.below(in.size());
}

void user::begin() {
  world_.time().after(draw_.between(shared_.pause / 2, shared_.pause * 3 / 2), [this] {
    if (stopped_)
      return;
    next();
    begin();
  });
}

void user::next() {
  if (shared_.procedures && draw_.chance(70))
    return call_procedures();
  const client_side::call_id id{next_call_++};
  asked what;
  what.key = "u" + std::to_string(draw_.below(shared_.keys));
  what.at_least = shared_.newest_acknowledged;
  what.deadline_ms = now_ms() + options_.deadline_ms;
  if (draw_.chance(70)) {
    what.value = name_ + '/' + std::to_string(id.value);
    caller_.submit(id, kv::put{what.key, what.value, {}}, now_ms());
  } else {
    caller_.submit(id,
                   kv::read_request{what.key, kv::consistency::linearizable, world_.draw_witness()},
                   now_ms());
  }
  calls_.emplace(id, std::move(what));
  work();
}

/// Several at once, so that each builds on what isn't applied.
void user::call_procedures() {
  for (auto left = draw_.between(1, 4); left > 0; --left) {
    const client_side::call_id id{next_call_++};
    auto script = random_script(draw_, shared_, world_.log().store());
    calls_.emplace(
      id,
      asked{{}, script.input, true, shared_.newest_acknowledged, now_ms() + options_.deadline_ms});
    caller_.submit(id, std::move(script), now_ms());
  }
  work();
}

/// Sends what is to be sent, hears what is answered, and comes back when something is due.
void user::work() {
  auto todo = caller_.take_effects();
  for (const auto& request : todo.requests)
    send(request);
  for (const auto& call : todo.finished_calls)
    finished(call);
  const auto due = caller_.next_due_ms();
  if (!due || *due >= wake_at_ms_)
    return;
  wake_at_ms_ = *due;
  world_.time().at(std::max(world_.now(), *due * 1'000), [this] { wake(); });
}

void user::wake() {
  if (now_ms() < wake_at_ms_)
    return; // Something earlier was due in between.
  wake_at_ms_ = ~std::uint64_t{0};
  caller_.tick(now_ms());
  work();
}

void user::send(const client_side::outgoing_request& request) {
  const auto percent = world_.net().conditions.drop_percent;
  const bool is_of_store = std::holds_alternative<kv::request>(request.content)
                           || std::holds_alternative<kv::store_request>(request.content);
  if (!is_of_store || draw_.chance(percent))
    return;
  const hears then = [this, attempt = request.attempt_id](client_side::reply_content said) {
    if (draw_.chance(world_.net().conditions.drop_percent))
      return;
    world_.time().after(world_.net().latency(draw_), [this, attempt, said = std::move(said)] {
      caller_.on_reply(attempt, said, now_ms());
      work();
    });
  };
  if (!reaches(request.address))
    return then(make_error(errc::unreachable));
  world_.time().after(world_.net().latency(draw_),
                      [this, request, then] { send_within_reach(request, then); });
}

void user::send_within_reach(const client_side::outgoing_request& request, const hears& then) {
  const auto* plain = std::get_if<kv::request>(&request.content);
  const auto what = plain != nullptr ? world::question{*plain}
                                     : std::get<kv::store_request>(request.content);
  if (!request.forward_to.empty())
    return forward(request.forward_to, what, then);
  ask(world_.index_of(request.address), what, then);
}

void user::ask(std::size_t node, const world::question& what, const hears& then) {
  world_.ask(node, what, [then](const driver::reply_body& said) {
    if (const auto* plain = std::get_if<kv::reply>(&said))
      then(*plain);
    else
      then(std::get<kv::store_reply>(said));
  });
}

/// As the connections of that node do it.
void user::forward(const std::string& to, const world::question& what, const hears& then) {
  const auto* by = world_.at(reached_).node.get();
  if (by == nullptr)
    return;
  const auto refusal = by->check_forwarding_target(to, wire::peer_role::client);
  const auto next = world_.index_of(to);
  if (refusal.code != errc::none)
    return then(refusal);
  if (next == world_.size() || !world_.at(next).running())
    return then(make_error(errc::unreachable));
  world_.situations().hit(situation::request_forwarded);
  world_.time().after(world_.net().latency(draw_),
                      [this, next, what, then] { ask(next, what, then); });
}

bool user::reaches(const std::string& address) const {
  return reached_ == SIZE_MAX || world_.index_of(address) == reached_;
}

// -- what it is told ------------------------------------------------------------------------------------------------

void user::finished(const client_side::finished_call& call) {
  auto found = calls_.find(call.id);
  require(found != calls_.end(), "a call is answered once", name_, call.id.value);
  const auto what = std::move(found->second);
  calls_.erase(found);
  if (!world_.watched())
    return; // The log of what is committed ends there.
  if (what.is_call)
    call_finished(what, call.content);
  else if (what.value.empty())
    read_finished(what, call.content);
  else
    put_finished(what, call.content);
}

void user::put_finished(const asked& what, const client_side::client_reply& answer) {
  const auto times = world_.log().times_put(what.key, what.value);
  require(times <= 1, "a put takes effect once, however often it is repeated", what.value, times);
  if (const auto* done = std::get_if<kv::write_result>(&answer)) {
    require(done->outcome == errc::none && times == 1, "a put that is answered has taken effect",
            what.value, to_string(done->outcome));
    require(done->at > what.at_least, "a put comes after all that was acknowledged before it began",
            what.value);
    shared_.newest_acknowledged = std::max(shared_.newest_acknowledged, done->at);
    return;
  }
  const auto* refusal = std::get_if<error>(&answer);
  require(refusal != nullptr, "a put is answered as a put", what.value);
  if (!may_have_happened(what, *refusal))
    world_.log().forbid_value(what.key, what.value);
}

void user::call_finished(const asked& what, const client_side::client_reply& answer) {
  if (const auto* refusal = std::get_if<error>(&answer)) {
    if (!may_have_happened(what, *refusal))
      world_.log().forbid_call(what.value);
    return;
  }
  const auto& said = std::get<kv::procedure_reply>(std::get<kv::store_reply>(answer));
  const auto* done = world_.log().find_call(what.value);
  require(done != nullptr && base::encode(*done) == base::encode(said),
          "a procedure's answer is what the log says", name_, to_string(said.outcome),
          said.output.text.view());
  require(said.at_revision >= what.at_least,
          "a call comes after all that was acknowledged before it began", name_, "at",
          said.at_revision.value);
  shared_.newest_acknowledged = std::max(shared_.newest_acknowledged, said.at_revision);
}

/// Of a write that has failed, for a reason that it may have.
bool user::may_have_happened(const asked& what, const error& refusal) const {
  const bool full = refusal.code == errc::storage_full || refusal.code == errc::memory_full;
  require(full || refusal.code == errc::outcome_unknown || refusal.code == errc::deadline_exceeded,
          "a write fails for lack of time or room only", name_, to_string(refusal));
  // What may have been done in a session that ended since can't be repeated.
  const bool forgotten = refusal.code == errc::outcome_unknown && world_.log().expired() != 0;
  require(full || forgotten || now_ms() >= what.deadline_ms, "the client tries until the deadline",
          name_);
  return refusal.code == errc::outcome_unknown;
}

void user::read_finished(const asked& what, const client_side::client_reply& answer) {
  const auto* found = std::get_if<kv::read_result>(&answer);
  if (found == nullptr)
    return;
  world_.log().require_read(what.key, *found);
  require(found->store >= what.at_least, "a read sees all that was acknowledged before it began",
          "store", found->store.value, "acknowledged", what.at_least.value);
  shared_.newest_acknowledged = std::max(shared_.newest_acknowledged, found->store);
}

} // namespace quorate::sim
