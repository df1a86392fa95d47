#include "api/sharding/calls/call_host.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::api {

namespace {

/// A call's id starts with its set's number. The other bits last for eight years at a million calls
/// per second.
constexpr unsigned call_sequence_bits = 48;
constexpr std::uint64_t set_number_limit = std::uint64_t{1} << (64 - call_sequence_bits);

} // namespace

// -- counts ---------------------------------------------------------------------------------------

void call_counts::add(errc outcome, std::chrono::microseconds took) {
  const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(took.count(), 0));
  const auto bound = std::lower_bound(bounds_us.begin(), bounds_us.end(), us);
  ++buckets_[static_cast<std::size_t>(bound - bounds_us.begin())];
  us_total_ += us;
  if (outcome == errc::none) {
    ++succeeded_;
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
  if (const std::uint64_t answered = succeeded_; answered > 0)
    out[errc::none] = answered;
  return out;
}

std::array<std::uint64_t, call_counts::bounds_us.size()> call_counts::latency_buckets() const {
  std::array<std::uint64_t, bounds_us.size()> out{};
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = sum += buckets_[i];
  return out;
}

// -- sets -----------------------------------------------------------------------------------------

std::shared_ptr<shard_set_calls> call_host::join(shard_set_calls::settings config,
                                                 std::shared_ptr<callback_queue> users) {
  const std::lock_guard guard{mutex_};
  QUORATE_CHECK(sets_.size() < set_number_limit);
  do
    last_set_ = (last_set_ + 1) % set_number_limit;
  while (sets_.count(last_set_) != 0);
  const auto number = last_set_;
  auto out = std::make_shared<shard_set_calls>(
    std::move(config), shared_from_this(), (number << call_sequence_bits) + 1, std::move(users));
  sets_.emplace(number, out);
  return out;
}

void call_host::route_to(const std::shared_ptr<shard_set_calls>& set) {
  const std::lock_guard guard{mutex_};
  by_name_[set->options().shard_set_name] = set;
}

void call_host::leave(const shard_set_calls& set) {
  const std::lock_guard guard{mutex_};
  const auto is_gone = [&set](const std::weak_ptr<shard_set_calls>& x) {
    const auto known = x.lock();
    return known == nullptr || known.get() == &set;
  };
  for (auto next = sets_.begin(); next != sets_.end();)
    next = is_gone(next->second) ? sets_.erase(next) : std::next(next);
  for (auto next = by_name_.begin(); next != by_name_.end();)
    next = is_gone(next->second) ? by_name_.erase(next) : std::next(next);
}

void call_host::close() {
  is_closed_ = true;
  for (const auto& each : joined_sets())
    each->close_outbound();
}

std::vector<std::shared_ptr<shard_set_calls>> call_host::joined_sets() const {
  std::vector<std::shared_ptr<shard_set_calls>> out;
  const std::lock_guard guard{mutex_};
  for (const auto& [number, each] : sets_)
    if (auto known = each.lock())
      out.push_back(std::move(known));
  return out;
}

std::vector<std::string> call_host::stuck_calls() const {
  std::vector<std::string> out;
  for (const auto& each : joined_sets())
    each->update([&](auto& state, std::uint64_t now) {
      for (const auto& key : state.inbound().keys_of_stuck_calls(now))
        out.push_back(each->options().shard_set_name + '/' + key);
    });
  return out;
}

void add_counters(std::vector<counter>& counters, const call_host& from) {
  using base::metric;
  for (const auto& each : from.joined_sets())
    if (each == from.set_of(each->options().shard_set_name))
      each->add_counters(counters);
  const auto outcomes = from.counts().outcomes();
  if (const auto hanging = from.stuck_calls().size(); hanging > 0 || !outcomes.empty())
    base::append_counter(counters, metric::calls_hanging, hanging);
  if (outcomes.empty()) // Most processes make no shard calls.
    return;
  for (const auto& [code, count] : outcomes)
    base::append_counter(counters, metric::calls_total, count,
                         code == errc::none ? "ok" : std::string{to_string(code)});
  const auto times = from.counts().latency_buckets();
  for (std::size_t i = 0; i < times.size(); ++i) {
    const auto bound = call_counts::bounds_us[i];
    base::append_counter(counters, metric::calls_us_bucket, times[i],
                         bound == UINT64_MAX ? "inf" : std::to_string(bound));
  }
  base::append_counter(counters, metric::calls_us_total, from.counts().us_total());
}

std::shared_ptr<shard_set_calls> call_host::set_of(wire::call_id id) const {
  const std::lock_guard guard{mutex_};
  const auto found = sets_.find(id.value >> call_sequence_bits);
  return found != sets_.end() ? found->second.lock() : nullptr;
}

