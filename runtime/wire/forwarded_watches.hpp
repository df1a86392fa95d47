// Tracks a connection's watches that the local node can't serve because it has no log. They are
// forwarded to the leader under new ids, and messages are relayed in both directions.
//
// Thread safety: not thread-safe. Complexity: O(log watches) per request or update.
#pragma once

#include "messages/watch.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace quorate::wire {

/// Ids of forwarded watches start at this value, so that they never collide with the ids of local
/// clients' watches.
inline constexpr kv::watch_id first_forwarded_watch_id{std::uint64_t{1} << 63};

constexpr bool is_forwarded(kv::watch_id id) noexcept {
  return id.value >= first_forwarded_watch_id.value;
}

class forwarded_watches {
public:
  /// Watch requests, grouped by destination address.
  using requests_by_address = std::map<std::string, kv::watch_request_batch>;

  /// Removes the requests for forwarded watches from `batch`, and returns them with translated ids.
  requests_by_address extract_forwarded_requests(kv::watch_request_batch& batch);

  struct forwarded_watch_request {
    std::string address;
    kv::watch_begin request;
  };
  /// If `update` is the local node's `not_leader` refusal of a new watch, returns the request to
  /// send to the leader. Otherwise the update is for the client. `remote_id` must be unique in this
  /// process.
  std::optional<forwarded_watch_request> forward_if_refused(const kv::watch_notification& update,
                                                            kv::watch_id remote_id);

  /// Excludes the forwarded watches from a progress mark of the local node, which doesn't know
  /// their progress. The client would otherwise resume them after events that it never received.
  void exclude_from(kv::watch_mark& mark) const;

  /// Rewrites a remote node's update to the client's watch id. Returns false if the update should
  /// be dropped.
  bool translate_to_client_id(kv::watch_notification& update);

  /// Returns requests that cancel all forwarded watches, for when the client disconnects.
  requests_by_address cancel_all();

private:
  struct remote_watch {
    std::string address;
    kv::watch_id remote_id{};
  };

  void remove(kv::watch_id id);

  /// Watch requests that await the local node's reply.
  std::map<kv::watch_id, kv::watch_begin> awaiting_local_reply_;
  /// The watches that other nodes serve, keyed by the client's watch id.
  std::map<kv::watch_id, remote_watch> remote_watches_;
  std::map<kv::watch_id, kv::watch_id> client_watch_ids_; ///< Maps remote ids to the client's ids.
};

} // namespace quorate::wire
