// Who hears which change of the membership next: in order, once, and bounded however slow somebody
// is.
//
// In go the transitions, once each and ascending, and now and then a table that somebody asked for;
// out come events for subscribers, who say when they have taken them. A subscriber hears versions
// that rise by one, or a table and then those behind it. Nothing is kept for one subscriber alone:
// the newest transitions wait for all of them, and whoever has fallen behind them begins again with
// a table.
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

/// Thread safety: none. Complexity, with n subscribers: O(n) for what is new to all of them, a
/// transition or a table; O(log n) for what concerns one, and for each event that is handed over.
class event_feed {
public:
  /// How many transitions are kept for subscribers: as many as the history remembers, and more than
  /// a cluster of the largest target makes when all of its members are replaced; a reader of more
  /// is quicker with the table.
  static constexpr std::size_t buffered_max = 256;
  static constexpr std::size_t in_flight_limit = 1'024; ///< How many events one subscriber may have
                                                        ///< untaken, whatever it asks for.

  using event = std::shared_ptr<const membership_event>;

  struct delivery {
    subscriber_id receiver{};
    event payload;
  };

  void subscribe(subscriber_id id, const subscription_options& options);
  void unsubscribe(subscriber_id id);
  /// The subscriber has taken `count` events.
  void acknowledge(subscriber_id id, std::size_t count);

  /// Adds the next transition. If versions are missing before it, they never come: everybody needs
  /// a table.
  void add(transition change);
  /// Adds the table of some node. It helps those who wait for one, unless it's older than what they
  /// have got, or than what is kept.
  void add(nodes_view table);

  /// True if a subscriber has room for events, and needs a table first.
  bool wants_table() const noexcept {
    return !waiting_.empty();
  }

  /// Returns the events that are to be sent now.
  std::vector<delivery> take();

private:
  struct subscriber {
    std::size_t in_flight_max = 1;
    std::size_t in_flight = 0;
    bool needs_table = false;           ///< The subscriber needs a table before it can go on.
    std::optional<config_version> next; ///< The version of its next event; none: whatever comes
                                        ///< next.
    config_version last_delivered{};

    bool has_capacity() const noexcept {
      return in_flight < in_flight_max;
    }
  };

  config_version oldest() const noexcept;
  void deliver(subscriber_id id, subscriber& x, event payload);
  void deliver_buffered(subscriber_id id, subscriber& state);
  void update_waiting(subscriber_id id, const subscriber& x);

  std::map<subscriber_id, subscriber> subscribers_;
  std::set<subscriber_id> waiting_;          ///< Subscribers that have room, and need a table.
  std::set<subscriber_id> ready_to_deliver_; ///< Subscribers that may have events which `take`
                                             ///< hasn't returned yet.
  std::deque<event> buffered_;               ///< The newest transitions, without gaps.
  config_version newest_{};
  std::vector<delivery> ready_;
};

} // namespace quorate::membership
