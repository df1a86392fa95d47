// Maintains a process's lease and its exclusive name in the store. The process's shards and job
// claims are attached to that lease, so they are released when the process dies.
//
// Recovery is automatic: a process paused for longer than its TTL gets a new lease and registers
// its name again. An entry that another client has overwritten or deleted is repaired within one
// TTL.
//
// Thread safety: not thread-safe. Complexity: O(1).
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/sharding/request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sharding {

/// Whether this process has registered its name.
enum class name_state : std::uint8_t {
  unknown,
  registered,
  taken, ///< Registered under another lease, which hasn't expired yet.
};

struct entry_options {
  std::string name;
  /// The lease's TTL: how long a dead process keeps its name and shards.
  std::uint64_t ttl_ms = 10'000;
};

class process_entry {
public:
  process_entry(entry_options options, base::random rng);

  /// Sets the value that `presence` shows to other processes. None: the process isn't listed.
  void announce(std::optional<std::string> value);
  /// Whether the store has the last announcement.
  bool is_published(std::uint64_t now_ms) const noexcept {
    return is_registered(now_ms) && !has_new_value_ && in_flight_ != step::register_name;
  }
  /// Revokes the lease. Unless the process leaves, it then requests a new lease.
  void abandon_lease();

  /// Returns the next request to send, if any. At most one request is in flight.
  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  /// When to call `next_request` again, if nothing happens before.
  std::uint64_t due_ms() const;

  const std::string& name() const noexcept {
    return options_.name;
  }
  /// Returns the lease, or zero if there is none or it has expired by the local clock.
  lease_id lease(std::uint64_t now_ms) const noexcept {
    return now_ms < expires_ms_ ? lease_ : lease_id{};
  }
  /// Returns the earliest time at which the lease can expire, or 0 without a lease.
  std::uint64_t valid_until_ms() const noexcept {
    return expires_ms_;
  }
  /// Returns whether this process holds its name under a valid lease.
  bool is_registered(std::uint64_t now_ms) const noexcept {
    return is_registered_ && lease(now_ms);
  }
  bool waits_for_name() const noexcept {
    return waits_for_name_;
  }
  name_state current_name_state(std::uint64_t now_ms) const noexcept {
    return is_registered(now_ms) ? name_state::registered
           : waits_for_name_     ? name_state::taken
                                 : name_state::unknown;
  }

  /// Returns the error of the last request, or `errc::none` after a success.
  const error& failure() const noexcept {
    return backoff_.failure();
  }

  /// Revokes the lease, which deletes all attached keys.
  void leave();
  /// Undoes `leave`, so that the process requests a lease again.
  void rejoin() noexcept {
    is_leaving_ = false;
  }
  bool has_left() const noexcept {
    return is_leaving_ && old_leases_.empty() && in_flight_ == step::none;
  }

private:
  enum class step { none, grant, keep_alive, register_name, check_entry, revoke };

  request start_request(step kind, std::variant<kv::change, kv::store_request> content,
                        std::uint64_t now_ms, std::uint64_t until_ms);
  std::uint64_t request_timeout_ms() const;
  kv::txn registration_txn() const;
  std::uint64_t expiry_for(std::uint64_t ttl_ms) const;
  void on_grant(store_response reply, std::uint64_t now_ms);
  void on_keep_alive(const store_response& response, std::uint64_t now_ms);
  void on_registration(store_response reply, std::uint64_t now_ms);
  void on_entry_checked(const store_response& reply, std::uint64_t now_ms);
  void on_revocation(store_response reply, std::uint64_t now_ms);

  entry_options options_;
  base::random rng_;
  retry_backoff backoff_;
  step in_flight_ = step::none;
  std::uint64_t sent_ms_ = 0; ///< When the in-flight request was sent.
  lease_id request_lease_{};  ///< The lease of the in-flight request.
  lease_id lease_{};
  std::uint64_t expires_ms_ = 0;
  std::uint64_t renew_ms_ = 0;
  std::vector<lease_id> old_leases_; ///< Leases to revoke, because they may still hold the name.
  std::optional<std::string> value_;
  bool is_registered_ = false;
  revision created_{}; ///< The entry's create revision, while registered.
  bool has_new_value_ = false;
  std::uint64_t renewals_ = 0;
  bool is_check_due_ = false; ///< The entry is read once per TTL, after a renewal.
  bool waits_for_name_ = false;
  bool is_leaving_ = false;
};

} // namespace quorate::sharding
