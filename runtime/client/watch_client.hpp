// A client's watches as a state machine without I/O. Tracks each watch's node and revision, and
// resumes the watch at another node after a failure.
//
// A watch reports every change of its keys exactly once and in order, across failovers. It fails
// with `compacted` if its start revision is no longer available.
//
// Each attempt has its own id, which the node uses for the watch. A message for an earlier attempt
// may arrive after the next attempt has started, even from the same node, and must be ignored.
//
// Thread safety: not thread-safe. Complexity: O(log watches) per event, and O(watches at the node)
// for a progress mark or a disconnect.
#pragma once

#include "quorate/result.hpp"
#include "messages/watch.hpp"
#include "runtime/base/random.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::client_side {

/// Reports that the watch has started and will deliver all changes from `start_revision` on.
struct watch_started {
  revision start_revision{};
};

/// Reports that all changes before `next_revision` have been delivered.
struct watch_progress {
  revision next_revision{};
};

/// Reports that the watch was interrupted because no node serves it, or that it has resumed.
struct watch_availability {
  bool is_available = false;
  revision next_revision{}; ///< The first unreported revision.
};

/// A notification for a watch's user. An error is final; for `compacted`, `error::at` is the
/// revision from which to resume.
using watch_notification = std::variant<watch_started, kv::watch_batch, watch_progress,
                                        watch_availability, error>;

struct watch_client_options {
  std::vector<std::string> nodes;          ///< Addresses where the cluster may be found.
  std::string local_node;                  ///< This process's node, if any. Tried first.
  std::uint64_t start_timeout_ms = 10'000; ///< The timeout for starting a watch.
  std::uint64_t attempt_timeout_ms = 3'000;
  std::uint64_t backoff_ms_min = 20;
  std::uint64_t backoff_ms_max = 1'000;
};

class watch_client {
public:
  watch_client(watch_client_options from, base::random rng);

  // -- user requests; watch ids must be unique ----------------------------------------------------

  /// Starts a watch. `progress` enables periodic progress notifications. `deadline_ms` overrides
  /// the default timeout for starting.
  void start(kv::watch_begin request, bool progress, std::uint64_t now_ms,
             std::optional<std::uint64_t> deadline_ms = std::nullopt);
  /// Signals that the user has processed the last batch and is ready for the next.
  void acknowledge(kv::watch_id id);
  void cancel(kv::watch_id id);
  /// Requests one `watch_progress` notification, sent once all changes up to revision `reached`
  /// have been reported.
  void request_progress(kv::watch_id id, revision reached);

  // -- node events and timers; messages identify a watch by its attempt id ------------------------

  void on_node_message(const std::string& from, kv::watch_notification message,
                       std::uint64_t now_ms);
  void on_disconnect(const std::string& address, std::uint64_t now_ms);
  /// Replaces the node addresses. Watches that were waiting for a first address start immediately.
  void set_node_addresses(std::vector<std::string> addresses, std::string local_node,
                          std::uint64_t now_ms);
  void tick(std::uint64_t now_ms);
  std::optional<std::uint64_t> next_due_ms() const;

  // -- effects ------------------------------------------------------------------------------------

  struct effects {
    std::map<std::string, kv::watch_request_batch> requests_by_node; ///< Keyed by node address.
    /// Notifications for users, each with the watch id that was passed to `start`.
    std::vector<std::pair<kv::watch_id, watch_notification>> notifications;
  };
  effects take_effects();

private:
  struct watch {
    /// The request that opens the watch. Its `start_revision` is the revision to resume at, or zero
    /// if that isn't known yet.
    kv::watch_begin request;
    std::string node;        ///< The node of the current attempt, if any.
    kv::watch_id attempt_id; ///< The watch's id at that node.
    std::uint64_t attempt_count = 0;
    bool is_confirmed = false;    ///< The node has confirmed the attempt.
    bool node_awaits_ack = false; ///< The node awaits the acknowledgement of a batch.
    bool start_reported = false;  ///< True once `watch_started` was delivered.
    bool interrupted = false;     ///< The user has received `watch_availability{false}`.
    bool wants_progress = false;
    revision progress_target{};   ///< Report progress once this revision is reached.
    bool awaits_user_ack = false; ///< The user hasn't acknowledged its last batch.
    /// A batch that arrived after a failover while the user was still processing the previous
    /// batch.
    std::optional<kv::watch_batch> buffered_batch;
    /// Number of events already received for the partially delivered revision
    /// `request.start_revision`.
    std::size_t partial_revision_events = 0;
    std::size_t events_to_skip = 0; ///< Duplicate events that the current node will still send.
    std::uint64_t start_deadline_ms = 0; ///< The deadline for starting; zero once started.
    std::uint64_t due_ms = 0;
    std::uint64_t backoff_ms = 0;
    std::string leader_hint; ///< The leader hint from the last refusal, if any.
  };
  using watch_map = std::map<kv::watch_id, watch>;

  void start_attempt(watch& watched, std::uint64_t now_ms);
  void schedule_retry(watch& watched, std::uint64_t now_ms);
  void set_timer(watch& watched, std::uint64_t due_ms);
  void send(const std::string& to, kv::watch_request message);
  void remove(watch_map::iterator entry);

  void on_watch_started(const std::string& from, const kv::watch_begun& begun);
  void on_batch(const std::string& from, kv::watch_batch batch);
  void on_progress_mark(const std::string& from, const kv::watch_mark& mark);
  void on_watch_cancelled(const std::string& from, const kv::watch_ended& cancelled,
                          std::uint64_t now_ms);
  void deliver(watch& watched, kv::watch_batch batch);
  bool report_progress_if_reached(watch& watched);
  watch* find_attempt(const std::string& at, kv::watch_id attempt);
  watch* find_or_cancel_attempt(const std::string& from, kv::watch_id attempt);
  void acknowledge_to_node(watch& watched);

  watch_client_options options_;
  base::random rng_;
  watch_map watches_;
  std::set<std::pair<std::uint64_t, kv::watch_id>> timers_;
  std::map<std::string, std::set<kv::watch_id>> watches_by_node_;
  std::string last_serving_node_; ///< The node that last started a watch, unless it has failed
                                  ///< since.
  effects effects_;
};

} // namespace quorate::client_side
