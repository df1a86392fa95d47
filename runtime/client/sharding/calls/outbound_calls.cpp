#include "runtime/client/sharding/calls/outbound_calls.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

/// A shard that moves has its next holder within milliseconds, as a rule.
constexpr base::backoff refusal_backoff{2, 200};
/// For calls of a shard that is to end: ordinary ones are done by then.
constexpr std::uint64_t longest_hurried_ms = 1'000;
constexpr base::backoff connect_backoff{20, 1'000};
/// Added to the lease's TTL, so that a crashed process has left before it would be reported.
constexpr std::uint64_t unreachable_margin_ms = 5'000;

std::size_t bytes_of(const call_to_shard& x) {
  return x.key.size() + x.input.size();
}

error unknown(const std::string& why) {
  return make_error(errc::outcome_unknown, why + " It may have been handled.");
}

} // namespace

// -- of the user ----------------------------------------------------------------------------------

result<wire::call_id> outbound_calls::start(call_to_shard what, std::uint64_t now_ms) {
  const auto ticket = budget_.acquire(what.key, bytes_of(what));
  if (!ticket)
    return make_error(errc::overloaded,
                      "This process has reached its limit of calls in flight to the shards of '"
                        + how_.shards + "'.");
  const wire::call_id id{next_id_++};
  const auto number = what.number;
  if (what.from)
    if (const auto found = hurried_.find(*what.from); found != hurried_.end())
      what.until_ms = std::min(what.until_ms, found->second);
  deadlines_.emplace(what.until_ms, id);
  calls_.emplace_hint(calls_.end(), id, pending{std::move(what), 0, {}, {}, *ticket});
  auto& by = lanes_[number];
  by.waiting.insert(by.waiting.end(), id);
  advance(number, by, now_ms);
  return id;
}

void outbound_calls::hurry_calls_from(const origin& from, std::uint64_t now_ms) {
  const auto until_ms = now_ms + longest_hurried_ms;
  hurried_.emplace(from, until_ms);
  for (auto next = calls_.begin(); next != calls_.end(); ++next)
    if (const auto& by = next->second.what.from; by && !(*by < from) && !(from < *by))
      limit(next, until_ms);
}

void outbound_calls::limit(calls::iterator which, std::uint64_t until_ms) {
  auto& present = which->second.what.until_ms;
  if (present <= until_ms)
    return;
  deadlines_.erase({present, which->first});
  present = until_ms;
  deadlines_.emplace(present, which->first);
}

void outbound_calls::close(const error& why) {
  for (auto next = calls_.begin(); next != calls_.end();)
    next = end_early(next, why.code, why.message);
}

// -- what it learns -------------------------------------------------------------------------------

void outbound_calls::on_holder(std::uint32_t number, std::optional<holder> has,
                               std::uint64_t now_ms) {
  auto& x = lanes_[number];
  if (has && (!x.has || x.has->token != has->token)) {
    x.pause_ms = 0;
    x.not_before_ms = 0;
  }
  x.has = std::move(has);
  advance(number, x, now_ms);
}

void outbound_calls::on_open(const std::string& address, std::uint64_t now_ms) {
  auto& x = connections_[address];
  if (x.is_reported)
    effects_.reachable.push_back({x.process, address, true});
  x = {};
  x.is_open = true;
  advance_all(address, now_ms);
}

void outbound_calls::on_closed(const std::string& address, const error& why, std::uint64_t now_ms) {
  auto& x = connections_[address];
  const bool was_open = x.is_open;
  x.is_open = x.is_wanted = false;
  x.failure = why;
  if (!was_open)
    connect_failed(address, x, now_ms);
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto each = next++;
    if (each->second.sent_to != address)
      continue;
    if (mutated(mutant::call_repeated))
      wait_again(each);
    else
      end(each, unknown("The connection closed before the reply arrived: " + why.message));
  }
  advance_all(address, now_ms);
}

