// The watches of one connection that this process's node can't serve, because it has no log: its
// leader serves them, and this end passes on what both say, under ids of its own.
//
// Thread safety: none; one owner. Complexity: O(log watches) for each call and each piece of news.
#pragma once

#include "messages/watch.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace quorate::wire {

/// Ids from here on are of watches that are forwarded. No client of a process comes so far.
inline constexpr kv::watch_id first_forwarded_watch{std::uint64_t{1} << 63};

constexpr bool is_forwarded(kv::watch_id id) noexcept {
  return id.value >= first_forwarded_watch.value;
}

class forwarded_watches {
public:
  /// By address.
  using requests_by_address = std::map<std::string, kv::watch_calls>;

  /// Takes what is for nodes elsewhere out of what the other end says.
  requests_by_address take_forwarded(kv::watch_calls& batch);

  struct forwarded_start {
    std::string address;
    kv::watch_begin request;
  };
  /// The watch that begins at the leader because this process's node has told this; none: it is for
  /// the other end. `as`: an id that no other watch of this process has.
  std::optional<forwarded_start> forward_if_refused(const kv::watch_notification& update,
                                                    kv::watch_id remote_id);

  /// Gives what a node elsewhere has told the other end's id. False: that doesn't want to know it.
  bool translate(kv::watch_notification& update);

  /// The other end is gone: ends them all.
  requests_by_address cancel_all();

private:
  struct remote_watch {
    std::string address;
    kv::watch_id remote_id{};
  };

  void remove(kv::watch_id id);

  std::map<kv::watch_id, kv::watch_begin> pending_; ///< Of this process's node, which hasn't
                                                    ///< answered.
  std::map<kv::watch_id, remote_watch> forwarded_;  ///< By the other end's ids,
  std::map<kv::watch_id, kv::watch_id> client_ids_; ///< and those by the ids that are used there.
};

} // namespace quorate::wire
