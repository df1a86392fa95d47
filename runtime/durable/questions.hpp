// The questions that an entity has asked, and whose replies it hasn't handled (ADR 49).
//
// The asking transaction writes a record, and the transaction that handles the reply deletes it. In
// between, a timeout, a cancellation or an erasure may close the question, which makes its reply
// late. An erasure only deletes one key. The questions to entities that it leaves are *orphans*,
// until later transactions withdraw them.
//
// Each timeout is a reminder, but an entity's reminders are written whole. So the timeouts beyond
// a small number are *deferred*: such a timeout gets its reminder when it has become the earliest.
//
// Thread safety: not thread-safe. Complexity: O(log questions) per question; O(questions) for an
// erasure, and for a reply from a host of 0.5.0.
#pragma once

#include "runtime/durable/deferred_replies.hpp"
#include "runtime/durable/group_commit.hpp"
#include "runtime/durable/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

/// Includes the staged changes.
class question_table {
public:
  /// Takes the entity's keys in `folder::open`, in their order. Errors: `malformed`.
  result<void> load(const std::string& prefix, const std::vector<kv::record>& records);

  /// Returns what the handler of `handled` knows.
  question_view view(const delivery& handled) const;
  /// Lists the questions that `outcome.cancels_questions` stands for.
  void list_cancellations(const question_view& before, handler_result& outcome) const;
  /// Checks the limits, and adds the changes of the timeouts to `outcome`. Defers the timeouts
  /// beyond `timers_max`.
  result<void> prepare(const question_view& before, std::uint64_t wall_ms, std::size_t timers_max,
                       handler_result& outcome) const;
  /// Applies a result that `prepare` has accepted. `prefix` is that of the entity's keys.
  void apply(const std::string& prefix, const question_view& before, handler_result& outcome,
             change_set& changes);
  /// Records that a reply has become a dead letter.
  void on_dead_letter(const std::string& prefix, const question_view& before, change_set& changes);

  bool has_deferred_timeouts() const noexcept {
    return !deferred_.empty();
  }
  /// Returns the reminder of the earliest deferred timeout, which the caller has to set, unless a
  /// timeout in `reminders` comes first.
  std::optional<delivery> take_next_timeout(const std::string& prefix,
                                            const reminder_table& reminders, change_set& changes);

  deferred_replies& replies() noexcept {
    return replies_;
  }
  const deferred_replies& replies() const noexcept {
    return replies_;
  }

  /// An abandoned reply counts too, so that the erasure's later transactions end it.
  bool has_orphans() const noexcept {
    return !orphans_.empty() || replies_.first_abandoned() != nullptr;
  }
  /// Closes and withdraws as many orphans as fit into a transaction.
  void withdraw_orphans(const std::string& prefix, change_set& changes);

  /// Estimates the memory.
  std::size_t bytes() const noexcept {
    return bytes_ + replies_.bytes();
  }

private:
  using record_map = std::map<std::string, question_record>;

  bool is_open(const question_record& question) const noexcept {
    return asker_ && asker_->awaits(question);
  }
  record_map::const_iterator find(const kv::envelope& reply) const;
  void count(const record_map::value_type& entry, bool is_added);
  void replace(const std::string& id, std::optional<question_record> next);
  void write(const std::string& prefix, const std::string& id, std::optional<question_record> next,
             change_set& changes);
  void cancel(const std::string& prefix, const std::string& id, change_set& changes);
  void close(const std::string& prefix, const std::string& id, question_record question,
             change_set& changes);
  void set_asker(std::optional<asker_record> next);

  record_map records_; ///< By id.
  std::optional<asker_record> asker_;
  /// Shared with the running handler. Meanwhile the table may be replaced, but isn't changed.
  std::shared_ptr<question_names> names_;
  std::set<std::string> orphans_;
  deferred_replies replies_;
  /// The ids of the open questions with deferred timeouts, by their times and numbers.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::string> deferred_;
  std::size_t timer_count_ = 0; ///< The other open questions with a timeout.
  std::size_t open_count_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_ = 0;
};

} // namespace quorate::durable
