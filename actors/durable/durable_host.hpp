// Connects a `durable::engine` to the clocks, the store, the database, the shard calls and the
// callback threads.
#pragma once

#include "quorate/durable.hpp"
#include "quorate/status.hpp"
#include "actors/durable/call_tracer.hpp"
#include "actors/durable/crash_reporter.hpp"
#include "actors/durable/handler_table.hpp"
#include "actors/durable/item_json.hpp"
#include "actors/durable/memory_account.hpp"
#include "actors/durable/operator_guard.hpp"
#include "actors/durable/turn_queue.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/facade.hpp"
#include "actors/sharding/calls/host_loop.hpp"
#include "runtime/client/corrected_clock.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

namespace quorate::api {

class shard_set_listener;

std::uint32_t shard_count_of(const durable_options& options) noexcept;
durable::engine_options engine_options_of(const handler_table& handlers,
                                          const durable_options& options);

/// Thread safety: all methods may be called from any thread. No user code runs under the lock, and
/// the node's thread never takes the lock.
class durable_host : public host_loop<durable_host> {
public:
  /// `cluster` is needed only with a database.
  durable_host(std::shared_ptr<client::state> store, const std::string& set,
               detail::durable_program program, const durable_options& options,
               const fingerprint& cluster);

  /// Must precede joining the shard set. Blocks.
  result<void> register_types(const client& store);
  /// Must precede every event, so that no handler sees a wrong clock. Blocks.
  result<void> read_cluster_time(const client& store);
  /// Returns the callbacks of the set's shards, which don't keep this host alive.
  shard_callbacks callbacks();
  /// Returns the callback for `shards::state::set_drain_callback`, which doesn't either.
  std::function<void(std::uint32_t)> drain_callback();
  std::function<void(calls::cancelled_call)> cancellation_observer();
  const handler_table& handlers() const noexcept {
    return handlers_;
  }
  void add_counters(std::vector<counter>& counters);
  /// The values of the keys by which this host reports to the health check.
  struct health_reports {
    std::optional<std::string> troubled_entities;
    std::optional<std::string> refused_partitions;
  };
  /// Keeps the troubled entities and the refused shards published for the health check, as long
  /// as this host and `set` exist. Call it once.
  void schedule_health_report(const std::weak_ptr<const shard_set_listener>& set,
                              health_reports published = {});
  /// Publishes the record for `hosted_messages`, for as long as the process is in the set.
  void publish_exposed_messages(const shard_set_listener& set);
  /// Adds a line about an index to the log, or reports a problem unless the code is `none`.
  void log_index(const error& line);
  /// Fails the remaining requests, and waits for running handlers. Call it after the hand-off.
  void close();

private:
  friend host_loop;

  struct pending_call {
    std::shared_ptr<incoming_call> call;
    durable::reply_form form;
  };
  struct unsent_reply {
    pending_call to;
    result<shared_bytes> content;

    std::size_t bytes() const noexcept {
      return content ? content->size() : 0;
    }
  };
  /// Effects that are collected under the lock, and performed after it is released.
  struct deferred_effects {
    durable::effects of_engine;
    std::vector<unsent_reply> replies{};
    std::vector<std::string> new_backlogs{};
    turn_queue::turn ended_turn{};
    std::uint64_t now_ms = 0;
  };
  struct ready_handler {
    durable::invocation input;
    /// Stays unset if the request has already failed as a crash, which the process has survived.
    std::optional<durable::handler_result> outcome{};
  };

  // -- for `host_loop`
  static bool accepts_events();
  std::uint64_t start_event();
  deferred_effects take_effects(std::uint64_t now_ms);
  std::uint64_t due_ms() const {
    return std::min(engine_.due_ms(), memory_.due_ms(engine_));
  }
  static void on_timer(std::uint64_t) noexcept {
    // `take_effects` does what is due.
  }
  bool has_ready_handler() const noexcept {
    return engine_.has_runnable() && handler_threads_ < handler_threads_max_
           && backlog_bytes_ < backlog_bytes_max_ && crashing_count_ == 0;
  }
  std::optional<ready_handler> take_handler(std::uint64_t now_ms);
  void on_handler_returned(ready_handler& handler);
  void perform(deferred_effects deferred, bool needs_thread);
  void run_handler(ready_handler& handler);
  void run_after(std::chrono::milliseconds delay, std::function<void()> callback);

  /// Calls `event()` under the lock, and performs the effects.
  template <class Event>
  void update(Event event) {
    host_loop::update([&](std::uint64_t) { event(); });
  }
  template <class Event>
  auto updater(Event event);
  template <class Event>
  auto posted_updater(Event event);
  /// Requires the lock.
  void set_engine_time();
  /// Returns whether a request for the time is due.
  bool start_time_request();
  /// Returns whether the host knows the time.
  bool on_time_reply(const result<kv::queue_list_reply>& reply);
  void refresh_cluster_time();
  std::vector<unsent_reply> take_replies(durable::effects& effects,
                                         std::vector<std::string>& new_backlogs);
  void send_reply(const unsent_reply& reply) const;
  void send_backlog(const std::string& key);
  void update_watches(durable::effects& effects);
  void submit_to_database(durable::request_id id, durable::sql::item_request request);
  void on_call(incoming_call call);
  bool serve_operator(incoming_call& call, std::string_view message, durable::caller_info& from);
  /// Decides who the caller is, and whether it may send the message. May block.
  result<void> authorize(const incoming_call& call, std::string_view message,
                         durable::caller_info& from);
  result<durable::folder_page> list_items(const durable::items_request& request) const;
  result<entity_history> find_history(const durable::history_request& request);
  void start_request(incoming_call call, durable::incoming_request request,
                     durable::reply_form form);
  void fail_crashed_request(const durable::invocation& input);
  void publish(std::vector<std::shared_ptr<committed_call>> calls, std::uint64_t now_ms);
  void log_calls(const std::vector<durable::shared_call_record>& calls, std::uint64_t now_ms);
  void report(durable::problem problem, std::uint64_t now_ms);

  const std::shared_ptr<client::state> store_;
  handler_table handlers_;
  const std::size_t handler_threads_max_;
  const std::size_t backlog_bytes_max_;
  const other_ports accepted_ports_;
  const bool logs_calls_;
  const std::function<void(const std::string&, const error&)> on_problem_;
  const std::shared_ptr<call_tracer> tracer_; ///< Null without `on_committed_call`.
  const std::shared_ptr<callback_queue> callbacks_;
  const std::shared_ptr<callback_queue> posted_events_;
  const std::shared_ptr<crash_reporter> crash_reporter_;
  const std::shared_ptr<entity_database> database_;
  const fingerprint cluster_;
  const std::shared_ptr<transient_threads> database_threads_;
  const std::shared_ptr<item_json> item_json_ = std::make_shared<item_json>();
  std::atomic<std::size_t> queued_problems_{0};
  operator_guard operators_;

  // The lock guards the members below.
  client_side::corrected_clock clock_;
  durable::engine engine_;
  memory_account memory_;
  std::unordered_map<durable::call_id, pending_call> calls_;
  std::unordered_map<std::string, std::deque<unsent_reply>> reply_backlogs_; ///< By entity.
  std::size_t backlog_bytes_ = 0;
  std::unordered_map<kv::watch_id, kv::watch_id> watches_; ///< From the engine's id to the
                                                           ///< client's.
  turn_queue::turn turn_;
  std::size_t handler_threads_ = 0;
  std::size_t crashing_count_ = 0; ///< The handlers that have raised a fatal signal.
};

} // namespace quorate::api
