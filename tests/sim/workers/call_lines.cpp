#include "tests/sim/workers/call_lines.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::sim {

namespace {

/// For the other end to answer a new connection.
constexpr micros handshake_at_most = seconds(1);

} // namespace

bool call_lines::is_cut(const call_party* who) const {
  const auto found = cut_until_.find(who);
  return found != cut_until_.end() && world_.now() < found->second;
}

/// After what was sent before it on the same connection.
micros call_lines::next_arrival(micros& last) {
  last = std::max(last, world_.now() + world_.net().latency(draw_));
  return last;
}

// -- connections ----------------------------------------------------------------------------------------------------

void call_lines::connect(call_party& from, const std::string& address) {
  const auto found = reached_at_.find(address);
  auto* to = found != reached_at_.end() ? found->second : nullptr;
  auto x = std::make_shared<line>();
  x->from = &from;
  x->to = to;
  x->address = address;
  x->id = calls::caller_id{++last_line_};
  lines_.emplace(x->id, x);
  if (to == nullptr || is_cut(&from) || is_cut(to)) {
    x->is_broken = x->is_gone = true;
    return world_.time().after(world_.net().latency(draw_), [this, x] { tell_caller(x); });
  }
  world_.time().after(world_.net().latency(draw_),
                      [this, x] { x->to->arrive([this, x] { accept(x); }); });
  world_.time().after(handshake_at_most, [this, x] {
    if (!x->is_open && !x->is_broken)
      sever(x);
  });
}

/// The caller's connection before this one ends first: what is still on its way there comes too
/// late.
void call_lines::accept(const shared_line& x) {
  if (x->is_gone)
    return;
  std::vector<shared_line> before;
  for (const auto& [id, each] : lines_)
    if (id < x->id && each->from == x->from && each->to == x->to && !each->is_gone)
      before.push_back(each);
  for (const auto& each : before) {
    sever(each);
    each->is_gone = true;
    if (each->is_over)
      lines_.erase(each->id);
    each->to->on_caller_gone(each->id);
  }
  world_.time().at(next_arrival(x->last_answered), [x] {
    x->from->arrive([x] {
      if (x->is_over)
        return;
      x->is_open = true;
      x->from->on_open(x->address);
    });
  });
}

void call_lines::tell_caller(const shared_line& x) {
  x->from->arrive([this, x] {
    if (std::exchange(x->is_over, true))
      return;
    if (x->is_gone)
      lines_.erase(x->id);
    x->from->on_closed(x->address, make_error(errc::unreachable, "The connection has ended."));
  });
}

void call_lines::tell_callee(const shared_line& x) {
  x->to->arrive([this, x] {
    if (std::exchange(x->is_gone, true))
      return;
    if (x->is_over)
      lines_.erase(x->id);
    x->to->on_caller_gone(x->id);
  });
}

/// Requests that are under way may still arrive. Both ends hear of it a little later.
void call_lines::sever(const shared_line& x) {
  if (std::exchange(x->is_broken, true))
    return;
  if (draw_.chance(50))
    x->asked.clear();
  x->answered.clear();
  world_.time().after(draw_.between(ms(1), ms(300)), [this, x] { tell_caller(x); });
  world_.time().at(std::max(world_.now() + draw_.between(ms(1), ms(300)), x->last_asked),
                   [this, x] { tell_callee(x); });
}

void call_lines::cut_off(const call_party& who, micros lasts) {
  auto& until = cut_until_[&who];
  until = std::max(until, world_.now() + lasts);
  for (const auto& [id, x] : lines_)
    if (x->from == &who || x->to == &who)
      sever(x);
}

void call_lines::leave(const call_party& who) {
  for (auto& [address, each] : reached_at_)
    if (each == &who)
      each = nullptr;
  for (const auto& [id, line] : lines_) {
    const auto x = line;
    if ((x->from != &who && x->to != &who) || std::exchange(x->is_broken, true))
      continue;
    if (x->to == &who)
      world_.time().at(next_arrival(x->last_answered), [this, x] { tell_caller(x); });
    else
      world_.time().at(next_arrival(x->last_asked), [this, x] { tell_callee(x); });
  }
}

// -- what is said ---------------------------------------------------------------------------------------------------

bool call_lines::send(const call_party& from, const std::string& address,
                      wire::call<calls::request> what) {
  const auto found = std::find_if(lines_.rbegin(), lines_.rend(), [&](const auto& each) {
    return each.second->from == &from && each.second->address == address;
  });
  if (found == lines_.rend() || !found->second->is_open || found->second->is_over)
    return false;
  const auto& x = found->second;
  if (x->is_broken)
    return true; // Its sender doesn't know yet.
  x->asked.push_back(std::move(what));
  world_.time().at(next_arrival(x->last_asked), [x] {
    x->to->arrive([x] {
      if (x->asked.empty() || x->is_gone)
        return;
      auto next = std::move(x->asked.front());
      x->asked.pop_front();
      x->to->on_request(x->id, std::move(next));
    });
  });
  return true;
}

void call_lines::answer(calls::caller_id to, answer_to_call what) {
  const auto found = lines_.find(to);
  if (found == lines_.end() || found->second->is_broken)
    return;
  const auto& x = found->second;
  x->answered.push_back(std::move(what));
  world_.time().at(next_arrival(x->last_answered), [x] {
    x->from->arrive([x] {
      if (x->answered.empty() || x->is_over)
        return;
      auto next = std::move(x->answered.front());
      x->answered.pop_front();
      if (auto* reply = std::get_if<wire::call<calls::reply>>(&next))
        x->from->on_reply(std::move(*reply));
      else
        x->from->on_refused(std::get<wire::call_refused>(std::move(next)));
    });
  });
}

} // namespace quorate::sim
