// Collects a node's effects until its host takes them, and keeps the node's counters.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/counters.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/options.hpp"

#include <string>

namespace quorate::driver {

class outbox {
public:
  /// `settings` must outlive the outbox.
  explicit outbox(const options& settings) : settings_(settings) {}

  /// Queues a message, or drops it if the address is empty.
  void send(const std::string& address, node_message&& message);

  /// Queues the reply to a request. See `reply::read_lease_expiry_ms` for the last parameter.
  void respond(request_token token, reply_body&& body, std::uint64_t not_after_ms = 0);

  /// Removes and returns all queued effects.
  effects take();

  bool empty() const noexcept {
    return pending_.empty();
  }

  effects& pending() noexcept {
    return pending_;
  }

  counters& stats() noexcept {
    return stats_;
  }

  const counters& stats() const noexcept {
    return stats_;
  }

private:
  const options& settings_;
  effects pending_;
  counters stats_;
};

} // namespace quorate::driver
