#include "apps/quorate/demo/counter_load.hpp"

#include "platform/threads.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace quorate::app {

namespace {

using namespace std::chrono_literals;

struct counter_state {
  std::uint64_t value = 0;
  QUORATE_SCHEMA("counter", 1, value)
};
struct add_one {
  QUORATE_SCHEMA("add_one", 1)
};
struct get_value {
  using reply = std::uint64_t;
  QUORATE_SCHEMA("get_value", 1)
};

constexpr std::size_t caller_count = 8;
/// Leaves processor time for the nodes, whose timeouts are short in the demo.
constexpr auto request_interval = 5ms;
/// The library retries a request during a failover. This timeout only catches a hang.
constexpr auto request_timeout = 60s;

result<durable_entities> host_counters(const client& store) {
  durable_behavior<counter_state> behavior;
  behavior.on<add_one>([](auto& self, const add_one&) { ++self->value; })
    .on_read<get_value>([](const auto& self, const get_value&) { return self->value; });
  return durable_entities::join(store, "counters", behavior);
}

} // namespace

counter_load::counter_load(client store) : store_(std::move(store)) {
  auto host = host_counters(store_);
  if (!host) {
    counts_.failure = "the host can't start: " + to_string(host.error());
    return;
  }
  host_.emplace(std::move(*host));
  counts_.confirmed.resize(caller_count);
  for (std::size_t index = 0; index < caller_count; ++index)
    callers_.emplace_back(
      platform::with_thread_name("q.demo", [this, index] { run_caller(index); }));
}

counter_load::~counter_load() {
  stop_callers();
}

void counter_load::run_caller(std::size_t index) {
  for (std::uint64_t number = 1; !is_stopping_; ++number) {
    std::this_thread::sleep_for(request_interval);
    const auto start = std::chrono::steady_clock::now();
    const auto reply = host_->request(std::to_string(index), add_one{},
                                      {std::to_string(number), request_timeout});
    const auto latency = std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - start);
    const std::lock_guard guard{mutex_};
    if (!reply) {
      counts_.failure = "a request has failed: " + to_string(reply.error());
      return;
    }
    ++counts_.confirmed[index];
    counts_.latency_max = std::max(counts_.latency_max, latency);
  }
}

request_counts counter_load::counts() const {
  const std::lock_guard guard{mutex_};
  return counts_;
}

request_counts counter_load::await_progress() const {
  auto now = counts();
  const auto goal = sum_of(now.confirmed) + 10 * caller_count;
  for (; sum_of(now.confirmed) < goal && now.failure.empty(); now = counts())
    std::this_thread::sleep_for(request_interval);
  return now;
}

void counter_load::stop_callers() {
  is_stopping_ = true;
  for (auto& caller : std::exchange(callers_, {}))
    caller.join();
}

result<void> counter_load::read_stored_counts() {
  const auto host = host_counters(store_);
  if (!host)
    return host.error();
  request_options options;
  options.timeout = request_timeout;
  options.only_reads = true;
  for (std::size_t index = 0; index < caller_count; ++index) {
    const auto value = host->request(std::to_string(index), get_value{}, options);
    if (!value)
      return value.error();
    counts_.stored.push_back(*value);
  }
  return {};
}

request_counts counter_load::finish() {
  stop_callers();
  host_.reset();
  if (const auto read = read_stored_counts(); !read && counts_.failure.empty())
    counts_.failure = "the counters can't be read: " + to_string(read.error());
  return counts_;
}

} // namespace quorate::app
