// The lifecycle of one set's entities in this process: activation, passivation and hand-off.
//
// Phases: waiting_for_slot -> slot_reserved -> active -> draining -> queued or queued_in_bulk
//         -> stopping -> straggling -> killed -> stuck
//
// Passivation is paced, because exit handlers usually write to the store: the entities in
// `stopping` form the *stop window*, and other entities are queued while that window is full.
//
// An actor may terminate in any phase from `active` on. A key's next actor starts only after the
// previous one has terminated, because both would write under the same fencing token. A stuck actor
// is abandoned only in a hand-off, because releasing the shard invalidates that token.
//
// Messages are queued in `calls::inbound_calls`, where they can expire or be redirected to the
// shard's next owner. The table receives a key's next message once the actor has taken the previous
// one, and gives back messages that no handler has seen.
//
// Thread safety: not thread-safe. Complexity: O(log entities + the entity's open requests) per
// event.
#pragma once

#include "quorate/entities/stop_reason.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sharding {

/// Identifies one activation of an entity, that is, one actor spawned for its key. Never reused.
using activation_id = strong<struct activation_tag, std::uint64_t>;

struct entity_options {
  std::size_t actors_max = 1'000'000;
  std::uint64_t idle_timeout_ms = 120'000;
  std::uint64_t drain_timeout_ms = 3'000; ///< Time for an entity to reply before it is stopped.
  std::uint64_t passivation_timeout_ms = 30'000; ///< Excludes the wait for the stop window.
  std::size_t stop_window = 1'024;
};

struct entity_counts {
  std::uint64_t active = 0;
  std::uint64_t activated_total = 0;
  std::uint64_t passivated_total = 0;
  std::uint64_t killed_total = 0;
};

/// The entities that stopped without completing their exit handlers, since the previous report.
struct failed_exits {
  std::uint64_t killed = 0;
  std::uint64_t crashed = 0; ///< Terminated with an error after the exit message was sent.
  std::string last_key{};
};

/// The operations that the host performs on an actor.
namespace entity_commands {

struct spawn {
  std::string key;
  std::uint32_t shard = 0;
  revision token{};
};
struct deliver {
  calls::started_call_id call{};
  shared_bytes message;
  std::uint32_t depth = 0; ///< See `calls::request::depth`.
};
/// Tells the host to call `inbound_calls::unblock_key` once the actor has taken this call from its
/// mailbox and is ready for the next.
struct probe_mailbox {
  calls::started_call_id call{};
};
/// Tells the host to send the actor an exit message, which queues behind all delivered messages.
struct stop {
  stop_reason reason{};
};
struct kill {};
/// Drops the host's handle: the actor has terminated, or is abandoned.
struct release {};

using any_command = std::variant<spawn, deliver, probe_mailbox, stop, kill, release>;

} // namespace entity_commands

class entity_table {
public:
  explicit entity_table(entity_options options) : options_(options) {
    // nop
  }

  // -- events; each must be followed by `step` ------------------------------------------------------

  void request_passivation(activation_id id, std::uint64_t now_ms);
  /// Reports an actor's termination. `unhandled` lists the calls that were still in its mailbox.
  void on_terminated(activation_id id, const std::vector<calls::started_call_id>& unhandled,
                     bool has_crashed = false);
  /// Passivates all entities, including those that the next input activates.
  void shut_down() noexcept {
    is_shutting_down_ = true;
  }

  struct effects {
    std::vector<std::pair<activation_id, entity_commands::any_command>> commands; ///< In order.
    calls::entity_output output;
    /// True if queued entities have been stopped during a hand-off, whose timeout must restart.
    bool extends_hand_off = false;
    std::optional<failed_exits> failures; ///< To be logged. Set once per second, and in the last
                                          ///< step.
  };
  effects step(calls::entity_input input, std::uint64_t now_ms);
  /// When to call `step` again, if nothing happens before.
  std::uint64_t due_ms() const;

  /// Returns whether a finished call could unblock a draining or waiting entity.
  bool awaits_replies() const noexcept {
    return count_in_phase(phase::draining) + count_in_phase(phase::waiting_for_slot) > 0;
  }
  bool empty() const noexcept {
    return entities_.empty();
  }
  const entity_counts& counts() const noexcept {
    return counts_;
  }

private:
  enum class phase : std::uint8_t {
    waiting_for_slot, ///< No actor yet, because `actors_max` is reached.
    slot_reserved,    ///< No actor yet, but a slot is reserved for it.
    active,
    draining,       ///< Waits for outstanding replies.
    queued,         ///< Waits for the stop window, and a call may wait for this entity.
    queued_in_bulk, ///< Waits for the stop window with the other idle entities of its shard.
    stopping,       ///< The exit message was sent.
    straggling,     ///< Like `stopping`, but too slow to keep occupying the stop window.
    killed,
    stuck, ///< The actor survived the kill, because a handler blocks or awaits a response.
    terminated,
  };
  static constexpr std::size_t phase_count = static_cast<std::size_t>(phase::terminated) + 1;

