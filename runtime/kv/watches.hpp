// All watches of one node's store, and the events that they send.
#pragma once

#include "quorate/result.hpp"
#include "messages/watch.hpp"
#include "runtime/kv/archive/chunk.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/watch_index.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::kv {

/// Identifies an owner of watches: a connection, or the clients of this process.
using watcher_id = strong<struct watcher_id_tag, std::uint64_t>;

struct watcher_update {
  watcher_id recipient{};
  watch_notification update;
};

/// A requested watch that can't start until its node has queried the leader.
struct pending_watch {
  watcher_id owner{};
  watch_id id{};
  /// Identifies this request uniquely; `id` may be reused after a cancellation.
  std::uint64_t request_serial = 0;
};

/// Delivers the store's events to watches. Up-to-date watches share one scan position, and cost
/// nothing until their keys change. A watch that gets an event before its last batch is
/// acknowledged becomes lagging: it records its own position, and later catches up from the
/// in-memory history or from archive chunks.
///
/// Limits: a node has at most `limits::watches_max` watches. Each watch has one batch of about
/// `limits::range_page_bytes` in flight, and each watcher about
/// `limits::watcher_inflight_bytes_max` in total. One scan reads up to `events_per_scan` old events
/// and as many new events.
///
/// Thread safety: not thread-safe. Complexity: one index lookup per event (watch_index.hpp).
class watches {
public:
  explicit watches(std::size_t events_per_scan = 10'000) : events_per_scan_(events_per_scan) {
    // nop
  }

  /// Starts a watch; `request.start_revision` must be set. All calls must pass the same store,
  /// unless a snapshot replaced it. Replies with `watch_begun` on success. Otherwise replies with
  /// `watch_ended` and one of these errors: `compacted`, `overloaded` beyond the limits, or
  /// `invalid_argument` for a duplicate id.
  void start(watcher_id subscriber, watch_begin request, const store& source);

  /// Registers a watch that can't start yet. The caller must later call `start` or `refuse`; both
  /// do nothing if the watch was cancelled meanwhile. If `spec.start_revision` is unset, the watch
  /// begins after the revision that is current when `start` is called. If the id is in use, sends
  /// an error and returns nullopt.
  std::optional<pending_watch> add_pending(watcher_id owner_id, watch_begin spec);
  void start(const pending_watch& pending, const store& source);
  void refuse(const pending_watch& pending, const error& reason);
  /// Returns null if the watch is no longer pending.
  const watch_begin* find_pending(const pending_watch& pending) const;
  /// Refuses a watch that isn't registered as pending.
  void refuse(watcher_id owner_id, watch_id id, const error& reason, revision at = {});

  void acknowledge_batch(watcher_id subscriber, watch_id id);
  /// Cancels an active or pending watch.
  void cancel(watcher_id subscriber, watch_id id);
  /// Requests a progress report: the watch gets a batch, possibly empty, once all events up to
  /// revision `reached` have been sent.
  void request_progress(watcher_id subscriber, watch_id id, revision reached);
  /// Removes a disconnected watcher and all its watches.
  void remove_watcher(watcher_id subscriber);
  /// Cancels all watches, and sends the reason.
  void cancel_all(const error& reason);
  /// Cancels the active watches for which `authorize` fails, and sends the error. O(watches).
  void cancel_unauthorized(const std::function<result<void>(const watch_begin&)>& authorize);

  /// Adds the store's new events to the batches of matching watches. Call before replying to any
  /// client.
  void scan(const store& source);
  /// Returns true if the last `scan` left new events unread. Until they are read, the store must
  /// retain them and must not be replaced.
  bool has_unscanned_events() const noexcept {
    return scan_cursor_ != 0;
  }
  /// Sends a progress notification to each watcher that hasn't yet been told the latest scanned
  /// revision.
  void notify_progress();

  /// Returns the history positions whose archive chunks were requested since the last call. The
  /// caller must resolve each position with `on_chunk_found` or `on_chunk_missing`.
  std::vector<history_position> take_chunk_requests();
  void on_chunk_found(const std::shared_ptr<const chunk>& found);
  void on_chunk_missing(const history_position& position, const store& at);

  std::vector<watcher_update> take_updates();
  /// Returns true if work is pending even without new events.
  bool has_work() const noexcept {
    return !catch_up_queue_.empty() || !outgoing_updates_.empty() || has_unscanned_events();
  }

