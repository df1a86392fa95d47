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

  struct mail {
    node_id to{};
    std::variant<archive_wish, chunk_request, chunk_reply> content;
  };
  struct results {
    std::vector<std::shared_ptr<const chunk>> found;
    std::vector<history_position> lacking; ///< No member that has answered has them.
    std::vector<mail> to_members;
  };

  /// A member has `patience_ms` to answer.
  chunk_search(archive& own, const fingerprint& cluster, std::uint64_t patience_ms)
    : own_(own),
      cluster_(cluster),
      patience_ms_(patience_ms) {
    // nop
  }

  /// Ends in `found` or `lacking`.
  void want(const history_position& which);
  void on(chunk_read from_disk);
  void on(node_id from, const chunk_request& asked, std::uint64_t now_ms);
  void on(node_id from, chunk_reply said);

  bool is_idle() const noexcept {
    return wanted_.empty() && requests_.empty() && !has_results();
  }
  bool has_results() const noexcept {
    return !results_.found.empty() || !results_.lacking.empty() || !results_.to_members.empty();
  }
  /// Asks the disk or one of the `others`, where nobody owes an answer.
  void advance(const std::vector<node_id>& others, std::uint64_t now_ms);
  results take_results();

private:
  struct search {
    std::set<node_id> asked;
    node_id awaited{};
    std::uint64_t until_ms = 0;
  };
  struct request {
    node_id by{};
    history_position from;
    std::uint64_t until_ms = 0;
  };

  bool is_on_its_way(const history_position& which);
  bool ask_next(const history_position& which, search& state, const std::vector<node_id>& others,
                std::uint64_t now_ms);
  void take(chunk found);

  archive& own_;
  fingerprint cluster_;
  std::uint64_t patience_ms_;
  std::set<history_position> wanted_;
  std::deque<history_position> queue_; ///< Those, and some that aren't wanted any more.
  std::map<history_position, search> searches_;
  std::set<history_position> reading_; ///< The ends of chunks that the disk owes.
  std::vector<request> requests_;
  node_id helpful_{}; ///< Has had the last chunk, and so is asked first.
  results results_;
};

} // namespace quorate::kv
