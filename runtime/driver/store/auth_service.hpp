// Enforces auth on a node (docs/internals/adr/0030). `auth::authorizer` evaluates permissions; this
// service decides when the node's auth state can be trusted, and keeps exposed ports out of a
// cluster with auth. A port is exposed if it has no TLS and other machines can reach it.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/store/exposed_peers.hpp"
#include "runtime/driver/store/store_context.hpp"

#include <cstdint>
#include <optional>

namespace quorate::driver {

class auth_service {
public:
  enum class approval : std::uint8_t {
    provisional, ///< Every replica must authorize the write again when it applies the entry.
    definitive,  ///< No earlier entry can change the decision.
  };

  explicit auth_service(store_context node) : node_(node) {}

  // -- authorization ------------------------------------------------------------------------------

  /// Returns false while the applied state may allow more than the cluster did when this node last
  /// served a request: during the replay after a restart, and while a new replica catches up to its
  /// own admission, which replays the time before auth was enabled.
  bool can_authorize_locally(const principal& caller) const;

  bool may_use_session(const principal& caller, kv::session_id session) const;

  /// Authorizes a write before it is proposed. A retry is always approved, because its session has
  /// the cached reply regardless of later auth changes.
  result<approval> authorize_write(const std::optional<kv::write_id>& id,
                                   const kv::command& command, const principal& caller);

  /// Returns why the caller may not change the membership, or `none`.
  error check_operator(const principal& caller) const;

  // -- auth changes -------------------------------------------------------------------------------

  /// Returns why this node can't propose the change for any caller, or `none`.
  error check_change(const auth::change& change) const;

  void on_change_proposed(log_index index) noexcept {
    last_proposed_change_ = index;
  }

  /// Returns whether the applied auth state has changed since the last call.
  bool take_applied_change() noexcept;

  void on_log_dropped() noexcept;

  // -- auth without TLS ---------------------------------------------------------------------------

  /// Returns true if the message must be dropped because its sender can't enforce auth. The sender
  /// is notified.
  bool reject_if_exposed(const node_mail& incoming);

  /// Returns whether the node must halt because its port is exposed and auth is enabled. Call it
  /// after applying entries.
  bool detect_exposed_port();

private:
  error check_can_enable() const;
  error check_no_port_is_exposed() const;

  store_context node_;
  exposed_peers exposed_peers_;
  std::uint64_t seen_revision_ = 0; ///< The auth revision at the last `take_applied_change`.
  log_index last_proposed_change_{};
};

} // namespace quorate::driver
