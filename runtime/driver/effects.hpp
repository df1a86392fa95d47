// What a driver wants done, taken after any number of events.
#pragma once

#include "messages/archive.hpp"
#include "messages/controller.hpp"
#include "messages/kv.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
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

/// The answer to one caller. Each token is answered exactly once.
struct reply {
  request_token token{};
  reply_body body;
  /// A read by lease is true until then, by this node's clock; whoever delivers it looks at the
  /// clock first (`expire`). Zero if it stays true.
  std::uint64_t not_after_ms = 0;
};

/// A lease may have ended between the answer and its delivery: the process stood still. Then the
/// caller is told to ask again.
inline void expire(reply& late, std::uint64_t now_ms) {
  if (late.not_after_ms == 0 || now_ms < late.not_after_ms)
    return;
  late.body = kv::reply{
    make_error(errc::no_leader, "the leader lease expired before the response was sent.")};
  late.not_after_ms = 0;
}

/// An applied entry that has changed auth, users or roles.
struct applied_auth_change {
  log_index index{};
  std::uint64_t revision = 0; ///< The auth revision after the change.
  shared_bytes command;
};

/// Each kind is carried out in the order in which it was made; the kinds may be in any order. Mail
/// doesn't wait for the writes beside it: the core holds back what promises something until that is
/// durable.
struct effects {
  std::vector<storage::write_batch> writes;
  std::vector<node_mail> messages;
  std::vector<reply> replies;
  std::vector<membership::controller_input> controller;
  /// Subscribers and the log are told what this node has applied.
  std::vector<transition> transitions;
  /// Those who watch keys.
  std::vector<kv::watcher_update> watch_updates;
  /// The log is told what the controller refuses.
  std::vector<membership::refused> refusals;
  /// For the history on its disk.
  std::vector<kv::archive_io_request> archive;
  /// For the audit trail.
  std::vector<applied_auth_change> auth_changes;

  bool empty() const noexcept {
    return writes.empty() && messages.empty() && replies.empty() && controller.empty()
           && transitions.empty() && refusals.empty() && watch_updates.empty() && archive.empty()
           && auth_changes.empty();
  }
};

} // namespace quorate::driver
