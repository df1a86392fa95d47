// Gets the chunks that readers wait for: from this node's disk, else from one member after the
// other. It also answers those members' own requests.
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

/// Bounds: `searches_max` chunks are looked for at a time, in the order in which they were wanted.
///
/// Thread safety: none. Complexity: O(log positions that are wanted), and O(bytes) for a chunk.
class chunk_search {
public:
  /// So that the log's syncs wait for few reads.
  static constexpr std::size_t searches_max = 2;
  /// Of other members: all of them may search at once.
  static constexpr std::size_t requests_max = 32;

  struct outgoing_message {
    node_id recipient{};
    std::variant<archive_wish, chunk_request, chunk_reply> content;
  };
  struct results {
    std::vector<std::shared_ptr<const chunk>> found;
    std::vector<history_position> missing; ///< No member that has answered has them.
    std::vector<outgoing_message> to_members;
  };

  /// A member has `patience_ms` to answer.
  chunk_search(archive& local_archive, const fingerprint& cluster, std::uint64_t timeout_ms)
    : local_archive_(local_archive),
      cluster_(cluster),
      timeout_ms_(timeout_ms) {
    // nop
  }

  /// Ends in `found` or `lacking`.
  void fetch(const history_position& position);
  void on(chunk_read from_disk);
  void on(node_id from, const chunk_request& message, std::uint64_t now_ms);
  void on(node_id from, chunk_reply message);

  bool is_idle() const noexcept {
    return requested_.empty() && requests_.empty() && !has_results();
  }
  bool has_results() const noexcept {
    return !results_.found.empty() || !results_.missing.empty() || !results_.to_members.empty();
  }
  /// Asks the disk or one of the `others`, where nobody owes an answer.
  void advance(const std::vector<node_id>& peers, std::uint64_t now_ms);
  results take_results();

private:
  struct search {
    std::set<node_id> tried_peers;
    node_id awaited_peer{};
    std::uint64_t deadline_ms = 0;
  };
  struct request {
    node_id requester{};
    history_position from;
    std::uint64_t deadline_ms = 0;
  };

  bool try_local_archive(const history_position& position);
  bool try_next_peer(const history_position& position, search& state,
                     const std::vector<node_id>& peers, std::uint64_t now_ms);
  void complete_searches(chunk found);

  archive& local_archive_;
  fingerprint cluster_;
  std::uint64_t timeout_ms_;
  std::set<history_position> requested_;
  std::deque<history_position> queue_; ///< Those, and some that aren't wanted any more.
  std::map<history_position, search> searches_;
  std::set<history_position> reading_; ///< The ends of chunks that the disk owes.
  std::vector<request> requests_;
  node_id preferred_peer_{}; ///< Has had the last chunk, and so is asked first.
  results results_;
};

} // namespace quorate::kv
