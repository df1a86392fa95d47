// A FIFO queue of pending node registrations.
#pragma once

#include "messages/membership.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace quorate::membership {

struct waiting_registration {
  std::string reply_to;
  register_request request;
};

/// Deduplicates retries: a node that repeats its request keeps its position. Otherwise the retries
/// of many waiting nodes would multiply the queue.
///
/// Thread safety: not thread-safe. Complexity: O(log nodes).
class registration_queue {
public:
  /// Returns false if the same registration is already queued.
  bool push_back(waiting_registration registration) {
    if (const auto known = requesters_.find(registration.request.storage);
        known != requesters_.end() && known->second == requester_of(registration))
      return false;
    requesters_[registration.request.storage] = requester_of(registration);
    queue_.push_back(std::move(registration));
    return true;
  }
  /// Returns a previously taken registration to the front of the queue.
  void push_front(waiting_registration x) {
    requesters_[x.request.storage] = requester_of(x);
    queue_.push_front(std::move(x));
  }

  /// Returns the node that has waited longest. The queue mustn't be empty.
  const waiting_registration& front() const {
    return queue_.front();
  }
  waiting_registration take_front() {
    auto out = std::move(queue_.front());
    queue_.pop_front();
    requesters_.erase(out.request.storage);
    return out;
  }

  bool empty() const noexcept {
    return queue_.empty();
  }
  std::size_t size() const noexcept {
    return queue_.size();
  }
  /// Takes all nodes out of the queue.
  std::deque<waiting_registration> take_all() {
    requesters_.clear();
    return std::exchange(queue_, {});
  }

private:
  /// The node's name and reply address.
  using requester = std::pair<std::string, std::string>;
  static requester requester_of(const waiting_registration& x) {
    return {x.request.name, x.reply_to};
  }

  std::deque<waiting_registration> queue_;
  /// The requester of the latest queued registration for each storage id.
  std::map<storage_id, requester> requesters_;
};

} // namespace quorate::membership