call_host::caller call_host::find(calls::caller_id id) const {
  if (!id)
    return {process(), nullptr, false};
  const std::lock_guard guard{mutex_};
  const auto found = callers_.find(id);
  return found != callers_.end() ? found->second : caller{};
}

// -- connection events ----------------------------------------------------------------------------

void call_host::on_open(const std::string& address) {
  update_all(
    [&](auto& state, std::uint64_t now) { state.outbound().on_connection_opened(address, now); });
}

void call_host::on_closed(const std::string& address, const error& reason) {
  update_all([&](auto& state, std::uint64_t now) {
    state.outbound().on_connection_closed(address, reason, now);
  });
}

/// Handles consecutive replies for the same shard set as one batch.
void call_host::on_replies(std::vector<reply_or_refusal> batch) {
  const auto id_of = [](const reply_or_refusal& x) {
    return std::visit([](const auto& each) { return each.id; }, x);
  };
  for (auto from = batch.begin(); from != batch.end();) {
    const auto set = id_of(*from).value >> call_sequence_bits;
    const auto run_end = std::find_if(from, batch.end(), [&](const reply_or_refusal& x) {
      return id_of(x).value >> call_sequence_bits != set;
    });
    if (const auto known = set_of(id_of(*from)))
      known->update([&](auto& state, std::uint64_t now) {
        for (auto each = from; each != run_end; ++each)
          if (auto* reply = std::get_if<wire::call<calls::reply>>(&*each))
            state.outbound().on_reply(reply->id, std::move(reply->content), now);
          else if (auto* refusal = std::get_if<wire::call_refused>(&*each))
            state.outbound().on_refused(refusal->id, std::move(refusal->why), now);
      });
    from = run_end;
  }
}

void call_host::on_caller_connected(calls::caller_id sender, const std::string& name,
                                    bool is_client,
                                    std::shared_ptr<network::call_connection> connection) {
  const std::lock_guard guard{mutex_};
  callers_[sender] = {name, std::move(connection), is_client};
}

std::shared_ptr<shard_set_calls> call_host::set_of(const std::string& shards) const {
  const std::lock_guard guard{mutex_};
  const auto found = by_name_.find(shards);
  return found != by_name_.end() ? found->second.lock() : nullptr;
}

void call_host::on_requests(calls::caller_id sender, std::vector<wire::call<calls::request>> all) {
  const auto peer = settings_.permits != nullptr ? find(sender) : caller{};
  for (auto from = all.begin(); from != all.end();) {
    const auto to = std::find_if(
      from, all.end(), [&](const auto& x) { return x.content.shards != from->content.shards; });
    call_permits::requests for_set{std::make_move_iterator(from), std::make_move_iterator(to)};
    from = to;
    if (!peer.is_client || set_of(for_set.front().content.shards) == nullptr) {
      dispatch_requests(sender, std::move(for_set),
                        peer.is_client ? result<void>{make_error(errc::unreachable)}
                                       : result<void>{});
      continue;
    }
    settings_.permits->check(
      sender, peer.name, std::move(for_set),
      [weak = weak_from_this(), sender](auto judged, const result<void>& permitted) {
        if (const auto self = weak.lock())
          self->dispatch_requests(sender, std::move(judged), permitted);
      });
  }
}

/// Delivers requests that all belong to one shard set. If the set isn't joined, refuses them so
/// that the caller retries at the next owner. Unauthorized requests fail permanently.
void call_host::dispatch_requests(calls::caller_id sender, call_permits::requests batch,
                                  const result<void>& permitted) {
  const auto set = set_of(batch.front().content.shards);
  if (set != nullptr && permitted)
    return set->update([&](auto& state, std::uint64_t now) {
      for (auto& each : batch)
        state.inbound().on_request(sender, each.id, std::move(each.content), now);
    });
  const auto connection = find(sender).connection;
  if (connection == nullptr)
    return;
  for (const auto& request : batch)
    if (set != nullptr)
      connection->send(wire::call<calls::reply>{request.id, {permitted.error()}});
    else
      connection->send(wire::call_refused{
        request.id, make_error(errc::unreachable, process() + " is not currently a participant of '"
                                                    + request.content.shards + "'.")});
  connection->flush();
}

void call_host::on_caller_disconnected(calls::caller_id sender) {
  {
    const std::lock_guard guard{mutex_};
    callers_.erase(sender);
  }
  if (settings_.permits != nullptr)
    settings_.permits->remove_caller(sender);
  update_all([sender](auto& state, std::uint64_t) { state.inbound().on_disconnect(sender); });
}

} // namespace quorate::api
