#include "actors/network/loop_ticker_actor.hpp"

#include "actors/framework/mail.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::network {

/// As soon as somebody wants it, and a tick after the last beat at the earliest.
void loop_ticker_actor::wait() {
  const auto next = next_ms();
  if (!next)
    return;
  const auto at_ms = std::max(*next, beat_ms_ + tick_ms());
  if (armed_ms_ && *armed_ms_ <= at_ms)
    return;
  armed_ms_ = at_ms;
  const auto now = now_ms();
  const std::chrono::milliseconds delay{at_ms > now ? at_ms - now : 0};
  if (timer_ == nullptr)
    timer_ = loop_timer::make(system(), *this);
  if (timer_ != nullptr)
    timer_->ring_in(delay);
  else
    delayed_send(this, delay, actors::alarm{});
}

void loop_ticker_actor::ring() {
  const auto now = now_ms();
  const auto due_ms = std::exchange(armed_ms_, std::nullopt).value_or(now);
  beat_ms_ = now < due_ms + tick_ms() ? due_ms : now; // The pace is kept, unless it was lost.
  beat();
  wait();
}

void loop_ticker_actor::rang() {
  ring();
}

void loop_ticker_actor::schedule_flush(const caf::actor& receiver) {
  if (flushes_.timer == nullptr)
    flushes_.timer = loop_timer::make(system(), flushes_);
  if (flushes_.timer == nullptr)
    return actors::ticker_actor::schedule_flush(receiver);
  flushes_.receivers.push_back(receiver);
  flushes_.timer->ring_in(std::chrono::milliseconds{0});
}

void loop_ticker_actor::pending_flushes::rang() {
  for (const auto& receiver : std::exchange(receivers, {}))
    actors::anon_send(receiver, actors::flush{});
}

void loop_ticker_actor::on_exit() {
  if (auto* timer = std::exchange(timer_, nullptr))
    timer->close();
  if (auto* timer = std::exchange(flushes_.timer, nullptr))
    timer->close();
  flushes_.receivers.clear();
  actors::ticker_actor::on_exit();
}

} // namespace quorate::network
