// Runs a pure state machine for any number of threads: applies each event under a lock, performs
// the effects outside of that lock, keeps the timer, and runs the handlers.
//
// Shard calls and durable entities have an instance each. They share no lock, because the network's
// thread takes the lock of the calls, and an engine's work grows with the users' data.
//
// `Host` derives from this class, and provides these methods. Those of the first group run under
// the lock.
//
//   std::uint64_t start_event();                 // returns the time
//   Effects take_effects(now_ms);
//   std::uint64_t due_ms();                      // the time of the next `on_timer`
//   void on_timer(now_ms);
//   bool has_ready_handler();
//   std::optional<Handler> take_handler(now_ms);
//   void on_handler_returned(Handler&);
//
//   static bool accepts_events();
//   void perform(Effects, needs_thread);         // with `needs_thread`, calls `start_handlers`
//   void run_handler(Handler&);
//   void run_after(delay, callback);
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "actors/process/callbacks/callback_queue.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::api {

template <class Host>
class host_loop : public std::enable_shared_from_this<Host> {
protected:
  /// Calls `event(now_ms)` under the lock, and performs the effects.
  template <class Event>
  void update(Event event) {
    if (!Host::accepts_events())
      return;
    std::unique_lock lock{mutex_};
    const std::uint64_t now_ms = host().start_event();
    event(now_ms);
    end_event(lock, now_ms);
  }

  /// Lets a thread of `threads` run handlers until none is ready. A thread that takes a handler
  /// while others are ready wakes one more thread. So short handlers share a thread, and a slow
  /// handler delays no other key.
  void start_handlers(callback_queue& threads) {
    threads.run_concurrently([self = this->shared_from_this()] { self->run_handlers(); });
  }

  std::mutex mutex_; ///< Guards the state machine, and the members below.
  /// A thread has been woken, and is about to take a handler.
  bool is_wakeup_pending_ = false;

private:
  Host& host() noexcept {
    return static_cast<Host&>(*this);
  }

  void end_event(std::unique_lock<std::mutex>& lock, std::uint64_t now_ms) {
    auto effects = host().take_effects(now_ms);
    set_timer(now_ms);
    const bool needs_thread = host().has_ready_handler()
                              && !std::exchange(is_wakeup_pending_, true);
    lock.unlock();
    host().perform(std::move(effects), needs_thread);
  }

  void set_timer(std::uint64_t now_ms) {
    // Timers can't be cancelled, so a distant timer would pile up with each earlier one that fires.
    constexpr std::uint64_t delay_ms_max = 10'000;
    const auto due_ms = host().due_ms();
    if (due_ms >= timer_ms_)
      return;
    timer_ms_ = std::clamp(due_ms, now_ms, now_ms + delay_ms_max);
    host().run_after(std::chrono::milliseconds{timer_ms_ - now_ms},
                     [weak = this->weak_from_this(), fired_ms = timer_ms_] {
                       if (const auto self = weak.lock())
                         self->fire_timer(fired_ms);
                     });
  }

  void fire_timer(std::uint64_t fired_ms) {
    update([&](std::uint64_t now_ms) {
      if (timer_ms_ == fired_ms)
        timer_ms_ = UINT64_MAX;
      host().on_timer(now_ms);
    });
  }

  void run_handlers() {
    for (decltype(host().take_handler(0)) current;;) {
      auto previous = std::exchange(current, {}); // Is destroyed outside of the lock.
      update([&](std::uint64_t now_ms) {
        if (previous)
          host().on_handler_returned(*previous);
        else
          is_wakeup_pending_ = false;
        current = host().take_handler(now_ms);
      });
      previous.reset();
      if (!current)
        return;
      host().run_handler(*current);
    }
  }

  std::uint64_t timer_ms_ = UINT64_MAX;
};

} // namespace quorate::api
