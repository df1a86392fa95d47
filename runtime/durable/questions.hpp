// The questions that an entity has asked, and whose replies it hasn't handled (ADR 49).
//
// The asking transaction writes a record, and the transaction that handles the reply deletes it. In
// between, a timeout, a cancellation or an erasure may close the question, which makes its reply
// late.
//
// Thread safety: not thread-safe. Complexity: O(log questions) per question; O(questions) for an
// erasure, and for a reply from a host of 0.5.0.
#pragma once

#include "runtime/durable/group_commit.hpp"
#include "runtime/durable/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

/// Includes the staged changes.
class question_table {
public:
  /// Takes the entity's keys in `folder::open`, in their order. Errors: `malformed`.
  result<void> load(const std::string& prefix, const std::vector<kv::record>& records);

  /// Returns what the handler of `handled` knows. `has_entity`: the key has a state or reminders.
  question_view view(const delivery& handled, bool has_entity) const;
  /// Checks the limits, and adds the changes of the timeouts to `outcome`.
  result<void> prepare(const question_view& before, std::uint64_t wall_ms,
                       handler_result& outcome) const;
  /// Applies a result that `prepare` has accepted. `prefix` is that of the entity's keys.
  void apply(const std::string& prefix, const question_view& before, handler_result& outcome,
             change_set& changes);
  /// Records that a reply has become a dead letter, which an erasure would delete.
  void on_dead_letter(const std::string& prefix, const question_view& before, change_set& changes);

  /// Estimates the memory.
  std::size_t bytes() const noexcept {
    return bytes_;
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
  void close(const std::string& prefix, const std::string& id, change_set& changes);
  void erase_dead_lettered(const std::string& prefix, std::size_t count_max, change_set& changes);
  void set_asker(std::optional<asker_record> next);

  record_map records_; ///< By id.
  std::optional<asker_record> asker_;
  /// Shared with the running handler. Meanwhile the table may be replaced, but isn't changed.
  std::shared_ptr<question_names> names_;
  std::size_t open_count_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_ = 0;
};

} // namespace quorate::durable
