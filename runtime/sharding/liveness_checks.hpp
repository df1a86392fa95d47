// Decides through the store whether a suspected host is dead, and then revokes its host lease.
//
// A check is a key that the suspect must delete within a timeout. So a host that is merely cut off
// from a peer keeps its shards, and a wrong suspicion costs two writes (ADR 48).
//
// Thread safety: not thread-safe. Complexity: O(running checks) per event.
#pragma once

#include "runtime/client/store_request.hpp"
#include "runtime/sharding/keys.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::sharding {

class liveness_checks {
public:
  liveness_checks(std::string_view set, std::string_view own_name)
    : keys_(set),
      own_key_(keys_.liveness_check_key(own_name)) {
    // nop
  }

  /// Starts to check the host that has `lease`, unless that check is running.
  void start(const std::string& process, lease_id lease, std::uint64_t timeout_ms);
  /// Ends a check, because the host's lease is gone.
  void cancel(lease_id lease) {
    checks_.erase(lease);
  }
  /// Reports the lease of the check that has this process's name, or zero if there is no check.
  void set_own_check(lease_id lease) noexcept {
    checked_lease_ = lease;
  }

  /// `own_lease` is this process's host lease. Without a lease, nothing is sent.
  std::optional<request> next_request(lease_id own_lease, std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

private:
  enum class step : std::uint8_t { write_key, read_key, revoke_lease };
  struct check {
    std::string key;
    std::uint64_t timeout_ms = 0;
    step next_step = step::write_key;
    std::uint64_t due_ms = 0;
    revision created{};
    bool is_extended = false;
  };
  struct sent_request {
    lease_id lease{};
    bool is_answer = false;
    std::uint64_t sent_ms = 0;
  };

  static request make_request(lease_id lease, const check& running);
  /// Returns whether the check continues.
  static bool advance(check& running, store_response reply, std::uint64_t sent_ms,
                      std::uint64_t now_ms);

  shard_keys keys_;
  std::string own_key_;
  lease_id checked_lease_{};
  std::map<lease_id, check> checks_;
  std::optional<sent_request> in_flight_;
  retry_backoff backoff_;
};

} // namespace quorate::sharding
