// Tracks the messages that this node receives from leaders.
#pragma once

#include "messages/raft.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::driver {

/// Summarizes the leader messages received since the node started.
struct leader_contact {
  void record_message(const raft::envelope& m, std::uint64_t now_ms) {
    highest_config_version = m.sender_term == leader_term
                               ? std::max(highest_config_version, m.config)
                             : m.sender_term > leader_term ? m.config
                                                           : highest_config_version;
    leader_term = std::max(leader_term, m.sender_term);
    received_ms = now_ms;
    cluster_has_watchers = m.state.watched;
  }

  quorate::term leader_term{};
  config_version highest_config_version{}; ///< The highest config version seen in `leader_term`.
  std::uint64_t received_ms = 0;
  /// True if the leader reported that a client watches the store on some node.
  bool cluster_has_watchers = false;
};

} // namespace quorate::driver
