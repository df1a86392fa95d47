// A process that shares shards with others, from its start to its end: `sharding::participant` on
// top of the production client, joined as the actors join them. Its connections are those of the
// network's actors: what is asked on one is answered, or the process hears that the node is gone.
//
// Thread safety: none.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/caller.hpp"
#include "runtime/client/sharding/participant.hpp"
#include "runtime/client/watch_client.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/call_checks.hpp"
#include "tests/sim/workers/call_lines.hpp"
#include "tests/sim/workers/shard_checks.hpp"
#include "tests/sim/workers/worker_calls.hpp"
#include "tests/sim/workers/worker_jobs.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace quorate::sim {

struct worker_options {
  sharding::entry_options process;
  sharding::shard_options shards;
  // How the callbacks of its user behave:
  std::uint64_t callback_ms_max = 5;
  std::uint64_t hang_percent = 0; ///< They take longer than they may.
  std::uint64_t fail_percent = 0;
  call_profile calls;
  job_profile jobs;
};

/// What all of them have in common.
struct worker_environment {
  shard_checks shards;
  call_checks calls;
  call_connections network;
  job_checks jobs;
};

class worker {
public:
  worker(world& sim_world, base::random rng, const worker_options& options,
         worker_environment& common, worker_number number);

  void begin();

  // -- what befalls it ----------------------------------------------------------------------------------------------

  /// What arrives waits, and its clock goes on.
  void pause(micros duration);
  /// Pauses when the next call arrives, so that the call is the first event after the pause.
  void pause_at_next_call(micros duration) {
    calls_.before_next_request([this, duration] { pause(duration); });
  }
  /// It reaches none of these nodes, and hears nothing of them.
  void partition_from_nodes(std::uint64_t nodes, micros duration);
  /// Its connections to other processes break, and it makes none for so long.
  void partition_from_workers(micros duration);
  void kill();
  /// It gives back what it has, and leaves.
  void retire();
  /// History is gone that somebody may need.
  void compact(revision to);
  /// From now on its callbacks neither hang nor fail, and it reaches all nodes.
  void quiesce() {
    options_.hang_percent = options_.fail_percent = 0;
    partitioned_until_.clear();
    calls_.quiesce();
    if (jobs_)
      jobs_->quiesce();
  }

  // -- how it stands ------------------------------------------------------------------------------------------------

  const std::string& name() const noexcept {
    return options_.process.name;
  }
  worker_number number() const noexcept {
    return number_;
  }
  std::uint32_t weight() const noexcept {
    return options_.shards.weight;
  }
  bool is_alive() const noexcept {
    return is_alive_;
  }
  bool is_paused() const noexcept {
    return world_.now() < paused_until_;
  }
  /// Null: the process has no queue.
  worker_jobs* jobs() noexcept {
    return jobs_ ? &*jobs_ : nullptr;
  }
  bool is_retiring() const noexcept {
    return is_retiring_;
  }

private:
  using action = std::function<void()>;
  using reply_callback = std::function<void(client_side::reply_content)>;
  using store_callback = std::function<void(sharding::store_response)>;
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0; ///< Of all that it has made.
    bool is_broken = false;   ///< The process hears of that soon.
  };

  void run_when_active(action task);
  void run_until_idle();
  bool run_once();
  void schedule_wakeup();
  void submit(sharding::request request, store_callback then);
  void notify_user(const sharding::participant::effects& effects);
  void start_user_callback(const sharding::participant::user_callback& callback);
  void run_callback(const sharding::participant::user_callback& callback, bool is_graceful = true);
  bool finish_retirement();

  // -- connections (worker_links.cpp) ---------------------------------------------------------------------------------
  std::uint64_t connect(const std::string& address);
  void on_disconnected(const std::string& address, std::uint64_t connection);
  void break_connection(const std::string& address);
  void send(const client_side::outgoing_request& request);
  void deliver(const client_side::outgoing_request& request, const reply_callback& then);
  void send_to_node(std::size_t node, const client_side::request_content& request,
                    const reply_callback& then);
  void watch(const std::string& address, const kv::watch_calls& calls);

  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random rng_;
  worker_options options_;
  shard_checks& checks_;
  worker_number number_;
  client_side::caller caller_;
  client_side::watch_client watch_client_;
  sharding::participant participant_;
  sharding::set_id shards_;
  worker_calls calls_;
  std::optional<worker_jobs> jobs_; ///< None: the shards have no queue.
  std::map<client_side::call_id, store_callback> requests_;
  std::uint64_t last_call_ = 0;
  std::map<std::string, connection> connections_; ///< By address.
  std::uint64_t last_connection_ = 0;
  std::map<std::size_t, micros> partitioned_until_; ///< By node.
  micros paused_until_ = 0;
  std::uint64_t wakeup_ms_ = sharding::never;
  bool is_alive_ = true;
  bool is_retiring_ = false;
};

} // namespace quorate::sim
