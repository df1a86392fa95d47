// Appends clients' commands to the log, and tracks their requests until the entries are applied.
//
// Retries may join a request once it is appended or reserved. From then on, reply to the request
// only through `complete` or `abort`, so that the retries get the reply too.
//
// Thread safety: none; owned by the driver. Complexity: O(log pending writes).
#pragma once

#include "runtime/driver/pending_requests.hpp"
#include "runtime/driver/store/auth_service.hpp"
#include "runtime/driver/store/memory_reclaimer.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/machine/write_admission.hpp"

#include <optional>

namespace quorate::driver {

class proposer {
public:
  proposer(store_context node, auth_service& auth, const memory_reclaimer& memory)
    : node_(node),
      auth_(auth),
      memory_(memory),
      admission_(node.settings().memory_limit_bytes) {}

  /// Appends the command, unless the disks or the memory are full. On an error, the caller must
  /// reply to the request. `decoded` saves decoding the command again.
  result<log_index> append(request_token token, const std::optional<kv::write_id>& id,
                           shared_bytes command, const principal& caller,
                           const kv::command* decoded = nullptr);

  /// Attaches a retry to the pending write with that id. Returns false if there is none.
  bool join(const kv::write_id& id, request_token retry) {
    return pending_.attach_retry(id, retry);
  }

  /// Registers a write that will be appended later, so that retries can join it.
  void reserve(const kv::write_id& id, request_token token) {
    pending_.reserve_write_id(id, token);
  }

  /// Must be called after each applied entry. Removes and returns the write that this node
  /// proposed at the index, if any.
  std::optional<pending_write> on_applied(log_index index);

  /// Replies to a request and to its retries.
  void complete(request_token token, reply_body&& body);

  /// Completes a request that has no log entry, and releases its reservation.
  void abort(request_token token, const kv::write_id& id, reply_body&& body);

  /// Fails the writes that an installed snapshot covers, because their outcome is unknown.
  void on_snapshot_installed(log_index last);

  /// Fails all appended writes. The next leader may still commit them.
  void fail_all(errc code);

  void on_elected();

  /// See `machine::doubled_memory_percent`. Zero if this node always counts the data twice.
  std::uint64_t doubled_memory_percent(bool with_pending_writes) const;

private:
  result<machine::memory_reserve> check_resources(const shared_bytes& command) const;

  store_context node_;
  auth_service& auth_;
  const memory_reclaimer& memory_;
  pending_writes pending_;
  machine::write_admission admission_;
  /// What the entries of earlier leaders may add to the store. They are applied once the leadership
  /// is established.
  std::uint64_t inherited_memory_growth_ = 0;
};

} // namespace quorate::driver
