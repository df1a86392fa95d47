#include "api/sharding/calls/call_host.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::api {

namespace {

/// A call's id starts with its set's number. The other bits last for eight years at a million calls
/// per second.
constexpr unsigned bits_of_call = 48;
constexpr std::uint64_t set_numbers = std::uint64_t{1} << (64 - bits_of_call);

} // namespace

// -- counts ---------------------------------------------------------------------------------------

void call_counts::add(errc outcome, std::chrono::microseconds took) {
  const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(took.count(), 0));
  const auto at_most = std::lower_bound(bounds_us.begin(), bounds_us.end(), us);
  ++times_[static_cast<std::size_t>(at_most - bounds_us.begin())];
  us_total_ += us;
  if (outcome == errc::none) {
    ++answered_;
    return;
  }
  const std::lock_guard guard{mutex_};
  ++failed_[outcome];
}

std::map<errc, std::uint64_t> call_counts::outcomes() const {
  std::map<errc, std::uint64_t> out;
  {
    const std::lock_guard guard{mutex_};
    out = failed_;
  }
  if (const std::uint64_t answered = answered_; answered > 0)
    out[errc::none] = answered;
  return out;
}

std::array<std::uint64_t, call_counts::bounds_us.size()> call_counts::times() const {
  std::array<std::uint64_t, bounds_us.size()> out{};
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = sum += times_[i];
  return out;
}

// -- sets -----------------------------------------------------------------------------------------

std::shared_ptr<set_calls> call_host::join(set_calls::settings how,
                                           std::shared_ptr<call_queue> users) {
  const std::lock_guard guard{mutex_};
  QUORATE_CHECK(sets_.size() < set_numbers);
  do
    last_set_ = (last_set_ + 1) % set_numbers;
  while (sets_.count(last_set_) != 0);
  const auto number = last_set_;
  auto out = std::make_shared<set_calls>(std::move(how), shared_from_this(),
                                         (number << bits_of_call) + 1, std::move(users));
  sets_.emplace(number, out);
  return out;
}

void call_host::route_to(const std::shared_ptr<set_calls>& set) {
  const std::lock_guard guard{mutex_};
  by_name_[set->options().shards] = set;
}

void call_host::leave(const set_calls& which) {
  const std::lock_guard guard{mutex_};
  const auto is_gone = [&which](const std::weak_ptr<set_calls>& x) {
    const auto known = x.lock();
    return known == nullptr || known.get() == &which;
  };
  for (auto next = sets_.begin(); next != sets_.end();)
    next = is_gone(next->second) ? sets_.erase(next) : std::next(next);
  for (auto next = by_name_.begin(); next != by_name_.end();)
    next = is_gone(next->second) ? by_name_.erase(next) : std::next(next);
}

void call_host::close() {
  is_closed_ = true;
  for (const auto& each : all())
    each->close_outbound();
}

std::vector<std::shared_ptr<set_calls>> call_host::all() const {
  std::vector<std::shared_ptr<set_calls>> out;
  const std::lock_guard guard{mutex_};
  for (const auto& [number, each] : sets_)
    if (auto known = each.lock())
      out.push_back(std::move(known));
  return out;
}

std::vector<std::string> call_host::hanging() const {
  std::vector<std::string> out;
  for (const auto& each : all())
    each->update([&](auto& state, std::uint64_t now) {
      for (const auto& key : state.inbound().stuck_keys(now))
        out.push_back(each->options().shards + '/' + key);
    });
  return out;
}

void add_counters(std::vector<counter>& to, const call_host& from) {
  using base::metric;
  for (const auto& each : from.all())
    if (each == from.set_of(each->options().shards))
      each->add_counters(to);
  const auto outcomes = from.counts().outcomes();
  if (const auto hanging = from.hanging().size(); hanging > 0 || !outcomes.empty())
    base::add(to, metric::calls_hanging, hanging);
  if (outcomes.empty()) // Most processes call nobody.
    return;
  for (const auto& [code, count] : outcomes)
    base::add(to, metric::calls_total, count,
              code == errc::none ? "ok" : std::string{to_string(code)});
  const auto times = from.counts().times();
  for (std::size_t i = 0; i < times.size(); ++i) {
    const auto at_most = call_counts::bounds_us[i];
    base::add(to, metric::calls_us_bucket, times[i],
              at_most == UINT64_MAX ? "inf" : std::to_string(at_most));
  }
  base::add(to, metric::calls_us_total, from.counts().us_total());
}

