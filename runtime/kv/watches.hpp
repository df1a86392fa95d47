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

/// A connection, or the clients of this process: they have watches and get their events.
using watcher_id = strong<struct watcher_id_tag, std::uint64_t>;

struct watcher_update {
  watcher_id recipient{};
  watch_notification update;
};

/// A watch that was requested and hasn't begun: its node has to ask the leader first.
struct pending_watch {
  watcher_id owner{};
  watch_id id{};
  std::uint64_t number = 0; ///< Unique: the watch may end meanwhile, and its id be used again.
};

/// All watches that are up to date share one position, the replica's own, and cost nothing until
/// their keys change. One whose last batch isn't acknowledged by then falls behind: it remembers
/// the position to go on with, and reads the history from there later: from memory, or from chunks
/// of the archive.
///
/// Bounds: `limits::watches_max`; one batch of about `limits::range_page_bytes` under way to each,
/// and `limits::watcher_bytes_max` to each watcher; one `scan` reads `events_per_scan` old events,
/// and as many new ones.
///
/// Thread safety: none. Complexity: an event costs what it takes to find its watches
/// (watch_index.hpp).
class watches {
public:
  explicit watches(std::size_t events_per_scan = 10'000) : events_per_scan_(events_per_scan) {
    // nop
  }

  /// `what.from` is set. `at` is the store that all calls get; it may be another one after a
  /// snapshot. Answered by `watch_begun`, or `watch_ended`: `compacted`, `overloaded` beyond the
  /// bounds, `invalid_argument` for an id that is taken.
  void start(watcher_id watcher, watch_begin request, const store& source);

  /// To be followed by `begin` or `refuse`, which do nothing if the watch has ended by then.
  /// Without `what.from`, it begins at the store's next revision then. None: the id is in use, and
  /// the watcher was sent an error.
  std::optional<pending_watch> add_pending(watcher_id owner_id, watch_begin spec);
  void start(const pending_watch& pending, const store& source);
  void refuse(const pending_watch& pending, const error& reason);
  /// Null: it has ended.
  const watch_begin* find_pending(const pending_watch& pending) const;
  /// Refuses a watch that was never awaited.
  void refuse(watcher_id owner_id, watch_id id, const error& reason, revision at = {});

  void acknowledge(watcher_id watcher, watch_id id);
  /// Ends a watch, also one that is awaited.
  void cancel(watcher_id watcher, watch_id id);
  /// Answered by a batch, which may be empty, as soon as all events up to `reached` were sent.
  void request_progress(watcher_id watcher, watch_id id, revision reached);
  /// The watcher is gone, with all its watches.
  void remove_watcher(watcher_id watcher);
  /// Ends all watches, and sends the reason.
  void cancel_all(const error& reason);
  /// Likewise, those that have begun and that `judge` refuses. O(watches).
  void cancel_unauthorized(const std::function<result<void>(const watch_begin&)>& authorize);

  /// Reads the store's new events, and fills the batches of the watches that they concern. To be
  /// called before any client is answered.
  void scan(const store& source);
  /// There were more new events than one `scan` reads. Until the last one has, the store keeps
  /// them, and isn't replaced.
  bool is_scanning() const noexcept {
    return scan_cursor_ != 0;
  }
  /// Sends each watcher how far its watches have come, if that has changed.
  void notify_progress();

  /// The events of the archive that watches have begun to wait for. Each is answered by `offer` or
  /// `lack`.
  std::vector<history_position> take_chunk_requests();
  void on_chunk_found(const std::shared_ptr<const chunk>& found);
  void on_chunk_missing(const history_position& position, const store& at);

  std::vector<watcher_update> take_updates();
  /// Whether `scan` has more to do without anything new.
  bool has_work() const noexcept {
    return !catch_up_queue_.empty() || !updates_.empty() || is_scanning();
  }

  std::size_t size() const noexcept {
    return count_;
  }

private:
  struct watcher;
  struct watch {
    watch_begin spec;
    watcher* owner = nullptr;
    std::size_t index_slot = 0; ///< In the index.
    bool awaits_ack = false;    ///< A batch is under way.
    bool is_lagging = false;    ///< Behind: it goes on at `next`.
    bool awaits_chunk = false;
    history_position next;
    std::shared_ptr<const chunk> loaded_chunk; ///< For its next turn.
    std::vector<watch_event> batch;            ///< Being filled.
    std::size_t batch_bytes = 0;               ///< Of the batch that is being filled or under way.
    revision last_revision{};                  ///< Of the last event that is in a batch.
    revision requested_progress{};             ///< Zero: none was requested.
  };
  struct pending_request {
    watch_begin spec;
    std::uint64_t number = 0;
    revision requested_progress{}; ///< As in `watch`.
  };
  struct watcher {
    watcher_id id{};
    std::map<watch_id, watch> active;
    std::map<watch_id, pending_request> pending;
    std::size_t bytes_in_flight = 0;
    std::size_t lagging_count = 0;   ///< How many of them are.
    std::vector<watch_id> throttled; ///< Late ones, while too much is under way.
    revision notified_revision{};
  };

  watch* find(watcher_id watcher, watch_id id);
  watcher& find_or_add_watcher(watcher_id watcher);
  bool check_id_unused(watcher& owner, watch_id id);
  std::optional<pending_request> take_pending(const pending_watch& pending);
  void request_pending_progress(watcher_id owner_id, watch_id id, revision reached);
  void remove(watch& watched);
  void release_throttled(watcher& owner);
  void send_update(const watch& watched, watch_notification update);
  void fail_watch(watch& watched, const error& reason, revision at);

  bool scan_new(const store& source);
  void dispatch(const store& source, event_number number);
  static bool matches_filter(const watch& watched, revision at, bool erased);
  static void add(watch& watched, const store& at, event_number number);
  static void add(watch& watched, watch_event next);
  static bool is_full(const watch& watched);
  static history_position position_of(const store& at, event_number number);
  static void mark_lagging(watch& watched, history_position next);
  void send(watch& watched, revision next);
  bool report_progress(watch& watched);

  // -- those that are behind (late_watches.cpp)
  void mark_all_lagging(revision unseen);
  void schedule_catch_up(watch& watched);
  void catch_up(watch& watched, const store& source, std::size_t& budget);
  static std::vector<event_number> candidates(const watch& watched, const store& source,
                                              std::size_t count_max);
  void read_memory(watch& watched, const store& source, std::size_t& budget);
  void read_archive(watch& watched, const store& source, std::size_t& budget);
  void suspend_when_full(watch& watched, history_position next);
  void yield_catch_up(watch& watched, history_position next);
  std::vector<watch*> take_chunk_waiters(const history_position& from, const history_position& to);

  std::size_t events_per_scan_;
  std::map<watcher_id, watcher> watchers_;
  watch_index<watch> index_;
  std::size_t count_ = 0;
  std::uint64_t last_pending_number_ = 0;
  revision scanned_revision_{};  ///< Watches that aren't late have had all up to this one.
  event_number scan_cursor_ = 0; ///< Or all before this one, which is further.
  std::vector<watch*> unsent_;   ///< With a batch that isn't sent yet.
  std::list<std::pair<watcher_id, watch_id>> catch_up_queue_; ///< Ready for their next batch, in
                                                              ///< order.
  std::vector<std::pair<watcher_id, watch_id>> progress_waiters_; ///< Up to revisions to come.
  std::multimap<history_position, std::pair<watcher_id, watch_id>> chunk_waiters_; ///< For chunks.
  std::vector<history_position> chunk_requests_;
  std::vector<watcher_update> updates_;
};

} // namespace quorate::kv
