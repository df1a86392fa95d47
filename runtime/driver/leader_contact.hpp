// Tracks the messages that this node receives from leaders.
#pragma once

#include "messages/raft.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::driver {

/// Summarizes the leader messages received since the node started.
struct leader_contact {
  void add(const raft::envelope& m, std::uint64_t now_ms) {
    config = m.sender_term == leader_term  ? std::max(config, m.config)
             : m.sender_term > leader_term ? m.config
                                           : config;
    leader_term = std::max(leader_term, m.sender_term);
    received_ms = now_ms;
    watched = m.state.watched;
  }

  quorate::term leader_term{};
  config_version config{}; ///< The highest config version seen in `leader_term`.
  std::uint64_t received_ms = 0;
  bool watched = false; ///< The leader retains history for a watcher on some node.
};

} // namespace quorate::driver
