// How the parts of this module ask the cluster: one request at a time, and a pause after one that
// failed. What has to be asked follows from what is known, never from what was asked before, so a
// lost answer changes nothing but the time.
//
// Thread safety: none; one owner.
#pragma once

#include "quorate/result.hpp"
#include "messages/store.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <variant>

namespace quorate::sharding {

inline constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

/// Between failed requests to the store.
inline constexpr base::backoff request_backoff{20, 1'000};

struct request {
  std::variant<kv::change, kv::store_request> content;
  std::uint64_t deadline_ms = never; ///< Nobody needs an answer that comes later.
};

using store_response = result<kv::store_reply>;

/// What a change did, or why nothing happened.
inline result<kv::change_result> to_change_result(store_response&& from) {
  if (!from)
    return from.error();
  auto* done = std::get_if<kv::change_result>(&*from);
  if (done == nullptr)
    return make_error(errc::malformed, "The response has an unexpected type.");
  return done->outcome == errc::none ? result<kv::change_result>{std::move(*done)}
                                     : make_error(done->outcome);
}

/// Whether the same request may succeed a little later. Clients ask again by themselves, so any
/// other refusal has come to stay.
inline bool is_transient(errc refusal) noexcept {
  return refusal == errc::deadline_exceeded || refusal == errc::outcome_unknown
         || refusal == errc::lease_unknown || base::has_trait(refusal, base::retryable);
}

/// When the next request may leave.
class retry_backoff {
public:
  /// To be asked whenever time has passed: a pause that is over wakes nobody any more.
  bool may_send(std::uint64_t now_ms) noexcept {
    if (now_ms < not_before_ms_)
      return false;
    not_before_ms_ = 0;
    return true;
  }
  void succeeded() noexcept {
    backoff_ms_ = not_before_ms_ = 0;
    failure_ = {};
  }
  void failed(std::uint64_t now_ms, error reason = {}) {
    failure_ = std::move(reason);
    backoff_ms_ = request_backoff.next(backoff_ms_);
    delay(now_ms, backoff_ms_);
  }
  void delay(std::uint64_t now_ms, std::uint64_t for_ms) noexcept {
    not_before_ms_ = now_ms + for_ms;
  }
  /// 0: at any time.
  std::uint64_t not_before_ms() const noexcept {
    return not_before_ms_;
  }
  bool has_failed() const noexcept {
    return backoff_ms_ != 0;
  }
  /// Why the last request failed, unless it succeeded.
  const error& failure() const noexcept {
    return failure_;
  }

private:
  error failure_;
  std::uint64_t backoff_ms_ = 0;
  std::uint64_t not_before_ms_ = 0;
};

} // namespace quorate::sharding
