#include "actors/sharding/calls/call_host.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/durable/callers.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::api {

namespace {

using sharding::connection_event;

/// Number of low bits of a call id that hold the sequence number; the high bits identify the shard
/// set. 48 bits last for eight years at a million calls per second.
constexpr unsigned call_sequence_bits = 48;
constexpr std::uint64_t shard_set_number_limit = std::uint64_t{1} << (64 - call_sequence_bits);

} // namespace

// -- counts ---------------------------------------------------------------------------------------

void shard_call_metrics::add(errc outcome, std::chrono::microseconds took) {
  const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(took.count(), 0));
  const auto bound = std::lower_bound(bucket_bounds_us.begin(), bucket_bounds_us.end(), us);
  ++buckets_[static_cast<std::size_t>(bound - bucket_bounds_us.begin())];
  total_latency_us_ += us;
  if (outcome == errc::none) {
    ++success_count_;
    return;
  }
  const std::lock_guard guard{mutex_};
  ++failure_counts_[outcome];
}

std::map<errc, std::uint64_t> shard_call_metrics::counts_by_outcome() const {
  std::map<errc, std::uint64_t> out;
  {
    const std::lock_guard guard{mutex_};
    out = failure_counts_;
  }
  if (const std::uint64_t answered = success_count_; answered > 0)
    out[errc::none] = answered;
  return out;
}

std::array<std::uint64_t, shard_call_metrics::bucket_bounds_us.size()> shard_call_metrics::
  latency_buckets() const {
  std::array<std::uint64_t, bucket_bounds_us.size()> out{};
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = sum += buckets_[i];
  return out;
}

// -- sets -----------------------------------------------------------------------------------------

std::shared_ptr<shard_set_calls> call_host::add_shard_set(
  shard_set_calls::settings config, std::shared_ptr<callback_queue> callbacks) {
  const std::lock_guard guard{mutex_};
  QUORATE_CHECK(shard_sets_by_number_.size() < shard_set_number_limit);
  do
    last_set_number_ = (last_set_number_ + 1) % shard_set_number_limit;
  while (shard_sets_by_number_.count(last_set_number_) != 0);
  const auto number = last_set_number_;
  auto out = std::make_shared<shard_set_calls>(std::move(config), shared_from_this(),
                                               (number << call_sequence_bits) + 1,
                                               std::move(callbacks));
  shard_sets_by_number_.emplace(number, out);
  return out;
}

void call_host::route_incoming_calls_to(const std::shared_ptr<shard_set_calls>& set) {
  const std::lock_guard guard{mutex_};
  shard_sets_by_name_[set->options().shard_set_name] = set;
}

void call_host::remove_shard_set(const shard_set_calls& set) {
  const std::lock_guard guard{mutex_};
  const auto is_gone = [&set](const std::weak_ptr<shard_set_calls>& x) {
    const auto known = x.lock();
    return known == nullptr || known.get() == &set;
  };
  for (auto next = shard_sets_by_number_.begin(); next != shard_sets_by_number_.end();)
    next = is_gone(next->second) ? shard_sets_by_number_.erase(next) : std::next(next);
  for (auto next = shard_sets_by_name_.begin(); next != shard_sets_by_name_.end();)
    next = is_gone(next->second) ? shard_sets_by_name_.erase(next) : std::next(next);
}

void call_host::close() {
  is_closed_ = true;
  for (const auto& each : joined_sets())
    each->close_outbound();
}

void call_host::refuse_unsent_calls() {
  is_closed_ = true;
  update_all_sets([](auto& state, std::uint64_t) {
    state.outbound().set_refusal(make_error(errc::shutting_down));
  });
}

std::vector<std::shared_ptr<shard_set_calls>> call_host::joined_sets() const {
  std::vector<std::shared_ptr<shard_set_calls>> out;
  const std::lock_guard guard{mutex_};
  for (const auto& [number, each] : shard_sets_by_number_)
    if (auto known = each.lock())
      out.push_back(std::move(known));
  return out;
}

std::vector<std::string> call_host::stuck_calls() const {
  std::vector<std::string> out;
  for (const auto& each : joined_sets())
    each->update_state_machine([&](auto& state, std::uint64_t now) {
      for (const auto& key : state.inbound().keys_of_stuck_calls(now))
        out.push_back(each->options().shard_set_name + '/' + key);
    });
  return out;
}

std::uint64_t call_host::starved_call_count() const {
  std::uint64_t out = 0;
  update_all_sets(
    [&](auto& state, std::uint64_t) { out += state.inbound().counts().starved_total; });
  return out;
}

void add_counters(std::vector<counter>& counters, const call_host& from) {
  using base::metric;
  for (const auto& each : from.joined_sets())
    if (each == from.find_shard_set(each->options().shard_set_name))
      each->add_counters(counters);
  const auto outcomes = from.call_metrics().counts_by_outcome();
  if (const auto hanging = from.stuck_calls().size(); hanging > 0 || !outcomes.empty())
    base::append_counter(counters, metric::calls_hanging, hanging);
  if (outcomes.empty()) // Most processes make no shard calls.
    return;
  for (const auto& [code, count] : outcomes)
    base::append_counter(counters, metric::calls_total, count,
                         code == errc::none ? "ok" : std::string{to_string(code)});
  const auto times = from.call_metrics().latency_buckets();
  for (std::size_t i = 0; i < times.size(); ++i) {
    const auto bound = shard_call_metrics::bucket_bounds_us[i];
    base::append_counter(counters, metric::calls_us_bucket, times[i],
                         bound == UINT64_MAX ? "inf" : std::to_string(bound));
  }
  base::append_counter(counters, metric::calls_us_total, from.call_metrics().total_latency_us());
}

