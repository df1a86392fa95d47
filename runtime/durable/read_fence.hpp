// Holds the replies that no commit has fenced, until the store confirms that the process still owns
// their shards. The confirmation is a linearizable read that starts after the handlers have run, so
// no later owner had written anything when the requests arrived. It depends on no clock (ADR 48).
//
// One read is in flight, and the replies that arrive meanwhile share the next read.
//
// Thread safety: not thread-safe. Complexity: O(log shards) per reply.
#pragma once

#include "runtime/durable/effects.hpp"
#include "runtime/durable/group_commit.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace quorate::durable {

class read_fence {
public:
  /// Replies are added to `output`, which must outlive this object.
  read_fence(std::string_view set, effects& output) : keys_(set), output_(output) {
    // nop
  }

  void hold(call_id call, const ownership& shard, shared_bytes reply);
  /// Fails the held replies of a shard that the process has released.
  void remove_shard(std::uint32_t shard);

  std::optional<sharding::request> next_request();
  void on_reply(const store_response& response);

  std::size_t held_bytes() const noexcept {
    return held_bytes_;
  }

private:
  struct held_reply {
    call_id call{};
    ownership shard;
    shared_bytes content;
  };

  void finish(held_reply& reply, const error& failure);

  const sharding::shard_keys keys_;
  effects& output_;
  std::deque<held_reply> waiting_;
  std::deque<held_reply> in_flight_;
  std::map<std::uint32_t, std::size_t> steps_by_shard_; ///< Empty unless a read is in flight.
  std::size_t held_bytes_ = 0;
};

} // namespace quorate::durable