void outbound_calls::connect_failed(const std::string& address, connection& failed,
                                    std::uint64_t now_ms) {
  failed.pause_ms = connect_backoff.next(failed.pause_ms);
  failed.not_before_ms = now_ms + failed.pause_ms;
  if (failed.process.empty())
    return;
  probes_.emplace(failed.not_before_ms, address);
  failed.report_ms = std::min(failed.report_ms, now_ms + how_.lease_ms + unreachable_margin_ms);
  if (now_ms >= failed.report_ms && !std::exchange(failed.is_reported, true))
    effects_.reachable.push_back({failed.process, address, false});
}

/// Needs no call, so a process that has lost its shards gets them back when it is reachable again.
void outbound_calls::probe(const std::string& address, std::uint64_t now_ms) {
  const auto found = connections_.find(address);
  if (found == connections_.end())
    return;
  auto& failed = found->second;
  if (!failed.process.empty() && now_ms >= failed.not_before_ms
      && !std::exchange(failed.is_wanted, true))
    effects_.connect.push_back({failed.process, address, {}});
}

void outbound_calls::stop_probing(const std::string& address) {
  const auto found = connections_.find(address);
  if (found == connections_.end())
    return;
  found->second.is_reported = false; // The next failure erases the entry, unless a shard needs it.
  found->second.report_ms = never;
}

void outbound_calls::on_reply(wire::call_id which, reply what, std::uint64_t now_ms) {
  const auto found = calls_.find(which);
  if (found == calls_.end() || found->second.sent_to.empty())
    return;
  const auto number = found->second.what.number;
  if (auto* failed = std::get_if<error>(&what.content))
    end(found, std::move(*failed));
  else
    end(found, std::get<shared_bytes>(std::move(what.content)));
  advance(number, lanes_[number], now_ms);
}

void outbound_calls::on_refused(wire::call_id which, error why, std::uint64_t now_ms) {
  const auto found = calls_.find(which);
  if (found == calls_.end() || found->second.sent_to.empty())
    return;
  auto& call = found->second;
  const auto number = call.what.number;
  auto& x = lanes_[number];
  wait_again(found);
  call.refusal = std::move(why);
  if (call.round == x.round) {
    ++x.round;
    x.refused_first = which;
    if (x.has && x.has->token == x.sent_to) {
      x.pause_ms = refusal_backoff.next(x.pause_ms);
      pause(number, x, now_ms + x.pause_ms);
    }
  }
  advance(number, x, now_ms);
}

void outbound_calls::wait_again(calls::iterator which) {
  auto& by = lanes_[which->second.what.number];
  by.sent.erase(which->first);
  by.waiting.insert(which->first);
  which->second.sent_to.clear();
}

// -- one shard ------------------------------------------------------------------------------------

/// Sends what waits, unless something that was sent later is still under way.
void outbound_calls::advance(std::uint32_t number, lane& x, std::uint64_t now_ms) {
  if (x.waiting.empty() || !x.has || now_ms < x.not_before_ms)
    return;
  if (x.has->address.empty()) {
    const auto why = make_error(errc::unreachable, x.has->process + " owns shard "
                                                     + std::to_string(number) + " of '"
                                                     + how_.shards + "', but has no call handler.");
    while (!x.waiting.empty())
      end(calls_.find(*x.waiting.begin()), why);
    return;
  }
  if ((!x.sent.empty() && x.sent_to != x.has->token) || !is_connected(number, x, now_ms))
    return;
  if (x.refused_first && x.sent.upper_bound(*x.refused_first) != x.sent.end())
    return;
  x.refused_first.reset();
  while (!x.waiting.empty() && (x.sent.empty() || *x.sent.rbegin() < *x.waiting.begin())) {
    const auto next = calls_.find(*x.waiting.begin());
    if (next->second.what.until_ms <= now_ms) // And `tick` comes later.
      end_early(next, errc::deadline_exceeded, reason_of_wait(next->second));
    else
      send(number, x, now_ms);
  }
}

void outbound_calls::advance_all(const std::string& address, std::uint64_t now_ms) {
  bool is_needed = false;
  for (auto& [number, x] : lanes_)
    if (x.has && x.has->address == address) {
      is_needed = true;
      advance(number, x, now_ms);
    }
  if (!is_needed && !connections_[address].is_open && !connections_[address].is_reported)
    connections_.erase(address);
}