  struct entity {
    activation_id id{};
    std::string key;
    std::uint32_t shard = 0;
    phase state = phase::waiting_for_slot;
    stop_reason reason = stop_reason::none;
    /// This entity's node in `entities_by_phase_`.
    std::list<entity*>::iterator phase_list_position{};
    std::uint64_t last_use_or_passivation_ms = 0; ///< The last use, or the start of the
                                                  ///< passivation.
    std::uint64_t phase_deadline_ms = never;      ///< When the phase times out.
    std::uint64_t latest_call_deadline_ms = 0;    ///< The latest deadline of a delivered call.
    std::uint64_t delivered_call_count = 0;       ///< Excludes calls that the actor left unhandled.
    std::vector<calls::started_call_id> calls_awaiting_reply{}; ///< Delivered calls without a
                                                                ///< reply.
    /// Calls held until the key's next actor starts.
    std::vector<calls::started_call_id> buffered_calls{};
  };
  struct tracked_call {
    calls::started_call call;
    entity* receiver = nullptr;
    bool is_mailbox_probe_sent = false;
  };

  std::list<entity*>& entities_in_phase(phase state) noexcept {
    return entities_by_phase_[static_cast<std::size_t>(state)];
  }
  std::size_t count_in_phase(phase state) const noexcept {
    return entities_by_phase_[static_cast<std::size_t>(state)].size();
  }
  bool has_free_slot() const noexcept;
  void set_phase(entity& target, phase next, std::uint64_t timer_ms = never);
  void mark_recently_used(entity& target, std::uint64_t now_ms);
  void remove(entity& target);

  entity& find_or_add_entity(const calls::started_call& call, std::uint64_t now_ms);
  void route_call(calls::started_call call, std::uint64_t now_ms);
  bool may_start_in_drain(const calls::request& content) const;
  bool accepts_calls(const entity& target) const;
  void passivate_within_drain(entity& target, calls::drain_start drain, std::uint64_t now_ms);
  void request_mailbox_probe(calls::started_call_id id);
  void on_call_finished(calls::started_call_id id);
  void requeue_buffered_calls(entity& target);
  void fail_buffered_calls(entity& target, const error& reason);

  void remove_terminated(entity& target);
  void check_invariants() const; ///< Defined in ../invariants.cpp.

  // -- defined in entity_passivation.cpp
  void passivate(entity& target, stop_reason reason, std::uint64_t now_ms);
  std::size_t queued_count() const noexcept;
  bool is_stop_window_full() const noexcept;
  void stop_or_enqueue(entity& target, phase queue = phase::queued);
  void await_replies_or_stop(entity& target, std::uint64_t now_ms);
  void stop(entity& target);
  std::uint64_t straggler_check_ms() const;
  void stop_queued_entities(std::uint64_t now_ms);
  void on_exit_handler_returned(entity& target, bool has_crashed);
  void record_failed_exit(const entity& target, std::uint64_t failed_exits::*count);
  void report_failed_exits(std::uint64_t now_ms);
  void on_phase_timeout(entity& target, std::uint64_t now_ms);
  void passivate_idle(std::uint64_t now_ms);
  void make_room_for_waiting_entities(std::uint64_t now_ms);
  void drain(std::uint32_t shard, stop_reason reason, std::uint64_t now_ms);
  void complete_drain_if_empty(std::uint32_t shard);

  entity_options options_;
  std::map<activation_id, entity> entities_;
  std::map<std::pair<std::uint32_t, std::string_view>, entity*> entities_by_key_;
  /// The entities in each phase, in the order in which they entered it. Active entities are in LRU
  /// order.
  std::array<std::list<entity*>, phase_count> entities_by_phase_;
  std::set<std::pair<std::uint64_t, activation_id>> timers_;
  std::map<calls::started_call_id, tracked_call> calls_;
  std::map<std::uint32_t, calls::drained_shard> draining_shards_;
  std::uint64_t last_activation_id_ = 0;
  std::uint64_t next_periodic_step_ms_ = never; ///< When the next periodic step is due.
  bool is_shutting_down_ = false;
  bool is_bulk_queue_next_ = false; ///< The two queues alternate, so that neither starves.
  /// Whether the oldest entity of the stop window, or a straggler, has terminated since the last
  /// step, and when that last happened.
  bool has_window_advanced_ = false;
  std::uint64_t window_advanced_ms_ = 0;
  std::uint64_t next_extension_ms_ = 0; ///< The earliest time for `effects::extends_hand_off`.
  std::optional<failed_exits> unreported_failures_;
  std::uint64_t next_failure_report_ms_ = 0;
  entity_counts counts_;
  effects effects_;
};

} // namespace quorate::sharding
