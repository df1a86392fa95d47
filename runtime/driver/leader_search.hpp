// How a node finds the leader: when it asks next, and whom. A node that isn't in consensus first
// asks for an id; then it sends heartbeats, and gets its view with the answers.
//
// Thread safety: none. Complexity: O(1) a tick, O(members) when a view arrives.
#pragma once

#include "messages/membership.hpp"
#include "runtime/base/random.hpp"
#include "runtime/driver/options.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

class leader_search {
public:
  leader_search(const options& settings, base::random rng);

  /// Whether a request is due now; if so, where it goes. The next one is then due after the backoff
  /// (while `registered` is false) or the node's own heartbeat interval, and later if the answer
  /// says so: silence is noticed at a node's own pace, however many nodes there are.
  std::optional<std::string> next_request(std::uint64_t now_ms, bool registered);

  /// When the next request is due.
  std::uint64_t due_ms() const noexcept {
    return due_ms_;
  }

  /// The next request is due at once.
  void request_now(std::uint64_t now_ms);

  /// Somebody leads there: the next request goes to that address.
  void on_hint(const std::string& leader_address, std::uint64_t now_ms);

  /// An answer came that isn't a hint: the backoff starts anew, and whoever answered keeps being
  /// asked. A leader of many nodes asks for fewer heartbeats, one in `heartbeat_ms`.
  void on_reply(const std::string& from, std::uint64_t now_ms, std::uint64_t heartbeat_ms);

  /// Whether a leader answers: it has within the time of three heartbeats, of which two may be
  /// lost.
  bool has_recent_reply(std::uint64_t now_ms) const noexcept {
    return last_reply_ms_ && now_ms <= *last_reply_ms_ + reply_validity_ms_;
  }

  /// The leader there has heard the request, has others before it, and will answer unasked. Unless
  /// it ends before: so it is asked again, later each time. The more nodes wait, the less they say.
  void on_queued(const std::string& leader, std::uint64_t now_ms);

  /// The node that was asked doesn't answer: the next one is asked, when its time has come.
  void abandon_target();

  /// It answered that it knows no leader: the next one is asked at once, until all were.
  void on_leader_unknown(std::uint64_t now_ms);

  /// There is a newer view. The members' addresses are where the cluster is found from now on.
  void on_view(const membership::view& newest);

private:
  std::string next_target();
  std::uint64_t jittered(std::uint64_t ms);

  const options& options_;
  base::random rng_;
  std::uint64_t due_ms_ = 0;
  std::uint64_t last_request_ms_ = 0;
  std::uint64_t backoff_ms_;
  std::uint64_t queued_backoff_ms_ = 0; ///< How long it waited last before it asked a leader with
                                        ///< others.
  std::string preferred_;               ///< The leader, as far as known.
  std::size_t leaderless_replies_ = 0;  ///< Who didn't know it, one after another.
  std::uint64_t regular_due_ms_ = 0;    ///< When the next request was due before that; 0: it is so.
  std::optional<std::uint64_t> last_reply_ms_; ///< When a leader answered last.
  std::uint64_t reply_validity_ms_ = 0;        ///< For how long that shows that it leads.
  std::uint32_t unanswered_ = 0;               ///< Requests to `preferred_` since its last answer.
  std::vector<std::string> members_;           ///< Addresses of the newest view.
  std::size_t next_ = 0;                       ///< Among seeds and members, in turn.
};

} // namespace quorate::driver
