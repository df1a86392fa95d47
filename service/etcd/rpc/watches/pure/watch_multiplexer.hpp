// The state machine of an etcd Watch stream, which carries many watches of one client. It does no
// I/O: client requests, store replies and timers go in; responses and store actions come out.
// Driven by `watch_stream.cpp` and by the simulator.
#pragma once

#include "service/etcd/rpc/watches/pure/watch_messages.hpp"

#include <quorate/result.hpp>
#include <quorate/watch.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace quorate::etcd {

struct stream_settings {
  /// Watches pause when unread responses exceed this size, and resume at half of it.
  std::size_t queued_bytes_max = std::size_t{4} << 20;
  /// Size limit for combining revisions into one response, because most clients reject messages
  /// above 4 MiB including the header. A single revision may exceed this limit.
  std::size_t response_bytes_max = (std::size_t{4} << 20) - 256;
  /// Maximum size of a response fragment. It equals etcd's request size limit, a size that every
  /// client can receive.
  std::size_t fragment_bytes_max = std::size_t{1536} << 10;
  std::chrono::milliseconds progress_notify_interval{5'000};
  /// Backoff before reopening a watch that could not reach any node.
  std::chrono::milliseconds retry_delay{100};
  /// Maximum time to hold back events so that all watches reach the same revision for a progress
  /// response.
  std::chrono::milliseconds event_hold_timeout{100};
};

/// Identifies one generation of a store watch. A watch is reopened after a pause or a failed open;
/// results from earlier generations are ignored.
struct store_watch_ref {
  std::int64_t id = 0; ///< The client's watch id.
  std::uint64_t generation = 0;
};

/// The reason for querying the store's newest revision.
enum class revision_query_purpose {
  client_progress_request, ///< The client sent a progress request.
  periodic_notification    ///< Periodic progress notifications are due.
};

struct reopen_watch_timer {
  store_watch_ref store_watch;
};
struct progress_notify_timer {};
struct event_hold_timer {
  std::uint64_t hold_id = 0;
};
using watch_timer = std::variant<reopen_watch_timer, progress_notify_timer, event_hold_timer>;

// -- actions for the owner to perform -------------------------------------------------------------

/// Opens a store watch. Pass the result to `on_opened`.
struct open_watch {
  store_watch_ref store_watch;
  key_range keys;
  watch_options options;
  bool is_resumed = false; ///< True if the watch has been open before.
};
struct close_watch {
  store_watch_ref store_watch;
};
/// Acknowledges the last batch. Pass the next batch to `on_batch`.
struct acknowledge_batch {
  store_watch_ref store_watch;
};
/// Requests an empty update once the watch reaches the given revision.
struct request_progress {
  store_watch_ref store_watch;
  revision target;
};
/// Reads the newest revision linearizably. Pass the result to `on_newest_revision`.
struct query_newest_revision {
  revision_query_purpose purpose;
};
/// Starts a timer. Call `on_timer` when it fires.
struct start_timer {
  std::chrono::milliseconds delay;
  watch_timer timer;
};
using watch_action = std::variant<open_watch, close_watch, acknowledge_batch, request_progress,
                                  query_newest_revision, start_timer>;

/// Each watch requests its next batch as soon as the previous batch is queued. When the queue
/// exceeds its limit, the store watch is closed, and reopened at the same position once the client
/// catches up. A stalled client therefore uses bounded memory and does not slow other clients.
///
/// Thread safety: not thread-safe. Complexity for n watches: O(log n) per batch, O(n) per progress
/// request.
class watch_multiplexer {
public:
  explicit watch_multiplexer(const stream_settings& with = {}) : settings_(with) {
    // nop
  }

  // -- inputs
  void on_request(watch_request request);
  /// Reports that the client consumed a response; `bytes` is its `watch_response::estimated_bytes`.
  void on_response_taken(std::size_t bytes);
  /// Reports the result of `open_watch`; `from` is the watch's start revision.
  void on_opened(const store_watch_ref& source, const result<revision>& from);
  void on_batch(const store_watch_ref& source, result<std::vector<watch_update>> batch);
  /// Reports the result of `query_newest_revision`. A zero `newest` means that the query failed.
  void on_newest_revision(revision_query_purpose purpose, revision newest);
  void on_timer(const watch_timer& timer);
  /// While the stream is throttled, watches pause as if the queue were full (event_budget.hpp).
  void set_throttled(bool is_throttled);

  // -- observers
  /// Returns the size of the queued responses, and of the events of incomplete revisions.
  std::size_t buffered_bytes() const noexcept {
    return queued_bytes_ + pending_bytes_;
  }
  bool has_incomplete_revision() const noexcept {
    return pending_bytes_ != 0;
  }
  bool has_paused_watches() const noexcept {
    return !paused_watch_ids_.empty();
  }

