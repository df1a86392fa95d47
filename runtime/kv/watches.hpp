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

struct watcher_news {
  watcher_id to{};
  watch_news what;
};

/// A watch that was requested and hasn't begun: its node has to ask the leader first.
struct awaited_watch {
  watcher_id who{};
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
  void begin(watcher_id watcher, watch_begin request, const store& at);

  /// To be followed by `begin` or `refuse`, which do nothing if the watch has ended by then.
  /// Without `what.from`, it begins at the store's next revision then. None: the id is in use, and
  /// the watcher was sent an error.
  std::optional<awaited_watch> await(watcher_id who, watch_begin what);
  void begin(const awaited_watch& which, const store& at);
  void refuse(const awaited_watch& which, const error& why);
  /// Null: it has ended.
  const watch_begin* find_awaited(const awaited_watch& which) const;
  /// Refuses a watch that was never awaited.
  void refuse(watcher_id who, watch_id which, const error& why, revision at = {});

  void acknowledge(watcher_id watcher, watch_id id);
  /// Ends a watch, also one that is awaited.
  void end(watcher_id watcher, watch_id id);
  /// Answered by a batch, which may be empty, as soon as all events up to `reached` were sent.
  void request_progress(watcher_id watcher, watch_id id, revision reached);
  /// The watcher is gone, with all its watches.
  void forget(watcher_id watcher);
  /// Ends all watches, and sends the reason.
  void end_all(const error& why);
  /// Likewise, those that have begun and that `judge` refuses. O(watches).
  void end_refused(const std::function<result<void>(const watch_begin&)>& judge);

  /// Reads the store's new events, and fills the batches of the watches that they concern. To be
  /// called before any client is answered.
  void scan(const store& at);
  /// There were more new events than one `scan` reads. Until the last one has, the store keeps
  /// them, and isn't replaced.
  bool is_scanning() const noexcept {
    return scanning_at_ != 0;
  }
  /// Sends each watcher how far its watches have come, if that has changed.
  void mark();

  /// The events of the archive that watches have begun to wait for. Each is answered by `offer` or
  /// `lack`.
  std::vector<history_position> take_wanted();
  void offer(const std::shared_ptr<const chunk>& found);
  void lack(const history_position& which, const store& at);

  std::vector<watcher_news> take_news();
  /// Whether `scan` has more to do without anything new.
  bool has_work() const noexcept {
    return !late_.empty() || !news_.empty() || is_scanning();
  }

  std::size_t size() const noexcept {
    return count_;
  }

private:
  struct watcher;
  struct watch {
    watch_begin what;
    watcher* who = nullptr;
    std::size_t place = 0; ///< In the index.
    bool busy = false;     ///< A batch is under way.
    bool late = false;     ///< Behind: it goes on at `next`.
    bool wants_chunk = false;
    history_position next;
    std::shared_ptr<const chunk> offered; ///< For its next turn.
    std::vector<watch_event> batch;       ///< Being filled.
    std::size_t batch_bytes = 0;          ///< Of the batch that is being filled or under way.
    revision last{};                      ///< Of the last event that is in a batch.
    revision progress_wanted{};           ///< Zero: none was requested.
  };
  struct request {
    watch_begin what;
    std::uint64_t number = 0;
    revision progress_wanted{}; ///< As in `watch`.
  };
  struct watcher {
    watcher_id id{};
    std::map<watch_id, watch> all;
    std::map<watch_id, request> awaited;
    std::size_t bytes_under_way = 0;
    std::size_t late = 0;            ///< How many of them are.
    std::vector<watch_id> held_back; ///< Late ones, while too much is under way.
    revision marked{};
  };

  watch* find(watcher_id watcher, watch_id id);
  watcher& holder_of(watcher_id watcher);
  bool is_free(watcher& holder, watch_id id);
  std::optional<request> take_awaited(const awaited_watch& which);
  void request_awaited_progress(watcher_id who, watch_id which, revision reached);
  void remove(watch& watched);
  void release_held_back(watcher& holder);
  void send_news(const watch& watched, watch_news what);
  void finish(watch& watched, const error& why, revision at);

  bool scan_new(const store& at);
  void dispatch(const store& at, event_number number);
  static bool wants(const watch& watched, revision at, bool erased);
  static void add(watch& watched, const store& at, event_number which);
  static void add(watch& watched, watch_event next);
  static bool is_full(const watch& watched);
  static history_position position_of(const store& at, event_number which);
  static void fall_behind(watch& watched, history_position next);
  void send(watch& watched, revision next);
  bool report_progress(watch& watched);

  // -- those that are behind (late_watches.cpp)
  void turn_to_history(revision unseen);
  void wait_for_turn(watch& watched);
  void catch_up(watch& watched, const store& at, std::size_t& budget);
  static std::vector<event_number> candidates(const watch& watched, const store& at,
                                              std::size_t most);
  void read_memory(watch& watched, const store& at, std::size_t& budget);
  void read_archive(watch& watched, const store& at, std::size_t& budget);
  void stop_full(watch& watched, history_position next);
  void stop_for_now(watch& watched, history_position next);
  std::vector<watch*> take_waiting(const history_position& from, const history_position& to);

  std::size_t events_per_scan_;
  std::map<watcher_id, watcher> watchers_;
  watch_index<watch> index_;
  std::size_t count_ = 0;
  std::uint64_t last_awaited_ = 0;
  revision scanned_{};           ///< Watches that aren't late have had all up to this one.
  event_number scanning_at_ = 0; ///< Or all before this one, which is further.
  std::vector<watch*> filled_;   ///< With a batch that isn't sent yet.
  std::list<std::pair<watcher_id, watch_id>> late_; ///< Ready for their next batch, in order.
  std::vector<std::pair<watcher_id, watch_id>> progress_wanted_; ///< Up to revisions to come.
  std::multimap<history_position, std::pair<watcher_id, watch_id>> waiting_; ///< For chunks.
  std::vector<history_position> wanted_;
  std::vector<watcher_news> news_;
};

} // namespace quorate::kv
