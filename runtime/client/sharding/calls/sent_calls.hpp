// The caller's side of the closing handshake: the unanswered calls of one connection, numbered in
// the order in which they were sent.
//
// Thread safety: not thread-safe. Complexity: O(1) per call.
#pragma once

#include "messages/wire.hpp"

#include <cstdint>
#include <unordered_map>
#include <vector>

namespace quorate::calls {

class sent_calls {
public:
  void on_sent(wire::call_id id) {
    positions_[id.value] = sent_count_++;
  }
  /// Records a reply or a refusal.
  void on_answered(wire::call_id id) {
    positions_.erase(id.value);
  }
  bool empty() const noexcept {
    return positions_.empty();
  }
  /// Returns a refusal for each call that the owner never read, given the number of calls that it
  /// had read when it closed the connection.
  std::vector<wire::call_refused> refuse_unread(std::uint64_t received_count) const;

private:
  std::unordered_map<std::uint64_t, std::uint64_t> positions_; ///< By call id.
  std::uint64_t sent_count_ = 0;
};

} // namespace quorate::calls
