#include "api/sharding/sharding_host.hpp"

#include "api/durable/crash_reporter.hpp"
#include "api/facade.hpp"
#include "api/sharding/calls/call_host.hpp"
#include "api/sharding/participant_actor.hpp"

#include <algorithm>

namespace quorate::api {

void sharding_host::extend_hand_off(const shard_set_listener& set) {
  ++hand_off_extensions_;
  send_if_started(api::extend_hand_off{&set});
}

std::shared_ptr<crash_reporter> sharding_host::shared_crash_reporter() {
  const std::lock_guard guard{mutex_};
  auto out = crash_reporter_.lock();
  if (out == nullptr)
    crash_reporter_ = out = std::make_shared<crash_reporter>();
  return out;
}

result<void> sharding_host::shut_down() {
  reply_promise<void> on_handed_off;
  reply_promise<void> on_left;
  auto handed_off = on_handed_off.future();
  const auto left = on_left.future();
  if (!send_if_started(
        shut_down_participant{std::exchange(on_handed_off, {}), std::exchange(on_left, {})}))
    return {};
  const auto sets = call_host_->joined_sets();
  result<void> outcome;
  if (!within_callback()) { // Waiting inside a callback could deadlock the hand-off.
    std::uint64_t callback_timeout_ms = 0;
    for (const auto& each : sets)
      callback_timeout_ms = std::max(callback_timeout_ms, each->options().callback_timeout_ms);
    // Allow two callback timeouts, because a shard may still have to run both `on_begin` and
    // `on_end`.
    const auto timeout = clamp_timeout(std::chrono::milliseconds{2 * callback_timeout_ms})
                         + options_.request_timeout;
    outcome = await_hand_off(
                [&] { return handed_off.wait_for(timeout) == std::future_status::ready; })
                ? handed_off.get()
                : make_error(errc::deadline_exceeded, "The hand-off of the shards timed out.");
  }
  // If the hand-off failed, a stuck callback may prevent the lease's revocation, so wait only long
  // enough for its shard to be released.
  left.wait_for(outcome ? options_.request_timeout : std::chrono::seconds{1});
  for (const auto& each : sets)
    each->await_one_way_messages();
  return outcome;
}

void sharding_host::refuse_new_work() {
  {
    const std::lock_guard guard{mutex_};
    refuses_new_work_ = true;
  }
  call_host_->refuse_unsent_calls();
}

void sharding_host::close() {
  {
    const std::lock_guard guard{mutex_};
    start_actor_ = nullptr;
    actor_ = nullptr;
  }
  call_host_->close();
}

} // namespace quorate::api
