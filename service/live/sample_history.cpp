#include "service/live/sample_history.hpp"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

std::uint64_t counter_value_by_name(const node_status& status, std::string_view name) {
  for (const auto& counter : status.counters)
    if (counter.name == name)
      return counter.value;
  return 0;
}

std::int64_t to_whole_seconds(std::chrono::steady_clock::time_point time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

template <class T>
json json_or_null(const std::optional<T>& x) {
  return x ? json(*x) : json(nullptr);
}

/// Returns the upper bound of the bucket that contains the median sync latency. Returns nullopt if
/// there were no syncs, or if that bucket is unbounded.
std::optional<std::uint64_t> median_sync_latency_us(const node_status& status,
                                                    const std::vector<std::uint64_t>& before,
                                                    const std::vector<std::uint64_t>& after) {
  const auto count = after.empty() || before.size() != after.size() ? 0
                                                                    : after.back() - before.back();
  std::size_t bucket = 0;
  for (const auto& counter : status.counters) {
    if (counter.name != "storage_sync_us_bucket")
      continue;
    if (count != 0 && bucket < before.size() && 2 * (after[bucket] - before[bucket]) >= count
        && counter.label != "inf")
      return std::strtoull(counter.label.c_str(), nullptr, 10);
    ++bucket;
  }
  return std::nullopt;
}

} // namespace

json sample_json(const live_sample& x) {
  return {
    {"writes", json_or_null(x.writes_per_second)}, {"reads", json_or_null(x.reads_per_second)},
    {"read_us", json_or_null(x.read_latency_us)},  {"sync_us", json_or_null(x.sync_latency_us)},
    {"lag", json_or_null(x.replication_lag)},      {"write_us", json_or_null(x.write_latency_us)}};
}

void sample_history::set_read_latency_and_lag(std::optional<std::uint64_t> read_us,
                                              std::uint64_t lag) {
  const std::lock_guard guard{mutex_};
  next_sample_.read_latency_us = read_us;
  next_sample_.replication_lag = lag;
}

bool sample_history::is_sample_due(std::chrono::steady_clock::time_point now) const {
  const std::lock_guard guard{mutex_};
  return !previous_counts_ || to_whole_seconds(now) != to_whole_seconds(previous_counts_->time);
}

live_sample sample_history::add(const node_status& status,
                                std::chrono::steady_clock::time_point now) {
  counter_totals current{now, status.store.value, counter_value_by_name(status, "reads_total"), {}};
  current.write_us = counter_value_by_name(status, "kv_write_us_total");
  for (const auto& counter : status.counters) {
    if (counter.name == "storage_sync_us_bucket")
      current.sync_latency_buckets.push_back(counter.value);
    if (counter.name == "kv_write_us_bucket" && counter.label == "inf")
      current.writes = counter.value;
  }
  const std::lock_guard guard{mutex_};
  auto sample = std::exchange(next_sample_, {});
  const auto seconds = previous_counts_
                         ? std::chrono::duration<double>(now - previous_counts_->time).count()
                         : 0.0;
  // A restart resets the counters, so no rates can be computed across it.
  if (seconds > 0 && current.revision >= previous_counts_->revision
      && current.reads >= previous_counts_->reads) {
    sample.writes_per_second = static_cast<double>(current.revision - previous_counts_->revision)
                               / seconds;
    sample.reads_per_second = static_cast<double>(current.reads - previous_counts_->reads)
                              / seconds;
    sample.sync_latency_us = median_sync_latency_us(status, previous_counts_->sync_latency_buckets,
                                                    current.sync_latency_buckets);
    if (current.writes > previous_counts_->writes)
      sample.write_latency_us = (current.write_us - previous_counts_->write_us)
                                / (current.writes - previous_counts_->writes);
  }
  if (seconds >= 2)
    samples_.resize(samples_.size() + std::min(static_cast<std::size_t>(seconds) - 1, samples_max));
  previous_counts_ = std::move(current);
  samples_.push_back(sample);
  while (samples_.size() > samples_max)
    samples_.pop_front();
  return sample;
}

json sample_history::time_series_json() const {
  json out = json::object();
  const std::lock_guard guard{mutex_};
  for (const auto& sample : samples_) {
    const auto values = sample_json(sample);
    for (const auto& [name, value] : values.items())
      out[name].push_back(value);
  }
  return out;
}

} // namespace quorate::service
