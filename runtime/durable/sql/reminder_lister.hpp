// Puts the reminders of passivated entities on the agenda shortly before they are due.
//
// A *pass* lists all entities of a shard that are due before its next pass, page by page, and only
// as fast as the engine wakes them. Each pass starts at the time zero, so an entity whose delivery
// has failed is found again. A needless wake-up only costs a load.
//
// Thread safety: not thread-safe. One request is in flight.
#pragma once

#include "runtime/durable/agenda.hpp"
#include "runtime/durable/sql/context.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace quorate::durable::sql {

class reminder_lister {
public:
  /// The references must outlive the lister.
  reminder_lister(context& shared, agenda& wakeups) noexcept : context_(shared), agenda_(wakeups) {
    // nop
  }

  /// Starts a new pass. Must follow a recovery of the shard, and a step back of the wall clock.
  void restart(std::uint32_t shard) {
    passes_[shard] = {};
    context_.set_changed();
  }
  /// Returns whether a pass that hasn't started yet finds a reminder of this due time, in time.
  bool is_distant(std::uint64_t wall_ms) const noexcept {
    return wall_ms > context_.now().wall_ms + 2 * context_.options.poll_interval_ms;
  }

  /// Returns whether listed reminders are overdue. Their wake-ups come before the next page.
  bool has_backlog() const noexcept {
    return agenda_.earliest_reminder_ms() <= std::min(listed_until_ms_, context_.now().wall_ms);
  }

  /// Both ignore the backlog.
  void advance();
  std::uint64_t due_ms() const;

private:
  struct pass {
    std::uint64_t until_ms = 0;          ///< The wall time at which the next pass starts.
    std::optional<std::string> cursor{}; ///< Set while the pass has further pages.
    bool is_in_flight = false;
  };

  std::uint64_t due_ms(std::uint32_t shard, const pass& next) const;
  void on_page(std::uint32_t shard, std::uint64_t limit, due_page page);

  context& context_;
  agenda& agenda_;
  std::map<std::uint32_t, pass> passes_; ///< By shard. Only those of current shards count.
  bool is_in_flight_ = false;
  std::uint64_t listed_until_ms_ = 0; ///< The latest due time in the last reply.
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable::sql
