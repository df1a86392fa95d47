// Request types for the sharding components. Each component sends one request at a time and backs
// off after a failure. The next request depends only on the known state, so a lost reply only
// causes a delay.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/result.hpp"
#include "messages/store.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/tables/error_table.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sharding {

inline constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

/// The backoff after a failed request to the store.
inline constexpr base::backoff request_backoff{20, 1'000};

struct request {
  std::variant<kv::change, kv::store_request> content;
  std::uint64_t deadline_ms = never; ///< The reply is useless after this time.
};

using store_response = result<kv::store_reply>;

/// Returns a linearizable read of up to 1,010 ranges at one revision.
inline request grouped_read(const std::vector<kv::txn_step>& queries) {
  return {kv::store_request{kv::txn_read_request{txns::grouped_steps(queries)}}};
}

/// Returns a request whose `queue_list_reply` has only the cluster's feature level and time.
inline kv::queue_list_request feature_level_request() {
  // No queue name sorts after this name, so the reply lists no queues.
  return {std::string(limits::name_bytes_max + 1, '\xff')};
}

/// Returns the reply in `response`, or null after an error. `failure_of` then returns that error.
template <class Reply, class Response>
auto* reply_in(Response& response) {
  return response ? std::get_if<Reply>(&*response) : nullptr;
}

inline error failure_of(const store_response& response) {
  return response ? make_error(errc::malformed, "The response has an unexpected type.")
                  : response.error();
}

/// Returns the result of a successful write, or its error.
inline result<kv::change_result> to_change_result(store_response&& from) {
  auto* done = reply_in<kv::change_result>(from);
  if (done == nullptr)
    return failure_of(from);
  return done->outcome == errc::none ? result<kv::change_result>{std::move(*done)}
                                     : make_error(done->outcome);
}

inline result<kv::range_reply> to_range_reply(store_response&& from) {
  auto* found = reply_in<kv::range_reply>(from);
  return found != nullptr ? result<kv::range_reply>{std::move(*found)} : failure_of(from);
}

/// Returns whether the root conditions of a transaction have held.
inline result<bool> has_succeeded(store_response response) {
  const auto changed = to_change_result(std::move(response));
  return changed ? result<bool>{changed->results.blocks.at(0).succeeded} : changed.error();
}

/// Returns all records that a read-only transaction has found.
inline result<std::vector<kv::record>> records_in(const store_response& response) {
  const auto* found = reply_in<kv::txn_read_reply>(response);
  if (found == nullptr)
    return failure_of(response);
  std::vector<kv::record> out;
  for (const auto& block : found->results.blocks)
    for (const auto& step : block.steps)
      if (const auto* range = std::get_if<kv::range_result>(&step))
        out.insert(out.end(), range->records.begin(), range->records.end());
  return out;
}

/// Returns the first record that a step has read, or null.
inline const kv::record* first_record_of(const kv::txn_step_result& step) {
  const auto* range = std::get_if<kv::range_result>(&step);
  return range != nullptr && !range->records.empty() ? &range->records.front() : nullptr;
}

/// Returns whether the same request may succeed later. The client already retries internally, so
/// any other refusal is permanent.
inline bool is_transient(errc refusal) noexcept {
  return refusal == errc::lease_unknown
         || base::has_trait(refusal, base::retryable | base::unanswered);
}

/// Tracks when the next request may be sent.
class retry_backoff {
public:
  /// Returns whether a request may be sent now. Call it on every tick: it clears an expired delay,
  /// which would otherwise keep the timer due.
  bool may_send(std::uint64_t now_ms) noexcept {
    if (now_ms < not_before_ms_)
      return false;
    not_before_ms_ = 0;
    return true;
  }
  void record_success() noexcept {
    backoff_ms_ = not_before_ms_ = 0;
    last_error_ = {};
  }
  void record_failure(std::uint64_t now_ms, error reason = {}) {
    last_error_ = std::move(reason);
    backoff_ms_ = request_backoff.next_delay_ms(backoff_ms_);
    delay_next_request(now_ms, backoff_ms_);
  }
  void delay_next_request(std::uint64_t now_ms, std::uint64_t for_ms) noexcept {
    not_before_ms_ = now_ms + for_ms;
  }
  /// Returns the end of the current delay, or 0 if there is none.
  std::uint64_t not_before_ms() const noexcept {
    return not_before_ms_;
  }
  bool has_failed() const noexcept {
    return backoff_ms_ != 0;
  }
  /// Returns the error of the last request, or `errc::none` after a success.
  const error& last_error() const noexcept {
    return last_error_;
  }

private:
  error last_error_;
  std::uint64_t backoff_ms_ = 0;
  std::uint64_t not_before_ms_ = 0;
};

} // namespace quorate::sharding
