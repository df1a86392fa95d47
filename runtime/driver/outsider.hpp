// What a node has without a log: a view of its cluster, and the way to the leader. It registers for
// an id, then sends heartbeats, which are answered with newer views.
//
// A replica keeps this up to date from its own log, for the time when it has none any more.
//
// Thread safety: none. Complexity: O(members) for each event.
#pragma once

#include "messages/membership.hpp"
#include "runtime/driver/leader_search.hpp"
#include "runtime/driver/options.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::driver {

class outsider {
public:
  outsider(const options& settings, base::random rng);

  // -- what it knows ------------------------------------------------------------------------------

  const membership::view& view() const noexcept {
    return view_;
  }
  /// Who leads, if it has answered lately. What was known before is good for asking there again,
  /// and nothing to be told as of now.
  node_id leader(std::uint64_t now_ms) const noexcept {
    return search_.has_recent_reply(now_ms) ? view_.leader : node_id{};
  }
  /// Null: it isn't a member, as far as the view says.
  const node_record* find_member(node_id id) const noexcept;
  bool knows_address(const std::string& address) const noexcept;
  /// If the hint's leader is gone, names another member instead: a node without a log hears of the
  /// next leader with its next heartbeat, and members elect it.
  void redirect_if_leader_down(error& hint, node_id self) const;

  // -- events -------------------------------------------------------------------------------------

  /// Takes the view of a leader's answer, if it isn't older. Returns whether the leader waits to
  /// hear that the view has arrived.
  bool adopt_view(const membership::join_reply& response, std::uint64_t now_ms);
  /// As a replica has applied it.
  void set_view(membership::view newest) {
    view_ = std::move(newest);
  }
  void set_leader(node_id leader) noexcept {
    view_.leader = leader;
  }
  /// The connection to the leader has closed.
  void on_leader_disconnected() noexcept {
    disconnected_leader_ = view_.leader;
  }
  /// The node gets another id: nothing is known under that.
  void clear_local_row();

  // -- what it asks of the leader -----------------------------------------------------------------

  leader_search& search() noexcept {
    return search_;
  }
  const leader_search& search() const noexcept {
    return search_;
  }
  membership::register_request registration(const storage::marker& self, boot_number boot) const;
  membership::join_request heartbeat(const storage::marker& self, boot_number boot,
                                     bool has_log) const;

private:
  const options& options_;
  membership::view view_;
  node_id disconnected_leader_{}; ///< Its connection has closed, and no leader has answered since.
  leader_search search_;
};

} // namespace quorate::driver
