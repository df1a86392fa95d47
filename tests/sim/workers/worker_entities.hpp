// The entities of a simulated process: the production `entity_table`, hosted as `entity_host_actor`
// hosts it, and a model of CAF's actors whose handlers are slow, throw, quit or never reply.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/sharding/calls/inbound_calls.hpp"
#include "runtime/sharding/entities/entity_table.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/call_checks.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace quorate::sim {

struct entity_profile {
  sharding::entity_options table_options;
  std::uint64_t handler_ms_max = 20;
  /// The percentage of handlers that quit or passivate their actor after replying.
  std::uint64_t quit_percent = 0;
  std::uint64_t nested_call_percent = 0; ///< The percentage of handlers that await a request.
  /// The percentage of exit handlers that await a request in a hand-off.
  std::uint64_t exit_request_percent = 0;
  // Faults, which stop when the cluster heals:
  /// The percentage of message and exit handlers that block for up to twice the passivation
  /// timeout.
  std::uint64_t slow_handler_percent = 0;
  /// The percentage of message handlers that defer their reply, and of exit handlers that don't
  /// quit.
  std::uint64_t unresponsive_percent = 0;
  /// The percentage of handlers and actor initializations that throw.
  std::uint64_t throw_percent = 0;
};

/// The handler or entity that makes a nested call.
struct nested_caller {
  std::string key;
  std::uint32_t shard = 0;
  std::uint32_t depth = 0;          ///< The depth of the call that is being handled.
  calls::started_call_id handler{}; ///< Zero for an entity.
  bool is_exit_handler = false;
};

class worker_entities {
public:
  using action = std::function<void()>;
  struct host_process {
    worker_number incarnation_number = 0;
    std::function<void(action)> run_when_active;
    /// Calls another key if that is safe, and then continues.
    std::function<void(const nested_caller&, action)> make_nested_call;
  };

  worker_entities(world& in, base::random rng, const entity_profile& profile, call_checks& checks,
                  calls::inbound_calls& inbound, host_process host);

  /// Schedules a step of the entity table if there is new input or a timer is due. Returns whether
  /// a step was scheduled.
  bool run_once();
  std::uint64_t due_ms() const {
    return pending_input_ ? sharding::never : entity_table_.due_ms();
  }
  void stop_injecting_faults();
  /// Checks that all entities of the shard have stopped. Called just before the process releases
  /// the shard.
  void require_entities_stopped(std::uint32_t shard) const;

private:
  struct actor {
    sharding::activation_id id{};
    sharding::entity_commands::spawn spawn_command;
    std::deque<sharding::entity_commands::any_command> mailbox{};
    std::set<calls::started_call_id> unanswered_calls{};
    /// True while the actor can't take a message, including after it has terminated.
    bool is_busy = true;
    bool is_killed = false;
    bool is_abandoned = false;
    bool has_terminated = false;
  };

  void step_entity_table();
  void perform_entity_command(sharding::activation_id id,
                              sharding::entity_commands::any_command command);
  void spawn(sharding::activation_id id, const sharding::entity_commands::spawn& identity);
  void process_mailbox(actor& self);
  void handle(actor& self, const sharding::entity_commands::deliver& message);
  void handle_exit(actor& self, stop_reason reason);
  /// Continues the actor after a handler's duration and, if `asks` is set, a request to another
  /// key.
  void work(const actor& self, bool asks, nested_caller caller, std::function<void(actor&)> next);
  void terminate(actor& self);
  void fail_unanswered_calls(actor& self);
  micros random_handler_duration();
  /// Continues the actor after a delay, unless it no longer exists.
  void run_later(const actor& self, micros delay, std::function<void(actor&)> next);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random rng_;
  entity_profile profile_;
  call_checks& call_checks_;
  calls::inbound_calls& inbound_calls_;
  host_process host_;
  sharding::entity_table entity_table_;
  std::optional<calls::entity_input> pending_input_;
  bool entity_table_needs_step_ = false;
  std::map<sharding::activation_id, actor> actors_;
};

} // namespace quorate::sim
