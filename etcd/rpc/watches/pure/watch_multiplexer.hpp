// What a stream of etcd's service Watch does: many watches of one client, whose responses share a
// connection. Pure: requests of the client, answers of the store and timers in, responses and what
// to ask the store out. `watch_stream.cpp` connects it to all three, and so does the simulator.
#pragma once

#include "etcd/rpc/watches/pure/watch_messages.hpp"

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
  /// Of responses that the client hasn't taken: with more, watches pause until half of it is left.
  std::size_t queued_bytes_max = std::size_t{4} << 20;
  /// Most clients take no longer message than 4 MiB, with its header. One revision may be longer.
  std::size_t response_bytes_max = (std::size_t{4} << 20) - 256;
  /// As long as etcd's requests, which every client can receive.
  std::size_t fragment_bytes = std::size_t{1536} << 10;
  std::chrono::milliseconds report_interval{5'000};
  /// Until a watch that found no node is opened again.
  std::chrono::milliseconds retry_delay{100};
  /// How long events wait so that all watches are at one revision for a response of progress.
  std::chrono::milliseconds hold_timeout{100};
};

/// One opening of a watch of the store. A watch that has paused, or has found no node, is opened
/// again; what comes from an earlier opening is ignored.
struct watch_source {
  std::int64_t id = 0; ///< Of the client's watch.
  std::uint64_t generation = 0;
};

/// Why the store's newest revision is asked for.
enum class progress_purpose {
  request, ///< The client has asked how far its watches are.
  reports  ///< It is time for the regular reports.
};

struct reopening_due {
  watch_source source;
};
struct reports_due {};
struct hold_expired {
  std::uint64_t number = 0;
};
using watch_timer = std::variant<reopening_due, reports_due, hold_expired>;

// -- what its owner is to do ----------------------------------------------------------------------

/// Answered by `on_opened`.
struct open_watch {
  watch_source source;
  key_range keys;
  watch_options options;
  bool is_resumed = false; ///< The watch has been open before.
};
struct close_watch {
  watch_source source;
};
/// The last batch was taken. Answered by `on_batch`.
struct acknowledge_batch {
  watch_source source;
};
/// An update without events is to come when the watch has reached that revision.
struct request_progress {
  watch_source source;
  revision target;
};
/// Linearizably. Answered by `on_newest_revision`.
struct query_newest_revision {
  progress_purpose purpose;
};
/// Answered by `on_timer`.
struct start_timer {
  std::chrono::milliseconds delay;
  watch_timer timer;
};
using watch_action = std::variant<open_watch, close_watch, acknowledge_batch, request_progress,
                                  query_newest_revision, start_timer>;

/// Each watch asks the store for the next events as soon as it has queued the last ones. When some
/// megabytes wait for the client, the watch of the store is closed and opened again, from where it
/// was, once the client has read most of them. So a client that never reads costs no more than
/// that, and slows down nobody else.
///
/// Thread safety: none; one owner. Complexity: O(log n) in the watches for each batch, O(n) for
/// progress of all.
class watch_multiplexer {
public:
  explicit watch_multiplexer(const stream_settings& with = {}) : settings_(with) {
    // nop
  }

  // -- what happens
  void on_request(watch_request request);
  /// The client has taken a response of so many `watch_response::bytes`.
  void on_taken(std::size_t bytes);
  /// `from`: its first event may be of that revision.
  void on_opened(const watch_source& source, const result<revision>& from);
  void on_batch(const watch_source& source, result<std::vector<watch_update>> batch);
  /// Zero: there was no answer.
  void on_newest_revision(progress_purpose purpose, revision newest);
  void on_timer(const watch_timer& timer);

  // -- what is to be done since the last call; responses in their order
  std::vector<watch_response> take_responses();
  std::vector<watch_action> take_actions();

private:
  struct entry {
    watch_creation request;       ///< With the id that it has got.
    std::uint64_t sequence = 0;   ///< Of its request; ids are used again.
    bool created_sent = false;    ///< Its `created` is queued.
    std::uint64_t generation = 0; ///< The newest one.
    bool is_open = false;
    bool awaits_batch = false;
    std::vector<watch_update> updates; ///< Of the last batch, as far as they are held back.
    std::vector<key_event> pending;    ///< Events of the next response.
    std::size_t pending_bytes = 0;
    bool is_partial = false; ///< More events of the last one's revision will follow.
    /// All events up to it are queued. None: it has never been open.
    std::optional<revision> sent_up_to;
    bool had_events = false;  ///< Since the last report.
    revision report_due_at{}; ///< A report follows when `sent_up_to` reaches it.
  };

  /// Requests for watches are answered in their order.
  struct pending_creation {
    std::int64_t id = no_watch;
    std::vector<watch_response> responses; ///< None: the store hasn't opened the watch yet.
  };

  /// The client has asked for the progress of all watches: it is answered when none is behind `at`.
  struct progress_query {
    revision target{};
    std::set<std::int64_t> lagging;
    std::uint64_t hold_id = 0; ///< While it isn't zero, nothing beyond `at` is sent.
  };

  // -- requests and openings: watch_multiplexer.cpp
  void create(watch_creation wanted);
  void refuse(response_kind kind);
  void cancel(std::int64_t id);
  std::int64_t allocate_id(std::int64_t wanted);
  entry* find(const watch_source& source);
  void open(entry& opened);
  void open_succeeded(entry& watcher, revision from);
  void open_failed(entry& watcher, const error& reason);
  void close(entry& closed);
  void erase(entry& erased);
  void send_create_responses();
  void send(watch_response response);
  static watch_source source_of(const entry& x);

  // -- events: watch_events.cpp
  void forward(entry& watcher);
  void add_events(entry& watcher, watch_update update);
  void send_pending(entry& watcher);
  void acknowledge(entry& watcher);
  void pause(entry& watcher, revision next);
  bool is_full() const noexcept;

  // -- progress: watch_progress.cpp
  void query_progress();
  void await_progress(entry& watcher);
  void set_progress_target(revision target);
  void note_progress(entry& watcher);
  void advance_progress_query();
  void send_progress_response();
  void finish_progress_query(bool again);
  void on_hold_expired(std::uint64_t number);
  void release_held();
  bool is_held(revision at) const noexcept;
  void schedule_reports();
  void report_progress(revision newest);
  static bool has_reached(const entry& x, revision at);
  static bool starts_after(const entry& x, revision at);

  stream_settings settings_;
  std::map<std::int64_t, entry> entries_;
  std::map<std::uint64_t, pending_creation> creations_; ///< By the numbers of their requests.
  std::set<std::int64_t> paused_;                       ///< Until the client has taken more.
  std::set<std::int64_t> held_;                         ///< Those with `updates`.
  std::size_t queued_bytes_ = 0;
  revision reported_revision_{}; ///< The highest `at` of all responses.
  std::optional<progress_query> query_;
  bool progress_requested_ = false;             ///< And not answered yet.
  bool progress_requested_again_ = false;       ///< Once more, meanwhile.
  std::uint64_t progress_request_sequence_ = 0; ///< The number of the last request before it.
  bool reports_scheduled_ = false;
  std::int64_t next_id_ = 0;
  std::uint64_t last_sequence_ = 0; ///< Of requests, openings and holds.
  std::vector<watch_response> responses_;
  std::vector<watch_action> actions_;
};

} // namespace quorate::etcd
