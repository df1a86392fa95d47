#include "bench/calls/callers.hpp"

#include <stdexcept>
#include <utility>

namespace quorate::bench {

using clock = std::chrono::steady_clock;

callers::callers(const shards& to, std::size_t count, std::size_t input_bytes)
  : shards_(to),
    call_payload_(input_bytes, 'x') {
  for (std::size_t i = 0; i < count; ++i) {
    callers_.push_back(std::make_unique<caller>());
    callers_.back()->key = "key/" + std::to_string(i);
  }
  for (auto& each : callers_)
    send_next_call(*each);
}

callers::~callers() {
  stop_and_wait();
}

/// Sends the caller's next call. The reply may arrive on another thread before this function
/// returns, so no state may be accessed after sending the call.
void callers::send_next_call(caller& sender) {
  sender.started_at = clock::now();
  shards_.call(sender.key, call_payload_, {}, [this, &sender](const result<std::string>& answer) {
    sender.latencies_ns.record(static_cast<std::uint64_t>(
      std::chrono::nanoseconds{clock::now() - sender.started_at}.count()));
    if (!answer)
      sender.failure = answer.error();
    if (!answer || stopping_)
      sender.finished_promise.set_value();
    else
      send_next_call(sender);
  });
}

void callers::stop_and_wait() {
  stopping_ = true;
  for (auto& each : callers_)
    each->finished_promise.get_future().wait();
}

histogram callers::stop() {
  stop_and_wait();
  const auto ended = std::exchange(callers_, {});
  histogram out;
  for (const auto& each : ended) {
    if (each->failure.code != errc::none)
      throw std::runtime_error{"a call fails: " + to_string(each->failure)};
    out.merge(each->latencies_ns);
  }
  return out;
}

} // namespace quorate::bench