  // -- outputs since the last call, in order
  std::vector<watch_response> take_responses();
  std::vector<watch_action> take_actions();

private:
  struct watch_state {
    watch_create_request request; ///< The create request, with the assigned id.
    /// Unique per create request, whereas watch ids can be reused.
    std::uint64_t create_sequence = 0;
    bool is_create_response_sent = false; ///< True once the `created` response has been queued.
    std::uint64_t generation = 0;         ///< Identifies the current store watch.
    bool is_open = false;
    bool awaits_batch = false;
    /// Updates that are held back until a progress request completes.
    std::vector<watch_update> held_updates;
    std::vector<key_event> pending_events; ///< Events of the next response.
    std::size_t pending_bytes = 0;
    /// True if more events of the last pending revision will follow.
    bool has_partial_revision = false;
    /// All events up to this revision are queued. Empty until the watch first opens.
    std::optional<revision> sent_revision;
    /// True if events were sent in the current progress notification interval.
    bool sent_events_in_interval = false;
    /// A progress notification is sent when `sent_revision` reaches this revision; zero if none is
    /// due.
    revision notify_at_revision{};
  };

  /// Holds the responses to a create request, so that they are sent in request order.
  struct pending_creation {
    std::int64_t id = no_watch_id;
    std::vector<watch_response> responses; ///< Empty until the store has opened the watch.
  };

  /// A pending progress request, which completes when every watch has reached `target`.
  struct progress_query {
    revision target{};
    std::set<std::int64_t> lagging_watch_ids;
    std::uint64_t hold_id = 0; ///< While nonzero, events after `target` are held back.
  };

  // -- requests and store watches: watch_multiplexer.cpp
  void create_watch(watch_create_request wanted);
  void refuse_create_request(response_kind kind);
  void cancel(std::int64_t id);
  std::int64_t allocate_id(std::int64_t wanted);
  watch_state* find(const store_watch_ref& source);
  void open_store_watch(watch_state& opened);
  void on_open_succeeded(watch_state& watcher, revision from);
  void on_open_failed(watch_state& watcher, const error& reason);
  void close_store_watch(watch_state& closed);
  void erase(watch_state& erased);
  void send_create_responses();
  void send(watch_response response);
  static store_watch_ref store_watch_of(const watch_state& x);

  // -- events: watch_events.cpp
  void forward_updates(watch_state& watcher);
  void add_events(watch_state& watcher, watch_update update);
  void send_pending_events(watch_state& watcher);
  void request_next_batch(watch_state& watcher);
  void pause(watch_state& watcher, revision next);
  void resume_paused_watches();
  bool is_response_queue_full() const noexcept;

  // -- progress: watch_progress.cpp
  void start_progress_query();
  void add_to_progress_query(watch_state& watcher);
  void set_progress_target(revision target);
  void on_watch_advanced(watch_state& watcher);
  void advance_progress_query();
  void send_progress_response();
  void finish_progress_query(bool again);
  void on_event_hold_timeout(std::uint64_t number);
  void release_held_updates();
  bool is_revision_held_back(revision at) const noexcept;
  void schedule_progress_notify();
  void notify_idle_watches(revision newest);
  static bool has_reached_revision(const watch_state& x, revision at);
  static bool starts_after_revision(const watch_state& x, revision at);

  stream_settings settings_;
  std::map<std::int64_t, watch_state> watches_by_id_;
  std::map<std::uint64_t, pending_creation> pending_creations_; ///< Keyed by sequence number.
  std::set<std::int64_t> paused_watch_ids_;                     ///< Watches paused by backpressure.
  std::set<std::int64_t> held_back_watch_ids_;                  ///< Watches with held-back updates.
  std::size_t queued_bytes_ = 0;
  std::size_t pending_bytes_ = 0; ///< The sum over all watches.
  bool is_throttled_ = false;
  revision highest_sent_revision_{}; ///< The highest resume revision sent so far.
  std::optional<progress_query> progress_query_;
  bool progress_requested_ = false; ///< A progress request is pending.
  /// True if another progress request arrived while the first was pending.
  bool progress_requested_again_ = false;
  /// The value of `last_sequence_` when progress was requested.
  std::uint64_t progress_request_sequence_ = 0;
  bool is_notify_timer_running_ = false;
  std::int64_t next_watch_id_ = 0;
  /// The last number assigned to a create request, a store watch generation or an event hold.
  std::uint64_t last_sequence_ = 0;
  std::vector<watch_response> responses_;
  std::vector<watch_action> actions_;
};

} // namespace quorate::etcd
