// Fetches chunks for readers from the local disk, or else from the other members one at a time.
// Also serves the chunk requests of other members.
#pragma once

#include "messages/archive.hpp"
#include "runtime/kv/archive/archive.hpp"
#include "runtime/kv/archive/chunk.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <variant>
#include <vector>

namespace quorate::kv {

/// Searches for archive chunks. Runs at most `concurrent_searches_max` searches at a time, in
/// request order.
///
/// Thread safety: not thread-safe. Complexity: O(log requested positions), and O(bytes) per chunk.
class chunk_search {
public:
  /// Maximum number of concurrent searches. The limit is low so that chunk reads barely delay log
  /// syncs.
  static constexpr std::size_t concurrent_searches_max = 2;
  /// Maximum number of queued chunk requests from other members: enough for all members to search
  /// concurrently.
  static constexpr std::size_t peer_requests_max = 32;

  struct outgoing_message {
    node_id recipient{};
    std::variant<archive_wish, chunk_request, chunk_reply> content;
  };
  struct results {
    std::vector<std::shared_ptr<const chunk>> found_chunks;
    std::vector<history_position> missing_positions; ///< No responding member has these events.
    std::vector<outgoing_message> outgoing_messages;
  };

  /// `timeout_ms` limits the wait for each member's reply.
  chunk_search(archive& local_archive, const fingerprint& cluster, std::uint64_t timeout_ms)
    : local_archive_(local_archive),
      cluster_(cluster),
      timeout_ms_(timeout_ms) {
    // nop
  }

  /// Starts a search for the chunk that contains `position`. `take_results` later reports the
  /// outcome.
  void fetch(const history_position& position);
  void on(chunk_read_result from_disk);
  void on(node_id from, const chunk_request& message, std::uint64_t now_ms);
  void on(node_id from, chunk_reply message);

  bool is_idle() const noexcept {
    return requested_positions_.empty() && peer_requests_.empty() && !has_results();
  }
  bool has_results() const noexcept {
    return !results_.found_chunks.empty() || !results_.missing_positions.empty()
           || !results_.outgoing_messages.empty();
  }
  /// Sends the next request, to the disk or to a peer, for each search that isn't awaiting a reply.
  void advance_searches(const std::vector<node_id>& peers, std::uint64_t now_ms);
  results take_results();

private:
  struct search_state {
    std::set<node_id> tried_peers;
    node_id awaited_peer{};
    std::uint64_t deadline_ms = 0;
  };
  struct peer_request {
    node_id requester{};
    history_position position;
    std::uint64_t deadline_ms = 0;
  };

  bool try_local_archive(const history_position& position);
  bool try_next_peer(const history_position& position, search_state& state,
                     const std::vector<node_id>& peers, std::uint64_t now_ms);
  void complete_searches(chunk found);

  archive& local_archive_;
  fingerprint cluster_;
  std::uint64_t timeout_ms_;
  std::set<history_position> requested_positions_;
  /// Positions waiting for a search, in request order. Some may already have been found.
  std::deque<history_position> queued_positions_;
  std::map<history_position, search_state> searches_;
  std::set<history_position> disk_reads_in_flight_; ///< End positions of the chunks being read from
                                                    ///< disk.
  std::vector<peer_request> peer_requests_;
  node_id preferred_peer_{}; ///< The peer that supplied the last chunk; it is tried first.
  results results_;
};

} // namespace quorate::kv
