// The questions that wait for a change of an active entity (ADR 51).
//
// Such a question is *parked* at the end of its inbox. After a change or a load it is *due*, until
// its handler has run again. The store doesn't record which questions are due, so a crash loses no
// wake-up. The questions that became due together form a *round*, and rounds run in their order.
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

/// Includes the staged changes. A question is identified by its store key.
class parked_questions {
public:
  /// The round of the loaded questions.
  static constexpr std::uint64_t first_round = 1;

  struct question {
    delivery content;
    revision stored_at{};    ///< Zero if this activation has parked the question.
    std::uint64_t round = 0; ///< Zero unless the question is due.
  };

  void load(const kv::record& stored);
  /// Adds or replaces a question, which becomes due at the steady time `until_ms` at the latest.
  void park(const std::string& key, delivery content, std::uint64_t until_ms);
  void erase(const std::string& key);

  /// Makes the questions due whose time has come; with `never`, all questions.
  void wake(std::uint64_t now_ms);
  std::uint64_t last_round() const noexcept {
    return last_round_;
  }

  const question* find(const std::string& key) const;
  /// Returns the key of the first due question up to that round, or null.
  const std::string* first_due(std::uint64_t round_max = UINT64_MAX) const;
  /// Returns when the next question is due: zero if any is due now, or `never`. O(questions).
  std::uint64_t due_ms() const;

  std::size_t size() const noexcept {
    return questions_.size();
  }
  /// Estimates the memory.
  std::size_t bytes() const noexcept {
    return bytes_;
  }

private:
  void add(const std::string& key, question added);

  std::map<std::string, question> questions_;
  std::set<std::pair<std::uint64_t, std::string>> due_; ///< The rounds and the keys.
  std::map<std::string, std::uint64_t> sleeping_;       ///< The other keys, with their `until_ms`.
  std::uint64_t last_round_ = first_round;
  std::size_t bytes_ = 0;
};

// A question that is both parked and closed is withdrawn by a message to its receiver. The asker
// and the receiver each add one of these blocks, and that of the later transaction sends the
// message.

kv::txn_block withdraw_if_parked(const question_record& closed);
kv::txn_block withdraw_if_closed(const kv::envelope& question, const std::string& receiver_set,
                                 const std::string& receiver, std::string_view inbox_id);

} // namespace quorate::durable