bool outbound_calls::is_connected(std::uint32_t number, lane& x, std::uint64_t now_ms) {
  auto& to = connections_[x.has->address];
  if (to.is_open)
    return true;
  to.process = x.has->process;
  if (to.is_wanted)
    return false;
  if (now_ms < to.not_before_ms) {
    pause(number, x, to.not_before_ms);
    return false;
  }
  to.is_wanted = true;
  effects_.connect.push_back(*x.has);
  return false;
}

void outbound_calls::pause(std::uint32_t number, lane& x, std::uint64_t until_ms) {
  x.not_before_ms = until_ms;
  pauses_.emplace(until_ms, number);
}

void outbound_calls::send(std::uint32_t number, lane& by, std::uint64_t now_ms) {
  const auto id = *by.waiting.begin();
  auto& call = calls_.at(id);
  by.waiting.erase(by.waiting.begin());
  by.sent.insert(by.sent.end(), id);
  by.sent_to = by.has->token;
  call.sent_to = by.has->address;
  call.round = by.round;
  request out;
  out.shards = how_.shards;
  out.number = number;
  out.count = how_.count;
  out.token = by.has->token;
  out.round = by.round;
  out.at_most_ms = call.what.until_ms - std::min(call.what.until_ms, now_ms);
  out.key = call.what.key;
  out.input = call.what.input;
  effects_.sent.push_back({call.sent_to, {id, std::move(out)}});
}

// -- its end --------------------------------------------------------------------------------------

outbound_calls::calls::iterator outbound_calls::end(calls::iterator which,
                                                    result<shared_bytes> answer) {
  const auto id = which->first;
  const auto& what = which->second.what;
  auto& by = lanes_[what.number];
  if (which->second.sent_to.empty())
    by.waiting.erase(id);
  else
    by.sent.erase(id);
  deadlines_.erase({what.until_ms, id});
  budget_.release(what.key, which->second.ticket);
  effects_.ended.push_back({id, std::move(answer)});
  return calls_.erase(which);
}

/// Before there is an answer.
outbound_calls::calls::iterator outbound_calls::end_early(calls::iterator which, errc unsent,
                                                          const std::string& why) {
  const bool is_sent = !which->second.sent_to.empty();
  return end(which, is_sent ? unknown(why) : make_error(unsent, why));
}

std::string outbound_calls::reason_of_wait(const pending& x) const {
  const auto shard = "Shard " + std::to_string(x.what.number) + " of '" + how_.shards + '\'';
  const auto& has = lanes_.at(x.what.number).has;
  if (!x.sent_to.empty())
    return "No reply arrived in time.";
  if (!has)
    return shard + " currently has no owner.";
  const auto to = connections_.find(has->address);
  if (to != connections_.end() && !to->second.is_open && to->second.failure.code != errc::none)
    return has->process + ", which owns it, is unreachable: " + to->second.failure.message;
  return x.refusal.code != errc::none ? x.refusal.message : shard + " was moving.";
}

void outbound_calls::tick(std::uint64_t now_ms) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    const auto late = calls_.find(deadlines_.begin()->second);
    const auto number = late->second.what.number;
    end_early(late, errc::deadline_exceeded, reason_of_wait(late->second));
    advance(number, lanes_[number], now_ms);
  }
  while (!probes_.empty() && probes_.begin()->first <= now_ms)
    probe(probes_.extract(probes_.begin()).value().second, now_ms);
  while (!pauses_.empty() && pauses_.begin()->first <= now_ms) {
    const auto number = pauses_.begin()->second;
    pauses_.erase(pauses_.begin());
    advance(number, lanes_[number], now_ms);
  }
}

std::uint64_t outbound_calls::due_ms() const {
  return std::min({deadlines_.empty() ? never : deadlines_.begin()->first,
                   pauses_.empty() ? never : pauses_.begin()->first,
                   probes_.empty() ? never : probes_.begin()->first});
}

} // namespace quorate::calls