std::shared_ptr<shard_set_calls> call_host::find_shard_set(wire::call_id id) const {
  const std::lock_guard guard{mutex_};
  const auto found = shard_sets_by_number_.find(id.value >> call_sequence_bits);
  return found != shard_sets_by_number_.end() ? found->second.lock() : nullptr;
}

call_host::caller call_host::find_caller(calls::caller_id id) const {
  if (!id)
    return {process_name(), nullptr, false};
  const std::lock_guard guard{mutex_};
  const auto found = callers_.find(id);
  return found != callers_.end() ? found->second : caller{};
}

principal call_host::principal_of(calls::caller_id id) const {
  const auto peer = find_caller(id);
  if (id && peer.connection == nullptr)
    return {proof::invalid};
  if (!peer.is_client || settings_.authorizer == nullptr)
    return {};
  return settings_.has_tls ? principal{proof::certificate, peer.name} : principal{proof::none};
}

// -- connection events ----------------------------------------------------------------------------

void call_host::on_open(const std::string& address) {
  update_all_sets(
    [&](auto& state, std::uint64_t now) { state.outbound().on_connection_opened(address, now); });
  notify_observers(address, connection_event::responsive);
}

void call_host::on_silence(const std::string& address, bool is_silent) {
  notify_observers(address, is_silent ? connection_event::silent : connection_event::responsive);
}

void call_host::on_closed(const std::string& address, const error& reason) {
  update_all_sets([&](auto& state, std::uint64_t now) {
    state.outbound().on_connection_closed(address, reason, now);
  });
  notify_observers(address, reason.code == errc::none ? connection_event::closed_idle
                                                      : connection_event::failed);
}

void call_host::notify_observers(const std::string& address, connection_event event) const {
  for (const auto& each : joined_sets())
    each->notify_connection_observer(address, event);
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
    if (const auto known = find_shard_set(id_of(*from)))
      known->update_state_machine([&](auto& state, std::uint64_t now) {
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

std::shared_ptr<shard_set_calls> call_host::find_shard_set(const std::string& shards) const {
  const std::lock_guard guard{mutex_};
  const auto found = shard_sets_by_name_.find(shards);
  return found != shard_sets_by_name_.end() ? found->second.lock() : nullptr;
}

void call_host::on_requests(calls::caller_id sender, std::vector<wire::call<calls::request>> all) {
  const auto peer = settings_.authorizer != nullptr ? find_caller(sender) : caller{};
  for (auto from = all.begin(); from != all.end();) {
    const auto to = std::find_if(from, all.end(), [&](const auto& x) {
      return x.content.shard_set_name != from->content.shard_set_name;
    });
    request_batch for_set{std::make_move_iterator(from), std::make_move_iterator(to)};
    from = to;
    if (!peer.is_client || find_shard_set(for_set.front().content.shard_set_name) == nullptr) {
      dispatch_requests(sender, std::move(for_set),
                        peer.is_client ? result<void>{make_error(errc::unreachable)}
                                       : result<void>{});
      continue;
    }
    for (auto& each : for_set) // The owner will see only this process's connection.
      if (each.content.needs_relay && settings_.has_tls)
        each.content.caller_info = durable::with_client(each.content.caller_info, peer.name);
    std::size_t bytes = 0;
    for (const auto& each : for_set)
      bytes += sizeof each + each.content.key.size() + each.content.input.size()
               + each.content.metadata.size() + each.content.traceparent.size()
               + each.content.caller_info.size();
    const auto set = for_set.front().content.shard_set_name;
    settings_.authorizer->authorize(
      principal_of(sender), set, bytes,
      [weak = weak_from_this(), sender,
       checked = std::move(for_set)](const result<void>& permitted) mutable {
        if (const auto self = weak.lock(); self && self->find_caller(sender).connection != nullptr)
          self->dispatch_requests(sender, std::move(checked), permitted);
      });
  }
}

/// Delivers requests that all belong to one shard set. If the set isn't joined, refuses them so
/// that the caller retries at the next owner. Unauthorized requests fail permanently.
void call_host::dispatch_requests(calls::caller_id sender, request_batch batch,
                                  const result<void>& permitted) {
  const auto set = find_shard_set(batch.front().content.shard_set_name);
  if (set != nullptr && permitted)
    return set->update_state_machine([&](auto& state, std::uint64_t now) {
      for (auto& each : batch)
        state.on_request(sender, each.id, std::move(each.content), now);
    });
  const auto connection = find_caller(sender).connection;
  if (connection == nullptr)
    return;
  for (const auto& request : batch)
    if (set != nullptr)
      connection->send(wire::call<calls::reply>{request.id, {permitted.error()}});
    else
      connection->send(wire::call_refused{
        request.id,
        make_error(errc::unreachable, process_name() + " is not currently a participant of '"
                                        + request.content.shard_set_name + "'.")});
  connection->flush();
}

void call_host::on_caller_disconnected(calls::caller_id sender) {
  {
    const std::lock_guard guard{mutex_};
    callers_.erase(sender);
  }
  update_all_sets([sender](auto& state, std::uint64_t) { state.on_disconnect(sender); });
}

} // namespace quorate::api
