// Moves tasks into and out of the entities' mailboxes: counts the memory of requests, looks up
// their idempotency keys, and sends their replies.
//
// Thread safety: not thread-safe. Complexity: O(log idempotency keys) per task.
#pragma once

#include "runtime/durable/activation.hpp"
#include "runtime/durable/entity_reader.hpp"
#include "runtime/durable/operator/call_history.hpp"
#include "runtime/durable/read_fence.hpp"

#include <cstddef>
#include <list>

namespace quorate::durable {

class mailboxes {
public:
  /// All references must outlive this object.
  mailboxes(entity_reader& reader, read_fence& fence, call_history& history, effects& output)
    : reader_(reader),
      fence_(fence),
      history_(history),
      effects_(output) {
    // nop
  }

  /// Accounts for a request that enters the mailbox, and looks up its idempotency key.
  void admit(activation& entity, const task& request);
  /// Replaces the reply that a request gets after its commit.
  void set_reply(task& request, shared_bytes reply);
  /// Lets the requests with that key find a reply that `sender` is about to store.
  static void hold_reply(activation& entity, task& sender, const std::string& idempotency_key,
                         shared_bytes stored);
  /// Ends that, because the changes of `sender` are decided or discarded.
  static void release_replies(activation& entity, task& sender);
  /// `tasks` belong to the entity.
  task remove_first(activation& entity, std::list<task>& tasks);
  /// Removes the first of `tasks`, and sends `reply` if that task is a request.
  void complete(activation& entity, std::list<task>& tasks, result<shared_bytes> reply);

  /// Estimates the memory of the admitted requests and of their replies.
  std::size_t request_bytes() const noexcept {
    return request_bytes_;
  }

private:
  entity_reader& reader_;
  read_fence& fence_;
  call_history& history_;
  effects& effects_;
  std::size_t request_bytes_ = 0;
};

} // namespace quorate::durable
