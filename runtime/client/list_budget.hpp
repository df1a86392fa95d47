// Bounds the memory of the multi-page range reads that one client assembles at the same time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace quorate::client_side {

/// A list is a range read with several pages. The list that has run longest may have any size, and
/// the other lists share the capacity. A list that doesn't fit discards its pages and waits.
/// Waiting lists start again in the order of their arrival.
class list_budget {
public:
  using list_id = std::uint64_t;

  explicit list_budget(std::size_t capacity_bytes) : capacity_bytes_(capacity_bytes) {
    // nop
  }

  /// Registers a list. `finish` must be called for it exactly once, while the list isn't waiting.
  list_id add_list() noexcept {
    return ++last_id_;
  }

  /// Returns false if the list must discard its pages, and wait until `finish` returns its id.
  bool add_page(list_id id, std::size_t bytes);

  /// Returns the waiting lists that must start again. After a timeout these are all waiting lists,
  /// so that their timeouts run concurrently.
  std::vector<list_id> finish(list_id id, bool has_timed_out);

private:
  void stop_running(list_id id);

  const std::size_t capacity_bytes_;
  list_id last_id_ = 0;
  list_id unlimited_id_ = 0;                ///< Zero if no list is running.
  std::map<list_id, std::size_t> bytes_of_; ///< The other running lists.
  std::size_t used_bytes_ = 0;              ///< The sum of `bytes_of_`.
  std::set<list_id> waiting_;
};

} // namespace quorate::client_side
