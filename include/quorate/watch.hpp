// Watches: every change exactly once and in order, even when nodes fail.
//
//   auto jobs = client.watch(quorate::prefix("job/"));
//   while (auto update = jobs->next())
//     for (const auto& event : update->events)
//       ...
#pragma once

#include <quorate/export.hpp>
#include <quorate/range.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace quorate {

/// Options of `client::watch`.
struct watch_options {
  revision from{};       ///< The first revision to report; zero: the next write.
  bool previous = false; ///< Also report the previous key and value.
  bool puts = true;
  bool erasures = true;
  bool progress = false; ///< Also deliver progress notifications, which have no events.
  /// Also deliver an update when the watch has been disconnected from its node for a while, and
  /// another when it resumes.
  bool interruptions = false;
};

/// A put or a deletion of one key.
struct key_event {
  bool erased = false;
  /// The key after the change. For a deletion, only the key and the revision are set.
  key_value now{};
  /// The key before the change. Set if `watch_options::previous` is on, the key existed, and that
  /// version isn't compacted.
  std::optional<key_value> before{};
};

/// The watched changes of one write.
struct watch_update {
  revision at{};
  std::vector<key_event> events{};
  bool complete = true; ///< False: the write was large, and the next update continues it.
  /// True if no node currently serves the watch, so data received earlier may be stale. Such an
  /// update has no events; the watch resumes automatically.
  bool interrupted = false;
};

/// Receives a batch of updates from `watch::next`.
using on_watch_updates = std::function<void(result<std::vector<watch_update>>)>;

/// A watch on a range of keys. If its node fails, it resumes at another node without gaps or
/// duplicates. A slow reader blocks no one, and catches up from the history. If that history is
/// gone, the watch fails with `compacted`, whose `at` is the oldest available revision: read the
/// keys again, and watch from the revision after that read.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT watch {
public:
  class QUORATE_LOCAL state;
  explicit watch(std::shared_ptr<state> implementation);
  watch(watch&&) noexcept;
  watch& operator=(watch&&) noexcept;
  /// Cancels the watch, and waits for a running callback (docs/embedding.md, Callbacks).
  ~watch();

  /// Returns the first revision that the watch reports.
  revision from() const;

  /// Blocks until the next update. Errors: `compacted`, `shutting_down`, and `invalid_argument` if
  /// the watch delivers to a callback.
  result<watch_update> next();
  /// Like `next()`, but returns `nullopt` after `timeout`.
  result<std::optional<watch_update>> next(std::chrono::milliseconds timeout);
  /// Non-blocking form for event loops: calls `on_updates` once with all pending updates, as soon
  /// as any are available. The callback runs like a client's callback, and is dropped if the watch
  /// is destroyed first. Only one such call may be outstanding.
  void next(on_watch_updates on_updates);

  /// Requests a progress notification as soon as all changes up to `reached` have been delivered.
  /// An idle watch reports no progress otherwise.
  void request_progress(revision reached);

private:
  std::shared_ptr<state> state_;
};

/// Receives updates one at a time, and may block. After an error it is not called again. The errors
/// are those of `watch::next`, or `deadline_exceeded` if no node started the watch in time.
using on_watch_update = std::function<void(result<watch_update>)>;

} // namespace quorate
