// Tracks whether a process is starting, serving or stopping, for its probes and its HTTP ports.
#pragma once

#include "service/json_api/ingress.hpp"
#include "service/json_api/request_metrics.hpp"
#include "service/readiness.hpp"

#include <quorate/durable/history.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread; `observe_leader` from one at a time.
class serving_state {
public:
  using clock = std::chrono::steady_clock;

  /// After this time without a probe or a request, no load balancer is assumed to use the process.
  static constexpr std::chrono::minutes unused_after{1};
  /// After this time without a leader, which is longer than an election, the quorum counts as lost.
  static constexpr std::chrono::seconds quorum_lost_after{3};

  // The JSON APIs of a process share these. The settings must not change once a port listens.
  ingress_rules ingress;
  bool has_access_log = false;
  history_options history; ///< The minimum for the process's durable sets.
  request_metrics requests;
  std::atomic<std::uint64_t> open_waits{0}; ///< The streams and the waiting requests to entities.

  void set_ready(bool is_ready) noexcept {
    is_ready_ = is_ready;
  }
  /// Makes the process unready permanently. Returns false if it was stopping already.
  bool begin_stop() noexcept {
    return !is_stopping_.exchange(true);
  }
  bool is_stopping() const noexcept {
    return is_stopping_;
  }
  check readiness() const {
    if (is_stopping_)
      return {"serving", false, "the process is stopping"};
    const bool ok = is_ready_;
    return {"serving", ok, ok ? "the service has started" : "the service isn't ready"};
  }

  /// Records a request, or a probe that may make a load balancer send requests.
  void record_use(clock::time_point now = clock::now()) noexcept {
    used_until_ = now + unused_after;
  }
  void observe_leader(bool is_known, clock::time_point now = clock::now()) noexcept {
    if (is_known)
      leaderless_since_ = clock::time_point::max();
    else if (now < leaderless_since_)
      leaderless_since_ = now;
    lacks_quorum_ = !is_known && now - leaderless_since_ >= quorum_lost_after;
  }
  /// Without a quorum no request completes, so a stopping process waits for none.
  bool lacks_quorum() const noexcept {
    return lacks_quorum_;
  }
  bool needs_shutdown_delay(clock::time_point now = clock::now()) const noexcept {
    return now < used_until_.load() && !lacks_quorum_;
  }

private:
  std::atomic<bool> is_ready_{true};
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> lacks_quorum_{false};
  std::atomic<clock::time_point> used_until_{clock::time_point::min()};
  clock::time_point leaderless_since_ = clock::time_point::max();
};

} // namespace quorate::service
