// A process's outgoing and incoming calls for one shard set. Calls to its own shards bypass the
// network. A call that the process relays is an incoming call that becomes an outgoing call.
//
// Thread safety: not thread-safe. Complexity: as `outbound_calls` and `inbound_calls`.
#pragma once

#include "runtime/sharding/calls/inbound_calls.hpp"
#include "runtime/sharding/calls/outbound_calls.hpp"
#include "runtime/sharding/known_owners.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

/// Returns where the calls to an owner are sent.
std::optional<owner_endpoint> endpoint_of(const std::optional<sharding::known_owner>& owner);

class shard_calls {
public:
  /// `process` is the name of this process.
  shard_calls(outbound_options outbound, inbound_options inbound, std::string process)
    : layout_(inbound.layout),
      outbound_(std::move(outbound)),
      inbound_(std::move(inbound)),
      process_(std::move(process)) {
    // nop
  }

  /// Sets a shard's owner. Use this instead of `outbound_calls::set_owner`, so that calls to this
  /// process's own shards bypass the network.
  void set_owner(std::uint32_t number, std::optional<owner_endpoint> owner, std::uint64_t now_ms);

  /// Use these two instead of the methods of `inbound_calls`, so that calls are relayed.
  void on_request(caller_id caller, wire::call_id id, request content, std::uint64_t now_ms);
  void on_disconnect(caller_id caller);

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
    std::vector<cancelled_call> cancelled_calls;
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
  void on_cancellation(caller_id caller, const request& notice, std::uint64_t now_ms);
  bool route_effects(effects& out, std::uint64_t now_ms);
  void take_relayed_calls(std::vector<outbound_calls::completed_call>& completed);
  void reply_to_relayed_call(caller_id caller, wire::call_id id, result<shared_bytes> outcome);

  const sharding::shard_layout layout_;
  outbound_calls outbound_;
  inbound_calls inbound_;
  const std::string process_;
  /// The caller and its id of each relayed call, by the id of the outgoing call.
  std::map<wire::call_id, std::pair<caller_id, wire::call_id>> relayed_calls_;
  std::vector<inbound_calls::outgoing_reply> relayed_replies_;
};

} // namespace quorate::calls
