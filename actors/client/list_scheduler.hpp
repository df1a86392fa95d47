// Applies a client's `list_budget` to its range reads.
#pragma once

#include "runtime/client/list_budget.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::api {

/// Thread safety: all methods may be called from any thread.
class list_scheduler {
public:
  using list_id = client_side::list_budget::list_id;

  /// Accounts for a page, and registers the list if `id` is zero. Returns false if the list must
  /// wait. Then `discard_pages` has been called, and a later `finish` calls `restart`.
  template <class Discard>
  bool add_page(list_id& id, std::size_t bytes, const Discard& discard_pages,
                std::function<void()> restart) {
    const std::lock_guard guard{mutex_};
    if (id == 0)
      id = budget_.add_list();
    if (budget_.add_page(id, bytes))
      return true;
    discard_pages();
    restart_of_.emplace(id, std::move(restart));
    return false;
  }

  void finish(list_id id, bool has_timed_out) {
    std::vector<std::function<void()>> restarts;
    {
      const std::lock_guard guard{mutex_};
      for (const auto next : budget_.finish(id, has_timed_out))
        restarts.push_back(std::move(restart_of_.extract(next).mapped()));
    }
    for (const auto& restart : restarts)
      restart();
  }

private:
  static constexpr std::size_t capacity_bytes = std::size_t{64} << 20;

  std::mutex mutex_;
  client_side::list_budget budget_{capacity_bytes};
  std::map<list_id, std::function<void()>> restart_of_;
};

} // namespace quorate::api
