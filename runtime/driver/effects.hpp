// The output of a driver: the writes, messages and replies that its host must carry out.
#pragma once

#include "messages/archive.hpp"
#include "messages/controller.hpp"
#include "messages/kv.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/paged_disk.hpp"
#include "messages/storage.hpp"
#include "messages/store.hpp"
#include "runtime/base/boxed.hpp"
#include "runtime/kv/watches.hpp"

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace quorate::driver {

using membership::request_token;

using reply_body = std::variant<kv::reply, kv::store_reply, membership::reconfigure_reply,
                                base::boxed<ops::question_reply>, ops::provision_reply,
                                ops::joined_reply, ops::transfer_reply>;

/// The reply to one request. Each token gets exactly one reply.
struct reply {
  request_token token{};
  reply_body body;
  /// For a read served under the leader's read lease: when the lease expires, by this node's clock.
  /// The host must call `fail_if_read_lease_expired` before delivery. Zero for all other replies.
  std::uint64_t read_lease_expiry_ms = 0;
};

/// Replaces the reply with a retryable error if its read lease expired before delivery, which
/// happens when the process is paused.
inline void fail_if_read_lease_expired(reply& late, std::uint64_t now_ms) {
  if (late.read_lease_expiry_ms == 0 || now_ms < late.read_lease_expiry_ms)
    return;
  late.body = kv::reply{
    make_error(errc::no_leader, "the leader lease expired before the response was sent.")};
  late.read_lease_expiry_ms = 0;
}

/// An applied entry that has changed auth, users or roles.
struct applied_auth_change {
  log_index index{};
  std::uint64_t revision = 0; ///< The auth revision after the change.
  shared_bytes command;
};

/// Each list must be carried out in order, but the lists are independent. Messages need not wait
/// for the writes: the Raft core holds back a message until the state that it promises is durable.
struct effects {
  std::vector<storage::write_batch> writes;
  std::vector<node_mail> messages;
  std::vector<reply> replies;
  std::vector<membership::controller_input> controller_inputs;
  /// Applied membership transitions, for subscribers and logging.
  std::vector<transition> membership_transitions;
  /// Events and status changes for watchers.
  std::vector<kv::watcher_update> watch_updates;
  /// Membership changes that the controller refused, for logging.
  std::vector<membership::refused> membership_refusals;
  /// File operations for the history archive.
  std::vector<kv::archive_io_request> archive_requests;
  /// Applied auth changes, for the audit trail.
  std::vector<applied_auth_change> auth_changes;
  /// Requests to the paged disk, each answered by `driver::on_io_result`. Unlike the other lists,
  /// these must reach the disk after `writes`.
  std::vector<storage::io_request> io_requests;

  bool empty() const noexcept {
    return writes.empty() && messages.empty() && replies.empty() && controller_inputs.empty()
           && membership_transitions.empty() && membership_refusals.empty() && watch_updates.empty()
           && archive_requests.empty() && auth_changes.empty() && io_requests.empty();
  }
};

} // namespace quorate::driver
