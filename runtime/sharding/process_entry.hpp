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
#include "runtime/client/store_request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sharding {

/// Whether this process has registered its name.
enum class name_registration_state : std::uint8_t {
  unknown,
  registered,
  taken, ///< Registered under another lease, which hasn't expired yet.
};

struct process_entry_options {
  std::string name;
  /// The lease's TTL: how long a dead process keeps its name and shards.
  std::uint64_t ttl_ms = 10'000;
  /// If set, the entry is this key of a fenced host, and the announced value is the host's address.
  /// Before its first registration, a host revokes the lease of an entry with that address.
  std::string host_key{};
};

class process_entry {
public:
  process_entry(process_entry_options options, base::random rng);

  /// Sets the value that `presence` shows to other processes. Nullopt hides this process from them.
  void announce(std::optional<std::string> value);
  /// Returns whether the latest value from `announce` has been written to the store.
  bool is_announcement_published(std::uint64_t now_ms) const noexcept {
    return is_registered(now_ms) && !needs_entry_write_
           && request_in_flight_ != request_kind::register_name;
  }
  /// Gives up the current lease and schedules its revocation. A new lease is requested afterwards,
  /// unless `leave` was called.
  void abandon_lease();

  /// Returns the next request to send, if any. At most one request is in flight.
  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response reply, std::uint64_t now_ms);
  /// When to call `next_request` again, if nothing happens before.
  std::uint64_t due_ms() const;

  const std::string& name() const noexcept {
    return options_.name;
  }
  const process_entry_options& options() const noexcept {
    return options_;
  }
  /// Returns the lease, or zero if there is none or it has expired by the local clock.
  lease_id lease(std::uint64_t now_ms) const noexcept {
    return now_ms < lease_expiry_ms_ ? lease_ : lease_id{};
  }
  /// Returns the earliest time at which the lease can expire, or 0 without a lease.
  std::uint64_t lease_valid_until_ms() const noexcept {
    return lease_expiry_ms_;
  }
  /// Returns whether this process holds its name under a valid lease.
  bool is_registered(std::uint64_t now_ms) const noexcept {
    return is_registered_ && lease(now_ms);
  }
  bool is_name_taken() const noexcept {
    return is_name_taken_ && !may_replace_predecessor_;
  }
  name_registration_state current_name_state(std::uint64_t now_ms) const noexcept {
    return is_registered(now_ms) ? name_registration_state::registered
           : is_name_taken()     ? name_registration_state::taken
                                 : name_registration_state::unknown;
  }

  /// Returns the error of the last request, or `errc::none` after a success.
  const error& last_error() const noexcept {
    return backoff_.last_error();
  }

  /// Revokes the lease, which deletes all attached keys.
  void leave();
  /// Undoes `leave`, so that the process requests a lease again.
  void cancel_leave() noexcept {
    is_leaving_ = false;
  }
  bool has_left() const noexcept {
    return is_leaving_ && leases_to_revoke_.empty() && request_in_flight_ == request_kind::none;
  }

private:
  enum class request_kind { none, grant, keep_alive, register_name, check_entry, revoke };

  request start_request(request_kind kind, std::variant<kv::change, kv::store_request> content,
                        std::uint64_t now_ms, std::uint64_t until_ms);
  std::string entry_key() const;
  std::uint64_t request_timeout_ms() const;
  kv::txn registration_txn() const;
  std::uint64_t lease_expiry_for_ttl(std::uint64_t ttl_ms) const;
  void on_grant(store_response reply, std::uint64_t now_ms);
  void on_keep_alive(const store_response& response, std::uint64_t now_ms);
  void on_registration(store_response reply, std::uint64_t now_ms);
  void on_entry_checked(const store_response& reply, std::uint64_t now_ms);
  void on_revocation(store_response reply, std::uint64_t now_ms);

  process_entry_options options_;
  base::random rng_;
  retry_backoff backoff_;
  request_kind request_in_flight_ = request_kind::none;
  std::uint64_t request_sent_ms_ = 0; ///< When the in-flight request was sent.
  lease_id request_lease_{};          ///< The lease of the in-flight request.
  lease_id lease_{};
  std::uint64_t lease_expiry_ms_ = 0;
  std::uint64_t next_renewal_ms_ = 0;
  std::vector<lease_id> leases_to_revoke_; ///< Leases to revoke, because they may still hold the
                                           ///< name.
  std::optional<std::string> announced_value_;
  bool is_registered_ = false;
  revision entry_create_revision_{}; ///< The entry's create revision, while registered.
  bool needs_entry_write_ = false;
  std::uint64_t renewal_count_ = 0;
  bool is_entry_check_due_ = false; ///< Set once per TTL, to verify the stored entry.
  bool is_name_taken_ = false;
  /// A host gets one chance, so that two live processes of one name don't keep revoking each other.
  bool may_replace_predecessor_ = !options_.host_key.empty();
  bool is_leaving_ = false;
};

} // namespace quorate::sharding
