// The private state of the public `shards` class.
#pragma once

#include "quorate/shards.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/callbacks/completion.hpp"
#include "actors/process/facade.hpp"
#include "actors/sharding/calls/shard_set_calls.hpp"
#include "actors/sharding/participant_actor.hpp"
#include "actors/sharding/sharding_host.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Thread safety: all methods may be called from any thread.
class shards::state final : public api::shard_set_listener,
                            public std::enable_shared_from_this<shards::state> {
public:
  static result<void> check_options(const std::string& name, const shards_options& options);
  /// Validates the arguments and creates the state. If `has_entities` is true, an
  /// `entity_host_actor` handles incoming calls instead of `on_call`.
  static result<std::shared_ptr<state>> make(const client& store, const std::string& name,
                                             shard_callbacks callbacks,
                                             const shards_options& options, bool has_entities);
  state(std::shared_ptr<client::state> store, const std::string& name, shard_callbacks callbacks,
        const shards_options& options, bool has_entities);

  /// Makes a process with weight 0 use the hosts' shard count. Must be called before `join`.
  void follow_shard_count() noexcept {
    options_.follows_shard_count = true;
  }
  /// Lets the process join a restricted set. Must be called before `join`.
  void qualify() noexcept {
    options_.is_qualified = true;
  }
  /// `on_drain` gets the number of each shard that has stopped accepting calls, and that now waits
  /// for its running calls. Must be called before `join`.
  void set_drain_callback(std::function<void(std::uint32_t)> on_drain) {
    on_drain_ = std::move(on_drain);
  }
  /// Sets `shard_options::is_fenced`. Must be called before `join`.
  void declare_fenced();
  /// Blocks like `shards::join`. The caller must call `close` later, even after an error.
  result<void> join() {
    begin_join();
    return await_join();
  }
  void begin_join();
  result<void> await_join();
  /// A join that starts afterwards waits for the drain, instead of being refused.
  void begin_drain();
  /// With `is_closing`, doesn't wait for a store that is unresponsive or full.
  void drain(bool is_closing = false);
  /// Hands off all shards, and waits for running callbacks. Idempotent. `on_drained` runs before
  /// the remaining calls fail.
  void close(const std::function<void()>& on_drained = {});

  const std::shared_ptr<api::shard_set_calls>& calls() const noexcept {
    return shard_calls_;
  }
  std::optional<shard_owner> owner_of(std::uint32_t number);
  /// Returns the scope for a public method that takes a callback. `close` waits for the callbacks
  /// that are posted in it.
  api::request_scope enter_request() const {
    return api::request_scope{client_->handle(), posted_replies_};
  }
  /// May call `done` before it returns, unless the caller holds the scope from `enter_request`.
  void call_shard_owner(std::string key, std::string input,
                        std::chrono::milliseconds requested_timeout,
                        client::callback<std::string> done, api::call_attributes attributes = {});
  /// Records the final error of a request to a fenced set, for the health check.
  void on_request_failed(errc code);
  std::vector<shard> owned_shards() const;
  result<void> check_participating() const;

  // -- events from the actor ----------------------------------------------------------------------
  void run_shard_event_callback(const sharding::shard_event& event,
                                std::function<void(bool)> returned) override;
  void set_lease_valid_until(std::uint64_t ms) override;
  void set_status(const sharding::shard_set_status& status) override;
  void update_owners(
    std::uint32_t shard_count,
    std::vector<std::pair<std::uint32_t, std::optional<sharding::known_owner>>> moved) override;
  void on_unreachable_process_left(const std::string& address) override;
  void connect(const sharding::host_endpoint& host) override;

private:
  void subscribe_to_owners();

  const std::shared_ptr<client::state> client_;
  const shard_callbacks callbacks_;
  sharding::shard_options options_;             ///< Constant after `join`.
  std::function<void(std::uint32_t)> on_drain_; ///< Likewise. May be empty.
  const std::shared_ptr<api::shard_set_calls> shard_calls_;
  const std::shared_ptr<api::wait_group> posted_replies_ = std::make_shared<api::wait_group>();
  std::atomic<bool> is_subscribed_to_owners_{false};
  std::atomic<bool> is_closed_{false};
  std::atomic<std::uint64_t> lease_valid_until_ms_{0};
  std::atomic<std::uint64_t> last_failure_second_{0};

  mutable std::mutex mutex_; ///< Guards the members below, which mirror the actor's state.
  std::condition_variable state_changed_;
  sharding::shard_set_status status_{false, make_error(errc::unreachable), {}, false};
  std::map<std::uint32_t, shard> owned_shards_;
  /// One queue per shard number, which runs that shard's callbacks in order.
  std::map<std::uint32_t, std::shared_ptr<api::callback_queue>> callback_queues_;
  bool are_callback_queues_closed_ = false;
  bool are_owners_loaded_ = false;
  std::map<std::uint32_t, shard_owner> owners_;
};

} // namespace quorate
