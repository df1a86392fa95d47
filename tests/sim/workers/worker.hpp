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
  std::uint64_t call_ms_max = 5;
  std::uint64_t hang_percent = 0; ///< They take longer than they may.
  std::uint64_t fail_percent = 0;
  calling_habits calls;
  job_habits jobs;
};

/// What all of them have in common.
struct shared_work {
  shard_checks shards;
  call_checks calls;
  call_lines lines;
  job_checks jobs;
};

class worker {
public:
  worker(world& in, base::random draw, const worker_options& how, shared_work& common,
         worker_number number);

  void begin();

  // -- what befalls it ----------------------------------------------------------------------------------------------

  /// What arrives waits, and its clock goes on.
  void stand_still(micros lasts);
  /// Pauses when the next call arrives, so that the call is the first event after the pause.
  void stand_still_at_next_call(micros lasts) {
    calls_.before_next_request([this, lasts] { stand_still(lasts); });
  }
  /// It reaches none of these nodes, and hears nothing of them.
  void cut_off(std::uint64_t nodes, micros lasts);
  /// Its connections to other processes break, and it makes none for so long.
  void cut_off_from_others(micros lasts);
  void kill();
  /// It gives back what it has, and leaves.
  void retire();
  /// History is gone that somebody may need.
  void compact(revision to);
  /// From now on its callbacks neither hang nor fail, and it reaches all nodes.
  void calm_down() {
    how_.hang_percent = how_.fail_percent = 0;
    cut_until_.clear();
    calls_.calm_down();
    if (jobs_)
      jobs_->calm_down();
  }

  // -- how it stands ------------------------------------------------------------------------------------------------

  const std::string& name() const noexcept {
    return how_.process.name;
  }
  worker_number number() const noexcept {
    return number_;
  }
  std::uint32_t weight() const noexcept {
    return how_.shards.weight;
  }
  bool lives() const noexcept {
    return lives_;
  }
  bool stands_still() const noexcept {
    return world_.now() < still_until_;
  }
  /// Null: the process has no queue.
  worker_jobs* jobs() noexcept {
    return jobs_ ? &*jobs_ : nullptr;
  }
  bool retires() const noexcept {
    return retires_;
  }

private:
  using action = std::function<void()>;
  using hears = std::function<void(client_side::reply_content)>;
  using hears_store = std::function<void(sharding::store_response)>;
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0; ///< Of all that it has made.
    bool is_broken = false;   ///< The process hears of that soon.
  };

  void arrive(action what);
  void work();
  bool work_once();
  void sleep();
  void submit(sharding::request what, hears_store then);
  void tell_user(const sharding::participant::effects& news);
  void call(const sharding::participant::user_callback& what);
  void run_callback(const sharding::participant::user_callback& what, bool is_graceful = true);
  bool finish_retirement();

  // -- connections (worker_links.cpp) ---------------------------------------------------------------------------------
  std::uint64_t connect(const std::string& to);
  void lose(const std::string& address, std::uint64_t connection);
  void hang_up(const std::string& address);
  void send(const client_side::outgoing_request& what);
  void deliver(const client_side::outgoing_request& what, const hears& then);
  void ask(std::size_t node, const client_side::request_content& what, const hears& then);
  void watch(const std::string& at, const kv::watch_calls& calls);

  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random draw_;
  worker_options how_;
  shard_checks& checks_;
  worker_number number_;
  client_side::caller caller_;
  client_side::watch_client watching_;
  sharding::participant sharing_;
  sharding::set_id shards_;
  worker_calls calls_;
  std::optional<worker_jobs> jobs_; ///< None: the shards have no queue.
  std::map<client_side::call_id, hears_store> requests_;
  std::uint64_t last_call_ = 0;
  std::map<std::string, connection> connections_; ///< By address.
  std::uint64_t last_connection_ = 0;
  std::map<std::size_t, micros> cut_until_; ///< By node.
  micros still_until_ = 0;
  std::uint64_t wakes_ms_ = sharding::never;
  bool lives_ = true;
  bool retires_ = false;
};

} // namespace quorate::sim