  std::size_t size() const noexcept {
    return watch_count_;
  }

private:
  struct watcher;
  struct watch {
    watch_begin spec;
    watcher* owner = nullptr;
    std::size_t index_slot = 0; ///< Maintained by `watch_index`.
    bool awaits_ack = false;    ///< True while a sent batch is unacknowledged.
    bool is_lagging = false;    ///< True if the watch must catch up from `resume_position`.
    bool awaits_archive_chunk = false;
    history_position resume_position;
    /// The archive chunk to read in the next catch-up round.
    std::shared_ptr<const chunk> loaded_archive_chunk;
    std::vector<watch_event> batch;   ///< The batch being filled.
    std::size_t batch_bytes = 0;      ///< Size of the batch being filled or in flight.
    revision last_batched_revision{}; ///< Revision of the last batched event.
    /// The revision at which the client wants a progress report; zero if none was requested.
    revision progress_target_revision{};
  };
  struct pending_request {
    watch_begin spec;
    std::uint64_t request_serial = 0;
    /// The revision at which the client wants a progress report; zero if none was requested.
    revision progress_target_revision{};
  };
  struct watcher {
    watcher_id id{};
    std::map<watch_id, watch> active_watches;
    std::map<watch_id, pending_request> pending_watches;
    std::size_t bytes_in_flight = 0;
    std::size_t lagging_watch_count = 0;
    std::vector<watch_id> throttled_watches; ///< Lagging watches blocked by the in-flight limit.
    revision last_progress_revision{};
  };

  watch* find(watcher_id subscriber, watch_id id);
  watcher& find_or_add_watcher(watcher_id subscriber);
  bool check_id_unused(watcher& owner, watch_id id);
  std::optional<pending_request> take_pending(const pending_watch& pending);
  void defer_progress_request(watcher_id owner_id, watch_id id, revision reached);
  void remove(watch& watched);
  void resume_throttled_watches(watcher& owner);
  void send_update(const watch& watched, watch_notification update);
  void fail_watch(watch& watched, const error& reason, revision at);

  bool scan_new_events(const store& source);
  void dispatch_event(const store& source, event_number number);
  static bool passes_event_filter(const watch& watched, revision at, bool erased);
  static void add_event_to_batch(watch& watched, const store& at, event_number number);
  static void add_event_to_batch(watch& watched, watch_event next);
  static bool is_send_limit_reached(const watch& watched);
  static history_position position_of(const store& at, event_number number);
  static void mark_lagging(watch& watched, history_position next);
  void send_batch(watch& watched, revision next);
  bool try_report_progress(watch& watched);

  // -- lagging watches (lagging_watches.cpp)
  void mark_all_lagging(revision unseen);
  void schedule_catch_up(watch& watched);
  void catch_up(watch& watched, const store& source, std::size_t& budget);
  static std::vector<event_number> find_events_for_catch_up(const watch& watched,
                                                            const store& source,
                                                            std::size_t count_max);
  void catch_up_from_memory(watch& watched, const store& source, std::size_t& budget);
  void catch_up_from_archive(watch& watched, const store& source, std::size_t& budget);
  void suspend_catch_up(watch& watched, history_position next);
  void yield_catch_up(watch& watched, history_position next);
  std::vector<watch*> take_watches_awaiting_chunk(const history_position& from,
                                                  const history_position& to);

  std::size_t events_per_scan_;
  std::map<watcher_id, watcher> watchers_;
  watch_index<watch> index_;
  std::size_t watch_count_ = 0;
  std::uint64_t last_request_serial_ = 0;
  revision scanned_revision_{};  ///< Up-to-date watches have all events through this revision.
  event_number scan_cursor_ = 0; ///< The next event of an unfinished scan, or 0.
  std::vector<watch*> watches_with_unsent_batch_; ///< Watches with an unsent batch.
  /// Lagging watches that are ready for their next batch.
  std::list<std::pair<watcher_id, watch_id>> catch_up_queue_;
  /// Watches that requested a progress report for a revision not yet reached.
  std::vector<std::pair<watcher_id, watch_id>> watches_awaiting_progress_;
  std::multimap<history_position, std::pair<watcher_id, watch_id>> watches_awaiting_chunk_;
  std::vector<history_position> chunk_requests_;
  std::vector<watcher_update> outgoing_updates_;
};

} // namespace quorate::kv
