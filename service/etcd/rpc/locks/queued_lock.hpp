// Acquires a lock for an etcd client, which renews the lease itself. Uses the native client's lock,
// so both kinds of clients exclude each other.
#pragma once

#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/rpc_context.hpp"

#include <quorate/lock.hpp>
#include <quorate/range.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate::etcd {

struct lock_request {
  std::string name;
  std::string value; ///< The value stored in the requester's key.
  lease_id lease{};  ///< If zero, a 60 s lease is granted, as in etcd.
};

struct lock_grant {
  std::string key;
  revision create_revision{}; ///< The key's create revision.
  lease_id lease{};
  revision store_revision{}; ///< The revision at which ownership was confirmed.
};

/// Thread safety: all methods are thread-safe and non-blocking.
class queued_lock : public std::enable_shared_from_this<queued_lock> {
public:
  using granted_callback = std::function<void(const outcome&, const lock_grant&)>;

  /// `on_granted` is called once, unless `release` is called first.
  queued_lock(client store, lock_request request, granted_callback on_granted);

  void start();
  /// Hands the lock to the client. It stays held until its lease expires or its key is deleted.
  void detach();
  /// Deletes the client's key after a disconnect, even if the lock is not yet acquired.
  void release();

private:
  void join_lock_queue(lease_id lease);
  void on_acquired(const result<fencing_token>& held);
  void on_lock_key_read(const result<range_result>& found);
  std::optional<quorate::lock> extract_lock_handle();

  client client_;
  const lock_request request_;
  const granted_callback on_granted_;

  std::mutex mutex_; ///< Guards the members below.
  lock_grant grant_;
  std::optional<quorate::lock> lock_;
  bool released_ = false;
};

} // namespace quorate::etcd
