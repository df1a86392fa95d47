// The private state of the public classes.
#pragma once

#include "quorate/client.hpp"
#include "quorate/membership_client.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "runtime/base/random.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate {

namespace api {

/// Closes a client handle on destruction. All copies of a public client share one instance.
class client_handle_owner {
public:
  explicit client_handle_owner(std::shared_ptr<api::client_handle> to) : handle_(std::move(to)) {
    // nop
  }
  ~client_handle_owner() {
    handle_->close();
  }
  client_handle_owner(const client_handle_owner&) = delete;
  client_handle_owner& operator=(const client_handle_owner&) = delete;

  api::client_handle& handle() noexcept {
    return *handle_;
  }
  /// Returns shared ownership for deferred requests. The handle may be closed before they run.
  const std::shared_ptr<api::client_handle>& shared_handle() const noexcept {
    return handle_;
  }

private:
  std::shared_ptr<api::client_handle> handle_;
};

} // namespace api

class client::state : public api::client_handle_owner {
public:
  /// `host` is the sharding host of the client's process.
  state(std::shared_ptr<api::client_handle> to, std::shared_ptr<api::sharding_host> host)
    : api::client_handle_owner(std::move(to)),
      sharding_host_(std::move(host)) {
    // nop
  }

  /// Shares the session of `parent`, and keeps the session open.
  state(std::shared_ptr<state> parent, principal requester, call_limits limits)
    : api::client_handle_owner(std::make_shared<api::client_handle>(
      parent->handle(), std::move(requester), std::move(limits))),
      sharding_host_(parent->sharding_host_),
      parent_(std::move(parent)) {
    // nop
  }

  api::sharding_host& sharding() noexcept {
    return *sharding_host_;
  }

  /// Gives internal code access to a client's handle.
  static api::client_handle& handle_of(const client& x) noexcept {
    return x.state_->handle();
  }
  static const std::shared_ptr<state>& state_of(const client& x) noexcept {
    return x.state_;
  }

private:
  const std::shared_ptr<api::sharding_host> sharding_host_;
  const std::shared_ptr<state> parent_;
};

class membership_client::state : public api::client_handle_owner {
public:
  state(std::shared_ptr<api::client_handle> to, std::uint64_t seed)
    : api::client_handle_owner(std::move(to)),
      rng_(seed) {
    // nop
  }

  /// Generates the id of a membership operation. Retries reuse the id.
  op_id generate_op_id() {
    const std::lock_guard guard{mutex_};
    return {rng_.next(), rng_.next() | 1};
  }

private:
  std::mutex mutex_;
  base::random rng_;
};

/// Requests the node table from the leader. If there is no leader, the request waits for an
/// election.
std::future<result<nodes_view>> query_nodes(api::client_handle& handle);

/// Limits a timeout to a century, because adding `milliseconds::max()` to the current time would
/// overflow.
inline std::chrono::milliseconds clamp_timeout(std::chrono::milliseconds wait) {
  constexpr std::chrono::hours century{24 * 365 * 100};
  return std::min<std::chrono::milliseconds>(wait, century);
}

inline error unexpected_reply_error() {
  return make_error(errc::malformed, "the cluster sent an unexpected response.");
}

} // namespace quorate
