// Wakes the evicted entities whose reminders are due (ADR 56).
//
// A *pass* lists all rows of the host's shards that are due before the next pass, page by page, and
// only as fast as the engine takes them. Each pass starts at the time zero, and nothing is stored.
// So a row that is missing for a while, or an entity whose delivery fails, is found again. A
// needless wake-up only costs a load, because the loaded reminders decide what is delivered.
//
// Thread safety: not thread-safe. Memory: two pages of keys.
#pragma once

#include "runtime/durable/agenda.hpp"
#include "runtime/durable/database/context.hpp"
#include "runtime/durable/database/exporter.hpp"

#include <cstdint>
#include <deque>
#include <optional>

namespace quorate::durable {

class reminder_poller {
public:
  /// The references must outlive the poller.
  reminder_poller(database_context& context, const exporter& residents)
    : context_(context),
      residents_(residents) {
    // nop
  }

  /// Starts a new pass. Must follow a new shard or attachment, and a step back of the wall clock.
  void restart();
  /// Returns whether a pass that hasn't started yet finds a row of this due time, in time.
  bool is_distant(std::uint64_t wall_ms) const noexcept {
    return wall_ms > context_.now().wall_ms + 2 * context_.options.poll_interval_ms;
  }

  /// Requests the next page, if it is needed.
  void advance();
  /// Returns the steady time of the next request.
  std::uint64_t due_ms() const noexcept;
  /// Returns the steady time at which `pop` has to be called.
  std::uint64_t next_wakeup_ms() const noexcept;
  /// Removes and returns an entity that is due.
  std::optional<agenda::wakeup> pop();
  /// Like `agenda::oldest`. While the database isn't listed, an unknown entity may be waiting.
  agenda::wakeup oldest() const;

private:
  bool is_active() const noexcept {
    return context_.attached.evicts_reminders() && residents_.has_shards();
  }
  std::uint64_t page_due_ms() const noexcept;
  void on_page(result<database_reply> reply);

  database_context& context_;
  const exporter& residents_;
  std::deque<listed_reminder> listed_;    ///< The earliest first.
  std::optional<reminder_query> pass_;    ///< The request for the next page of the current pass.
  std::uint64_t next_pass_wall_ms_ = 0;   ///< The end of the last pass; zero after a restart.
  std::uint64_t needed_since_ms_ = never; ///< The steady time since which a page is needed.
  bool is_in_flight_ = false;
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable
