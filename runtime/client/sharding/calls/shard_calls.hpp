// A process's outgoing and incoming calls for one shard set. Calls to its own shards bypass the
// network.
//
// Thread safety: not thread-safe. Complexity: as `outbound_calls` and `inbound_calls`.
#pragma once

#include "runtime/client/sharding/calls/inbound_calls.hpp"
#include "runtime/client/sharding/calls/outbound_calls.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

class shard_calls {
public:
  /// `process` is the name of this process.
  shard_calls(outbound_options outbound, inbound_options inbound, std::string process)
    : outbound_(std::move(outbound)),
      inbound_(std::move(inbound)),
      process_(std::move(process)) {
    // nop
  }

  /// Sets a shard's owner. Use this instead of `outbound_calls::set_owner`, so that calls to this
  /// process's own shards bypass the network.
  void set_owner(std::uint32_t number, std::optional<owner_endpoint> owner, std::uint64_t now_ms);

  outbound_calls& outbound() noexcept {
    return outbound_;
  }
  inbound_calls& inbound() noexcept {
    return inbound_;
  }

  // -- effects --------------------------------------------------------------------------------------

  struct effects {
    std::vector<owner_endpoint> connections_to_open;
    std::vector<outbound_calls::outgoing_call> calls_to_send;
    std::vector<outbound_calls::completed_call> completed_calls;
    std::vector<reachability_change> reachability_changes;
    std::vector<drained_shard> drained_shards;
    std::vector<inbound_calls::outgoing_reply> replies;
    std::vector<inbound_calls::outgoing_refusal> refusals;
  };
  effects take_effects(std::uint64_t now_ms);
  void tick(std::uint64_t now_ms) {
    inbound_.tick(now_ms);
    outbound_.tick(now_ms);
  }
  std::uint64_t due_ms() const {
    return std::min(outbound_.due_ms(), inbound_.due_ms());
  }

private:
  bool route_effects(effects& out, std::uint64_t now_ms);

  outbound_calls outbound_;
  inbound_calls inbound_;
  const std::string process_;
};

} // namespace quorate::calls
