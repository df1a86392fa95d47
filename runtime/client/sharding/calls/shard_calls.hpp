// All calls of one process that have to do with one set of shards: those that it makes, and those
// that it handles. What it asks of itself doesn't leave it.
//
// Thread safety: none; one owner. Complexity: as `outbound_calls` and `inbound_calls`.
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
  /// `process`: the name of this one.
  shard_calls(outbound_options outbound, inbound_options inbound, std::string process)
    : made_(std::move(outbound)),
      handled_(std::move(inbound)),
      process_(std::move(process)) {
    // nop
  }

  /// Replaces `outbound_calls::on_holder`: calls to this process's own shards need no connection.
  void on_holder(std::uint32_t number, std::optional<holder> has, std::uint64_t now_ms);

  outbound_calls& outbound() noexcept {
    return made_;
  }
  inbound_calls& inbound() noexcept {
    return handled_;
  }

  // -- effects --------------------------------------------------------------------------------------

  struct effects {
    std::vector<holder> connect;
    std::vector<outbound_calls::outgoing> sent;
    std::vector<outbound_calls::finished> ended;
    std::vector<reachability> reachable;
    std::vector<drained_shard> drained;
    std::vector<inbound_calls::answered> answers;
    std::vector<inbound_calls::refused> refusals;
  };
  effects take_effects(std::uint64_t now_ms);
  void tick(std::uint64_t now_ms) {
    handled_.tick(now_ms);
    made_.tick(now_ms);
  }
  std::uint64_t due_ms() const {
    return std::min(made_.due_ms(), handled_.due_ms());
  }

private:
  bool pass_on(effects& to, std::uint64_t now_ms);

  outbound_calls made_;
  inbound_calls handled_;
  const std::string process_;
};

} // namespace quorate::calls
