// Delivers membership changes to subscribers in order, without duplicates, and with bounded memory
// however slow a subscriber is.
//
// The inputs are transitions, each once and in ascending order, and nodes tables on request. The
// outputs are events, which subscribers acknowledge. A subscriber receives consecutive versions, or
// a table followed by the versions after it. All subscribers share one buffer of recent
// transitions; a subscriber that lags beyond the buffer restarts from a table.
#pragma once

#include "quorate/events.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace quorate::membership {

using subscriber_id = strong<struct subscriber_id_tag, std::uint64_t>;

/// Thread safety: not thread-safe. Complexity, with n subscribers: O(n) per transition or table;
/// O(log n) per operation on one subscriber and per delivered event.
class event_feed {
public:
  /// Maximum number of buffered transitions. Matches the length of the history, and exceeds the
  /// number needed to replace every member of the largest cluster. A subscriber that lags further
  /// receives the whole nodes table instead.
  static constexpr std::size_t buffered_transitions_max = 256;
  /// Upper bound on a subscriber's unacknowledged events, regardless of its options.
  static constexpr std::size_t unacked_events_limit = 1'024;

  using event = std::shared_ptr<const membership_event>;

  struct delivery {
    subscriber_id receiver{};
    event payload;
  };

  void subscribe(subscriber_id id, const subscription_options& options);
  void unsubscribe(subscriber_id id);
  /// Records that the subscriber has processed `count` events.
  void acknowledge(subscriber_id id, std::size_t count);

  /// Adds the next transition. If versions were skipped, all subscribers must resynchronize from a
  /// nodes table.
  void add(transition change);
  /// Records that no more transitions up to `version` will be added. Subscribers that lack any of
  /// them must resynchronize from a nodes table.
  void skip_to(config_version version);
  /// Delivers a nodes table to the subscribers that wait for one. Skips subscribers that have
  /// already seen a newer version, and ignores a table that is too old for the buffered transitions
  /// to continue from.
  void add(nodes_view table);

  /// Returns whether some subscriber can accept events but needs a table first.
  bool needs_nodes_table() const noexcept {
    return !nodes_table_waiters_.empty();
  }

  /// Returns the events that are to be sent now.
  std::vector<delivery> take_deliveries();

private:
  struct subscriber {
    std::size_t unacked_events_max = 1;
    std::size_t unacked_events = 0;
    bool awaits_nodes_table = false;
    /// The config version of the next event to deliver. If unset, delivery starts with the next
    /// transition that is added.
    std::optional<config_version> next_version;
    config_version last_delivered_version{};

    bool has_capacity() const noexcept {
      return unacked_events < unacked_events_max;
    }
  };

  config_version oldest_buffered_version() const noexcept;
  void deliver(subscriber_id id, subscriber& x, event payload);
  void deliver_buffered(subscriber_id id, subscriber& state);
  void update_table_waiters(subscriber_id id, const subscriber& x);

  std::map<subscriber_id, subscriber> subscribers_;
  std::set<subscriber_id> nodes_table_waiters_; ///< Subscribers that can accept events and need a
                                                ///< table.
  /// Subscribers that may have events which `take_deliveries` hasn't returned yet.
  std::set<subscriber_id> subscribers_to_flush_;
  std::deque<event> buffered_transitions_; ///< The newest transitions, without gaps.
  config_version newest_version_{};
  std::vector<delivery> pending_deliveries_;
};

} // namespace quorate::membership
