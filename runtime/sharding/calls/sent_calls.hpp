// The caller's side of the closing handshake: the unanswered calls of one connection, numbered in
// the order in which they were sent.
//
// Thread safety: not thread-safe. Complexity: O(log calls) per call.
#pragma once

#include "messages/wire.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::calls {

class sent_calls {
public:
  void on_sent(wire::call_id id) {
    positions_.insert_or_assign(positions_.end(), id, sent_count_++);
  }
  /// Records a reply or a refusal.
  void on_answered(wire::call_id id) {
    positions_.erase(id);
  }
  bool empty() const noexcept {
    return positions_.empty();
  }
  /// Returns a refusal for each call that the owner never read, given the number of calls that it
  /// had read when it closed the connection.
  std::vector<wire::call_refused> refuse_unread(std::uint64_t received_count) const;

private:
  std::map<wire::call_id, std::uint64_t> positions_;
  std::uint64_t sent_count_ = 0;
};

} // namespace quorate::calls