std::shared_ptr<set_calls> call_host::set_of(wire::call_id which) const {
  const std::lock_guard guard{mutex_};
  const auto found = sets_.find(which.value >> bits_of_call);
  return found != sets_.end() ? found->second.lock() : nullptr;
}

call_host::caller call_host::find(calls::caller_id which) const {
  if (!which)
    return {process(), nullptr, false};
  const std::lock_guard guard{mutex_};
  const auto found = callers_.find(which);
  return found != callers_.end() ? found->second : caller{};
}

// -- what connections say -------------------------------------------------------------------------

void call_host::on_open(const std::string& address) {
  update_all([&](auto& state, std::uint64_t now) { state.outbound().on_open(address, now); });
}

void call_host::on_closed(const std::string& address, const error& why) {
  update_all(
    [&](auto& state, std::uint64_t now) { state.outbound().on_closed(address, why, now); });
}

/// Most are for one set.
void call_host::on_answers(std::vector<answer> all) {
  const auto id_of = [](const answer& x) {
    return std::visit([](const auto& each) { return each.id; }, x);
  };
  for (auto from = all.begin(); from != all.end();) {
    const auto set = id_of(*from).value >> bits_of_call;
    const auto to = std::find_if(
      from, all.end(), [&](const answer& x) { return id_of(x).value >> bits_of_call != set; });
    if (const auto known = set_of(id_of(*from)))
      known->update([&](auto& state, std::uint64_t now) {
        for (auto each = from; each != to; ++each)
          if (auto* reply = std::get_if<wire::call<calls::reply>>(&*each))
            state.outbound().on_reply(reply->id, std::move(reply->content), now);
          else if (auto* refusal = std::get_if<wire::call_refused>(&*each))
            state.outbound().on_refused(refusal->id, std::move(refusal->why), now);
      });
    from = to;
  }
}

void call_host::on_caller(calls::caller_id by, const std::string& name, bool is_client,
                          std::shared_ptr<network::call_connection> back) {
  const std::lock_guard guard{mutex_};
  callers_[by] = {name, std::move(back), is_client};
}

std::shared_ptr<set_calls> call_host::set_of(const std::string& shards) const {
  const std::lock_guard guard{mutex_};
  const auto found = by_name_.find(shards);
  return found != by_name_.end() ? found->second.lock() : nullptr;
}

void call_host::on_requests(calls::caller_id by, std::vector<wire::call<calls::request>> all) {
  const auto who = how_.permits != nullptr ? find(by) : caller{};
  for (auto from = all.begin(); from != all.end();) {
    const auto to = std::find_if(
      from, all.end(), [&](const auto& x) { return x.content.shards != from->content.shards; });
    call_permits::requests for_set{std::make_move_iterator(from), std::make_move_iterator(to)};
    from = to;
    if (!who.is_client || set_of(for_set.front().content.shards) == nullptr) {
      pass_on(by, std::move(for_set),
              who.is_client ? result<void>{make_error(errc::unreachable)} : result<void>{});
      continue;
    }
    how_.permits->check(by, who.name, std::move(for_set),
                        [weak = weak_from_this(), by](auto judged, const result<void>& permitted) {
                          if (const auto self = weak.lock())
                            self->pass_on(by, std::move(judged), permitted);
                        });
  }
}

/// All are for one set. Without it, the caller asks the next holder; what isn't permitted ends.
void call_host::pass_on(calls::caller_id by, call_permits::requests all,
                        const result<void>& permitted) {
  const auto set = set_of(all.front().content.shards);
  if (set != nullptr && permitted)
    return set->update([&](auto& state, std::uint64_t now) {
      for (auto& each : all)
        state.inbound().received(by, each.id, std::move(each.content), now);
    });
  const auto back = find(by).back;
  if (back == nullptr)
    return;
  for (const auto& each : all)
    if (set != nullptr)
      back->send(wire::call<calls::reply>{each.id, {permitted.error()}});
    else
      back->send(wire::call_refused{
        each.id, make_error(errc::unreachable, process() + " is not currently a participant of '"
                                                 + each.content.shards + "'.")});
  back->flush();
}

void call_host::on_caller_gone(calls::caller_id by) {
  {
    const std::lock_guard guard{mutex_};
    callers_.erase(by);
  }
  if (how_.permits != nullptr)
    how_.permits->forget(by);
  update_all([by](auto& state, std::uint64_t) { state.inbound().on_disconnect(by); });
}

} // namespace quorate::api
