// The questions that wait for a change of an active entity (ADR 51).
//
// Such a question is *parked* at the end of its inbox. After a change or a load it is *due*, until
// its handler has run again. The store doesn't record which questions are due, so a crash loses no
// wake-up. An `erasure_notice` is kept like the youngest question.
//
// Of the questions in a *line*, only the oldest becomes due by a change or by its time. The next
// becomes due when the oldest leaves the line.
//
// Thread safety: not thread-safe. Complexity: O(log questions) per question that changes.
#pragma once

#include "runtime/durable/effects.hpp"
#include "runtime/durable/records.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace quorate::durable {

/// Orders an entity's waiting requests and questions: the wall time at which the sender began to
/// wait, and the order in which this process has parked them. The latter is zero after a load.
using waiter_age = std::pair<std::uint64_t, std::uint64_t>;

/// Includes the staged changes. A question is identified by its store key.
class parked_questions {
public:
  struct question {
    delivery content;
    waiter_age age{};
    revision stored_at{}; ///< Zero if the handler has run since the load.
    std::string line{};   ///< Empty outside a line.
  };
  using due_question = std::pair<waiter_age, std::string>;

  void load(const kv::record& stored);
  /// Adds a question, which becomes due at the steady time `until_ms` at the latest. A question
  /// that is parked again keeps its age.
  void park(const std::string& key, delivery content, std::uint64_t order, std::uint64_t until_ms,
            const std::string& line = {});
  void erase(const std::string& key);
  /// Makes the questions due whose time has come; with `never`, all that a change wakes.
  void wake(std::uint64_t now_ms);

  const question* find(const std::string& key) const;
  /// Returns the oldest due question, or null.
  const due_question* first_due() const {
    return due_.empty() ? nullptr : &*due_.begin();
  }
  /// Returns when the next question is due: zero if any is due now, or `never`. O(questions).
  std::uint64_t due_ms() const;
  bool has_erasure_notice() const;

  std::size_t size() const noexcept {
    return questions_.size();
  }
  /// Estimates the memory.
  std::size_t bytes() const noexcept {
    return bytes_;
  }

private:
  question& add(const std::string& key, delivery content, std::uint64_t order);
  void leave_line(const std::string& key, question& leaving);

  std::map<std::string, question> questions_;
  std::set<due_question> due_;
  /// The keys that a change makes due, with their `until_ms`.
  std::map<std::string, std::uint64_t> sleeping_;
  std::map<std::string, std::set<due_question>> lines_; ///< No line is empty.
  std::size_t bytes_ = 0;
};

/// Returns the value of `set_keys::erasure_notice`.
delivery erasure_notice();

// A question that is both parked and closed is withdrawn by a message to its receiver. The asker
// and the receiver each add one of these blocks, and that of the later transaction sends the
// message.

kv::txn_block withdraw_if_parked(const question_record& closed);
kv::txn_block withdraw_if_closed(const kv::envelope& question, const std::string& receiver_set,
                                 const std::string& receiver, std::string_view inbox_id);

} // namespace quorate::durable
