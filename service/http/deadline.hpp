// A timeout that is cheap to extend, for deadlines that rarely expire.
#pragma once

#include "runtime/base/private_boost.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace quorate::web {

/// Thread safety: not thread-safe. The callback may destroy this object and its owner.
class deadline {
public:
  using clock = std::chrono::steady_clock;

  deadline(boost::asio::io_context& loop, std::function<void()> on_expiry)
    : timer_(loop),
      on_expiry_(std::move(on_expiry)) {
    // nop
  }

  /// Replaces the previous deadline. An extension doesn't restart the timer, which rechecks the
  /// deadline when it fires.
  void set(std::chrono::milliseconds from_now) {
    expires_at_ = clock::now() + from_now;
    if (expires_at_ < timer_expires_at_)
      start_timer();
  }

  void clear() noexcept {
    expires_at_ = clock::time_point::max();
  }

private:
  void start_timer() {
    timer_expires_at_ = expires_at_;
    timer_.expires_at(expires_at_);
    timer_.async_wait([this, alive = std::weak_ptr<bool>{lifetime_token_}](const auto& problem) {
      if (problem || alive.expired())
        return;
      timer_expires_at_ = clock::time_point::max();
      if (expires_at_ == clock::time_point::max())
        return;
      if (clock::now() < expires_at_)
        return start_timer();
      clear();
      const auto on_expiry = on_expiry_;
      on_expiry();
    });
  }

  boost::asio::steady_timer timer_;
  const std::function<void()> on_expiry_;
  const std::shared_ptr<bool> lifetime_token_ = std::make_shared<bool>();
  clock::time_point expires_at_ = clock::time_point::max();
  clock::time_point timer_expires_at_ = clock::time_point::max();
};

} // namespace quorate::web
