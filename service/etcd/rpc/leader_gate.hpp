// Decides the fate of RPCs that require a leader while the node has none.
//
// A node notices a crashed leader immediately, so the clients that fail over from it arrive during
// the election. Their RPCs therefore wait for its result. A waiting RPC hasn't reached the store,
// so `no leader` always means that the RPC had no effect.
//
// Thread safety: none. Pure: the caller supplies the time, and runs the callbacks.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::etcd {

class leader_gate {
public:
  using time_point = std::chrono::steady_clock::time_point;

  enum class state : std::uint8_t {
    has_leader,
    electing,        ///< New RPCs wait.
    refusing,        ///< New and waiting RPCs fail.
    closing_streams, ///< Open streams fail, too.
  };
  /// Continues an RPC, or fails it with the given error.
  using waiter = std::function<void(const outcome&)>;

  /// RPCs beyond this number fail instead of waiting.
  static constexpr std::size_t waiters_max = 65'536;

  explicit leader_gate(std::chrono::milliseconds election_timeout)
    : election_timeout_(election_timeout) {
    // nop
  }

  state current() const noexcept {
    return state_;
  }

  /// Takes `next` and returns true if the RPC has to wait.
  bool try_hold(waiter& next) {
    if (state_ != state::electing || waiters_.size() >= waiters_max)
      return false;
    waiters_.push_back(std::move(next));
    return true;
  }

  /// Records a poll of the node's status. Returns the RPCs that stop waiting.
  std::vector<waiter> observe(bool has_leader, time_point now) {
    if (has_leader)
      leaderless_since_.reset();
    else if (!leaderless_since_)
      leaderless_since_ = now;
    const auto leaderless_for = now - leaderless_since_.value_or(now);
    // Two timeouts cover an election with one split vote. etcd also closes streams after three.
    state_ = has_leader                               ? state::has_leader
             : leaderless_for < 2 * election_timeout_ ? state::electing
             : leaderless_for < 3 * election_timeout_ ? state::refusing
                                                      : state::closing_streams;
    return state_ == state::electing ? std::vector<waiter>{} : release_all();
  }

  std::vector<waiter> release_all() {
    return std::exchange(waiters_, {});
  }

private:
  std::chrono::milliseconds election_timeout_;
  state state_ = state::electing;
  std::optional<time_point> leaderless_since_;
  std::vector<waiter> waiters_;
};

} // namespace quorate::etcd
