// The part of a simulated process that hosts durable entities on its shards with a
// `durable::engine`, and makes requests to them. In addition to the cluster's faults, its requests
// to the store and the database are refused, or time out and arrive late, and its wall clock is
// stepped.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/client/corrected_clock.hpp"
#include "runtime/durable/engine.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/durable_checks.hpp"
#include "tests/sim/workers/durable_handler.hpp"
#include "tests/sim/workers/durable_operator.hpp"
#include "tests/sim/workers/durable_workload.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace quorate::sim {

class worker_durable {
public:
  /// The interface to the process.
  struct host {
    std::string name;
    /// Runs the action when the process isn't paused, and never if the process has died.
    std::function<void(std::function<void()>)> post;
    std::function<void(sharding::request, std::function<void(durable::store_response)>)> submit;
    std::function<void()> crash;
    client_side::watch_client& watches;
  };

  worker_durable(world& cluster, base::random rng, const durable_workload& workload,
                 durable_checks& checks, host process);

  void start();
  /// Stops the requests and the injected faults. A wall clock that is wrong stays wrong, unless
  /// it is behind in a set with a database.
  void quiesce() noexcept;
  /// Makes only reads, because a write that can't commit blocks its entity's later reads.
  void read_only_for(micros duration) {
    reads_only_until_ = world_.now() + duration;
  }
  void acquire(std::uint32_t shard, revision token);
  void release(std::uint32_t shard);
  /// Returns false if the watch isn't the engine's.
  bool on_watch(kv::watch_id id, const client_side::watch_notification& update);
  /// Returns whether there was anything to do.
  bool step();
  std::uint64_t due_ms() const {
    return knows_time() ? engine_.due_ms() : sharding::never;
  }
  bool is_idle() const {
    return requests_.empty() && turn_ == turn::none && !operator_.has_final_work();
  }
  bool is_old_release() const noexcept {
    return handler_.is_old_release();
  }

private:
  using store_callback = std::function<void(durable::store_response)>;
  enum class turn : std::uint8_t { none, requested, granted };

  std::uint64_t wall_ms() const;
  client_side::own_clocks read_own_clocks() const {
    return {world_.now() / 1'000, wall_ms()};
  }
  bool knows_time() const noexcept {
    return !workload_.reads_cluster_time || corrected_.is_set();
  }
  void poll_cluster_time();
  void on_cluster_time(durable::store_response response);
  void check_time(const durable::invocation& input) const;
  /// Returns the engine, set to the current time.
  durable::engine& engine();
  void schedule_requests();
  void make_request(const std::string& entity);
  void await_reply(std::size_t request, const durable::caller_name& caller);
  void leave(durable::call_id call);
  void on_replies(const durable::effects& effects);
  void schedule_clock_step();
  void set_clock_error(std::int64_t hours);
  void check_due_reminders(const durable::invocation& input) const;
  void run_handler(const durable::invocation& input);
  void crash(std::size_t command, revision token, bool is_suspect);
  void take_turns(const durable::effects& effects);
  void submit_for_engine(durable::request_id id, const sharding::request& request);
  void attach();
  durable::sql::item_reply execute_in_database(const durable::sql::item_request& request,
                                               std::optional<std::uint32_t> failing_server);
  void submit_to_database(durable::request_id id, const durable::sql::item_request& request);
  void submit(const sharding::request& request, const store_callback& then);
  void post_after(std::uint64_t delay_ms, std::function<void()> action);
  template <class... Parts>
  void log(const Parts&... parts) {
    world_.lines().line(world_.now(), trace::nobody, "process", host_.name, parts...);
  }

  world& world_;
  base::random rng_;
  durable_workload workload_;
  durable_checks& checks_;
  const host host_;
  const std::uint64_t clock_offset_ms_;
  std::int64_t clock_error_hours_ = 0;
  client_side::corrected_clock corrected_;
  /// A real host joins its set only when it knows the time. This one defers its shards instead.
  std::map<std::uint32_t, revision> deferred_shards_;
  durable::engine engine_;
  durable_handler handler_;
  durable_operator operator_;
  std::map<std::uint32_t, revision> tokens_;         ///< By shard.
  std::map<durable::call_id, std::size_t> requests_; ///< The commands that await a reply.
  std::set<durable::call_id> waiting_calls_;         ///< Those of `requests_` that may wait.
  /// Those of `requests_` that await a deferred reply, with their callers.
  std::map<durable::call_id, durable::caller_name> awaiting_calls_;
  /// The wall times at which requests have arrived, unless they allow stale replies.
  std::map<durable::call_id, std::uint64_t> arrivals_;
  process_wait_checks waits_;
  std::uint64_t last_call_ = 0;
  turn turn_ = turn::none;
  bool is_quiescing_ = false;
  micros reads_only_until_ = 0;
};

} // namespace quorate::sim
