// The private state of `refusal_subscription`.
#pragma once

#include "quorate/events.hpp"
#include "quorate/history.hpp"
#include "actors/process/callbacks/callback_queue.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace quorate {

/// Thread safety: all methods may be called from any thread.
class refusal_subscription::state
  : public std::enable_shared_from_this<refusal_subscription::state> {
public:
  state(std::function<void(const refusal_record&, std::uint64_t)> on_refusal,
        std::shared_ptr<api::callback_queue> callbacks)
    : on_refusal_(std::move(on_refusal)),
      callback_queue_(std::move(callbacks)) {
    // nop
  }

  void notify(const refusal_record& x, std::uint64_t skipped) {
    callback_queue_->add_callback(
      [self = shared_from_this(), x, skipped] { self->on_refusal_(x, skipped); });
  }
  void cancel() {
    callback_queue_->close();
  }

private:
  const std::function<void(const refusal_record&, std::uint64_t)> on_refusal_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
};

} // namespace quorate
