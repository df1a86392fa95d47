// A request to a durable entity at its caller, from its first attempt to its outcome.
// `durable::request_retry` decides on the attempts.
//
// Thread safety: one attempt runs at a time. The functions for `on_start` and `on_wait` may be
// called concurrently.
#pragma once

#include "quorate/durable.hpp"
#include "actors/durable/shared_set.hpp"
#include "runtime/durable/request_retry.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::api {

/// The forms of `durable::request_types`. A raw or JSON request has none.
struct request_metadata {
  shared_bytes full{};
  shared_bytes compact{};
  std::shared_ptr<durable::reference_use> use{}; ///< Null unless there is a compact form.
};

class pending_request : public std::enable_shared_from_this<pending_request> {
public:
  struct destination {
    std::weak_ptr<shards::state> set;
    std::shared_ptr<call_host> timers;
    std::string key;
    std::weak_ptr<shared_set> shared; ///< Replaces `set` for a handle that isn't a host.

    shared_set::membership lock() const {
      const auto memberships = shared.lock();
      return memberships != nullptr ? memberships->current() : set.lock();
    }
  };

  /// `options.timeout` must be set. `done` gets the owner's encoded `reply_record`.
  pending_request(destination to, shared_bytes message, request_metadata metadata,
                  const request_options& options, client::callback<std::string> done);
  pending_request(const pending_request&) = delete;
  pending_request& operator=(const pending_request&) = delete;
  /// A process that stops drops its timers.
  ~pending_request();

  /// With `expects_wait`, skips the first attempt, which may not wait.
  void start(const decltype(request_options::on_start)& on_start);

private:
  void attempt();
  std::uint64_t remaining_ms() const;
  void on_reply(const result<std::string>& reply);
  void on_failure(const error& failure);
  void await_deferred_reply(std::string_view idempotency_key);
  void begin_wait();
  void stop_waiting(std::uint64_t delay_ms);
  void send_stop() const;
  void on_caller_left();
  void cancel_attempt();
  void finish(result<std::string> outcome);

  const destination to_;
  durable::request_record content_;
  const request_metadata metadata_;
  const call_attributes attributes_;
  bool is_compact_ = false; ///< The attempts send the compact metadata.
  bool was_compact_refused_ = false;
  const std::uint64_t started_ms_;
  const std::uint64_t deadline_ms_;
  const bool expects_wait_;
  decltype(request_options::on_wait) on_wait_;
  client::callback<std::string> done_;
  durable::request_retry retry_;
  error last_failure_;
  std::weak_ptr<shards::state> attempt_set_;
  durable::waiter_id waiter_;            ///< Constant once it is set.
  std::atomic<bool> is_deferred_{false}; ///< As in `retry_`, for other threads.
  std::atomic<bool> is_stopped_{false};
  std::atomic<bool> is_cancelled_{false};
  std::atomic<std::uint64_t> attempt_id_{0}; ///< Identifies the last attempt that may not wait.
};

} // namespace quorate::api
