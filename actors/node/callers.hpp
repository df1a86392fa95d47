// The requests that a node hasn't answered yet.
#pragma once

#include "actors/framework/signals.hpp"
#include "runtime/base/check.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/health/audit_trail.hpp"
#include "runtime/driver/health/slow_requests.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_control_block.hpp>
#include <caf/response_promise.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate::actors {

/// Where an answer goes: to a client of another actor, or to whoever sent a CAF request.
struct waiting_caller {
  caf::strong_actor_ptr reply_to; ///< None: a CAF request.
  client_id client{};
  std::uint64_t attempt = 0;
  caf::response_promise promise;
  driver::tracked_request watched;
  driver::request_class kind = driver::request_class::other;
  caf::actor_clock::time_point arrived{};
  std::string user{};
};

/// Keeps callers by token. A token is an index into a list, and is used again after its answer: so
/// a request allocates no memory.
///
/// Thread safety: none. Complexity: O(1).
class callers {
public:
  driver::request_token add(waiting_caller x) {
    if (free_.empty()) {
      free_.push_back(slots_.size());
      slots_.emplace_back();
    }
    const auto at = free_.back();
    free_.pop_back();
    slots_[at] = {std::move(x), true};
    return driver::request_token{at + 1};
  }

  waiting_caller take(driver::request_token token) {
    const auto at = static_cast<std::size_t>(token.value - 1);
    QUORATE_CHECK(at < slots_.size() && slots_[at].is_used, "token", token.value);
    free_.push_back(at);
    slots_[at].is_used = false;
    return std::exchange(slots_[at].caller, {});
  }

  /// The watched request that came first; null: there is none. O(callers).
  const driver::tracked_request* longest_watched() const {
    const driver::tracked_request* out = nullptr;
    for (const auto& each : slots_)
      if (const auto& one = each.caller.watched;
          each.is_used && one.arrived_ms != 0
          && (out == nullptr || one.arrived_ms < out->arrived_ms))
        out = &one;
    return out;
  }

  std::vector<waiting_caller> take_all() {
    std::vector<waiting_caller> out;
    for (auto& each : slots_)
      if (each.is_used)
        out.push_back(std::move(each.caller));
    slots_.clear();
    free_.clear();
    return out;
  }

private:
  struct slot {
    waiting_caller caller;
    bool is_used = false;
  };

  std::vector<slot> slots_;
  std::vector<std::size_t> free_;
};

} // namespace quorate::actors
