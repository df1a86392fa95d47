// Selects the oldest open questions and overdue deliveries among the records of sets.
//
// Thread safety: not thread-safe. Complexity: O(log limit) per record.
#pragma once

#include "quorate/durable/oldest_work.hpp"
#include "messages/txn.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace quorate::durable {

/// Keeps the `limit` oldest elements, and counts all. An unknown age counts as the oldest.
void add_work(work_list& list, unfinished_work added, std::size_t limit);

class work_finder {
public:
  /// Adds to `out`, which must outlive the finder.
  work_finder(oldest_work& out, std::size_t limit, std::uint64_t wall_ms) noexcept
    : out_(out),
      limit_(limit),
      wall_ms_(wall_ms) {
    // nop
  }

  /// Takes the records of `folder::open`, `inbox` or `reminders`, in the order of their keys.
  void add(const std::string& set, const set_keys& keys, folder kind, const kv::record& record);

private:
  void add_question(unfinished_work work, const kv::record& record);
  void add_delivery(unfinished_work work, const delivery& late, std::uint64_t since_ms);
  std::optional<std::uint64_t> age_of(std::uint64_t since_ms) const noexcept;

  oldest_work& out_;
  const std::size_t limit_;
  const std::uint64_t wall_ms_;
  // These describe the entity of the previous record:
  std::string entity_prefix_;
  std::optional<asker_record> asker_;
  bool has_delivery_ = false;
};

} // namespace quorate::durable
