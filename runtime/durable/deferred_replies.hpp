// The replies that an entity owes, because their handlers have left them to questions (ADR 65).
//
// A deferred reply is *abandoned* if none of its questions is open, so that no handler can send it.
//
// Thread safety: not thread-safe. Complexity: O(log replies) per call.
#pragma once

#include "runtime/durable/group_commit.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace quorate::durable {

/// Includes the staged changes. A reply's id is unique among the keys of its entity's questions.
class deferred_replies {
public:
  using shared_reply = std::shared_ptr<const deferred_reply>;

  void load(const std::string& id, deferred_reply stored);
  /// Follows an open question that comes or goes. The reply needn't be loaded yet.
  void count_question(const std::string& id, bool is_added);
  /// Precedes a new count of all questions.
  void forget_questions();

  /// `prefix` is that of the entity's questions.
  void add(const std::string& prefix, const std::string& id, deferred_reply added,
           change_set& changes);
  /// Deletes a reply that exists, and returns it.
  shared_reply take(const std::string& prefix, const std::string& id, change_set& changes);

  /// These three return null if there is none.
  shared_reply find(const std::string& id) const;
  const std::string* find_request(const std::string& idempotency_key) const;
  const std::string* first_abandoned() const noexcept {
    return abandoned_.empty() ? nullptr : &*abandoned_.begin();
  }
  bool is_abandoned(const std::string& id) const {
    return abandoned_.contains(id);
  }

  /// Estimates the memory.
  std::size_t bytes() const noexcept {
    return bytes_;
  }

private:
  std::map<std::string, shared_reply> by_id_;
  std::map<std::string, std::string> request_ids_;     ///< By idempotency key.
  std::map<std::string, std::size_t> question_counts_; ///< By id; never zero.
  std::set<std::string> abandoned_;
  std::size_t bytes_ = 0;
};

} // namespace quorate::durable
