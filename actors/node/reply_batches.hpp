// Replies to clients, sent in batches.
#pragma once

#include "actors/framework/signals.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_control_block.hpp>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace quorate::actors {

/// Groups replies by receiving actor, because a batch costs little more to send than a single
/// reply.
///
/// Thread safety: not thread-safe. Complexity: O(receivers) per reply; there are few receivers.
class reply_batches {
public:
  /// Reserves space for `expected` replies in each batch, because moving replies is expensive.
  explicit reply_batches(std::size_t expected = 0) : expected_replies_(expected) {
    // nop
  }

  void add(const caf::strong_actor_ptr& to, client_reply&& reply) {
    const auto found = std::find_if(batches_.begin(), batches_.end(),
                                    [&](const batch& x) { return x.receiver == to; });
    auto& replies = found != batches_.end() ? found->replies : begin_batch(to);
    replies.all.push_back(std::move(reply));
  }

  bool empty() const noexcept {
    return batches_.empty();
  }

  template <class Actor>
  void send_batches(Actor& from) {
    for (auto& each : batches_)
      from.send(caf::actor_cast<caf::actor>(each.receiver), std::move(each.replies));
    batches_.clear();
  }

private:
  struct batch {
    caf::strong_actor_ptr receiver;
    client_replies replies;
  };

  client_replies& begin_batch(const caf::strong_actor_ptr& to) {
    auto& out = batches_.emplace_back(batch{to, {}}).replies;
    out.all.reserve(expected_replies_);
    return out;
  }

  std::size_t expected_replies_;
  std::vector<batch> batches_;
};

} // namespace quorate::actors
