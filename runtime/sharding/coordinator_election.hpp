// Elects a shard set's coordinator, which is the oldest member. The two oldest members that can own
// shards act as standby coordinators, unless they are the coordinator. Each member watches at most
// two older members, so a departure wakes few processes, however large the set is.
//
// Thread safety: not thread-safe. Complexity: O(1) per event.
#pragma once

#include "messages/watch.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/client/watch_client.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sharding {

class coordinator_election {
public:
  /// `members` is the prefix of the member keys.
  coordinator_election(kv::key_range members, bool can_own_shards)
    : members_(std::move(members)),
      can_own_shards_(can_own_shards) {
    // nop
  }

  /// Sets the revision at which this process joined, or zero if it isn't a member.
  void set_join_revision(revision joined);

  std::optional<request> next_request(std::uint64_t now_ms);
  void on_reply(store_response response, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  /// An older member whose departure may change this member's role. Offers the same watch interface
  /// as `range_cache`.
  struct predecessor {
    std::string key;
    revision watch_from_revision{};
    std::uint64_t generation = 0;

    std::uint64_t watch_generation() const noexcept {
      return generation;
    }
    kv::watch_begin watch_request() const;
  };
  static constexpr std::size_t watched_predecessors_max = 2;
  /// Returns the watched predecessor at `index`, or null if there is none.
  const predecessor* watched_predecessor(std::size_t index) const noexcept {
    return state_ == state::watching_predecessors && index < watched_predecessors_.size()
             ? &watched_predecessors_[index]
             : nullptr;
  }
  void on_watch_event(const client_side::watch_notification& event);

  bool is_coordinator() const noexcept {
    return state_ == state::elected;
  }
  bool is_standby() const noexcept {
    return is_standby_;
  }

private:
  enum class state { not_member, role_unknown, watching_predecessors, elected };

  kv::key_range members_;
  bool can_own_shards_;
  bool is_standby_ = false;
  retry_backoff backoff_;
  state state_ = state::not_member;
  revision join_revision_{};
  /// The value of `join_revision_` when the in-flight query was sent, or zero if none is in flight.
  revision queried_join_revision_{};
  std::vector<predecessor> watched_predecessors_;
  std::uint64_t last_watch_generation_ = 0;
};

} // namespace quorate::sharding
