#include "runtime/driver/health/slow_requests.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

std::string truncated_key(const std::string& key) {
  return key.substr(0, slow_requests::key_bytes_max);
}

std::string first_key_of(const kv::txn& transaction) {
  for (const auto& block : transaction.blocks)
    for (const auto& step : block.then) {
      if (const auto* put = std::get_if<kv::put_step>(&step))
        return truncated_key(put->key);
      if (const auto* erase = std::get_if<kv::erase_step>(&step))
        return truncated_key(erase->keys.from);
      if (const auto* range = std::get_if<kv::range_query>(&step))
        return truncated_key(range->keys.from);
    }
  return {};
}

void set_operation_and_key(slow_request& record, const tracked_request& request) {
  if (request.operation != nullptr) {
    record.what = request.operation;
    record.key = request.key;
    return;
  }
  record.what = "write";
  if (const auto change = kv::read_change_request({request.command}))
    if (const auto* transaction = std::get_if<kv::txn>(&change->content)) {
      record.what = "txn";
      record.key = first_key_of(*transaction);
      return;
    }
  const auto found = kv::read_write_request({request.command});
  if (!found)
    return;
  record.what = std::holds_alternative<kv::put>(found->content) ? "put" : "erase";
  record.key = std::visit([](const auto& each) { return truncated_key(each.key); }, found->content);
}

} // namespace

void slow_requests::tick(const raft::status& now, std::uint64_t now_ms) {
  records_this_tick_ = 0;
  constexpr std::size_t samples_max = 256;
  samples_.resize(samples_max);
  samples_[tick_count_++ % samples_.size()] = {
    now_ms, std::min(submitted_index_, now.last_log_position.index), now.durable_index, now.commit};
}

tracked_request slow_requests::track(const kv::request& request, log_index last,
                                     std::uint64_t now_ms) const {
  const auto* read = std::get_if<kv::read_request>(&request);
  if (!is_enabled() || (read != nullptr && read->key == kv::leader_probe_key))
    return {};
  if (read != nullptr)
    return {now_ms, {}, {}, truncated_key(read->key), "get"};
  const log_index next{last.value + 1};
  if (const auto* write = std::get_if<kv::write_request>(&request))
    return {now_ms, next, write->command, {}};
  return {now_ms, next, {}, {}, "open_session"};
}

tracked_request slow_requests::track(const kv::store_request& request, log_index last,
                                     std::uint64_t now_ms) const {
  if (!is_enabled())
    return {};
  const log_index next{last.value + 1};
  if (const auto* change = std::get_if<kv::change_request>(&request))
    return {now_ms, next, change->command, {}};
  if (const auto* call = std::get_if<kv::procedure_request>(&request))
    return {now_ms, next, {}, truncated_key(call->content.name), "call"};
  if (const auto* range = std::get_if<kv::range_request>(&request))
    return {now_ms, {}, {}, truncated_key(range->query.keys.from), "range"};
  if (const auto* read = std::get_if<kv::txn_read_request>(&request))
    return {now_ms, {}, {}, first_key_of(read->transaction), "txn"};
  return {};
}

void slow_requests::check_oldest_pending(const tracked_request& oldest, std::uint64_t now_ms) {
  if (oldest.arrived_ms <= last_pending_report_ms_ || now_ms - oldest.arrived_ms < threshold_ms_)
    return;
  // Skip the other requests that are already pending: they wait for the same cause.
  last_pending_report_ms_ = now_ms;
  record_slow_request(oldest, errc::none, false, now_ms);
}

void slow_requests::record_slow_request(const tracked_request& request, errc outcome, bool answered,
                                        std::uint64_t now_ms) {
  ++total_count_;
  if (records_this_tick_++ >= records_per_tick_max)
    return;
  slow_request out;
  out.number = total_count_;
  set_operation_and_key(out, request);
  out.took_ms = now_ms - request.arrived_ms;
  add_latency_breakdown(out, request, now_ms);
  out.answered = answered;
  out.outcome = outcome;
  if (records_.size() == records_max)
    records_.erase(records_.begin());
  records_.push_back(std::move(out));
}

void slow_requests::add_latency_breakdown(slow_request& record, const tracked_request& request,
                                          std::uint64_t now_ms) const {
  if (!request.estimated_log_index) {
    record.quorum_ms = record.took_ms; // A read writes nothing and only waits for the quorum.
    return;
  }
  const auto submitted_ms = std::max(
    request.arrived_ms, time_when_index_reached_ms(&log_progress_sample::submitted,
                                                   request.estimated_log_index, now_ms));
  record.queue_ms = submitted_ms - request.arrived_ms;
  record.disk_ms = std::max(submitted_ms,
                            time_when_index_reached_ms(&log_progress_sample::durable,
                                                       request.estimated_log_index, now_ms))
                   - submitted_ms;
  record.quorum_ms = std::max(submitted_ms,
                              time_when_index_reached_ms(&log_progress_sample::commit,
                                                         request.estimated_log_index, now_ms))
                     - submitted_ms;
}

/// Returns the time of the first sample in which the index selected by `part` was at least `entry`.
/// Returns 0 if that happened before the oldest sample, and `now_ms` if no sample shows it yet.
std::uint64_t slow_requests::time_when_index_reached_ms(log_index log_progress_sample::*part,
                                                        log_index entry,
                                                        std::uint64_t now_ms) const {
  const auto first = tick_count_ - std::min(tick_count_, samples_.size());
  for (auto i = first; i < tick_count_; ++i)
    if (const auto& one = samples_[i % samples_.size()]; one.*part >= entry)
      return i == first && first != 0 ? 0 : one.at_ms;
  return now_ms;
}

} // namespace quorate::driver
