// Random programs for two durable entities, and the handlers that interpret them.
//
// A program has one result on a cluster, whatever its latencies. Time is divided into rounds of
// slots, and each step and timer has a slot of its own. Retries and repetitions take whole rounds,
// so they stay in their slot. Within a slot, each entity gets messages only from the other.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace handler_programs {

inline constexpr std::chrono::milliseconds slot_length{300};
inline constexpr int slots_per_round = 200;

struct journal {
  std::string text;
  int job_slot = 0; ///< When the entity last asked a queue.
  int changed_slot = 0;
  QUORATE_SCHEMA("journal", 1, text, job_slot, changed_slot)
};
struct echo {
  std::string text{};
  double number = 0;
  QUORATE_SCHEMA("echo", 1, text, number)
};
/// Runs the routine with that index.
struct invoke {
  using reply = echo;
  int routine = 0;
  QUORATE_SCHEMA("invoke", 1, routine)
};

/// Waits for a change in that slot or later.
struct await_change {
  using reply = echo;
  int slot = 0;
  int last_slot = 0; ///< Ends the wait.
  QUORATE_SCHEMA("await_change", 1, slot, last_slot)
};

/// Has no effect.
struct touch {
  QUORATE_SCHEMA("touch", 1)
};

inline constexpr quorate::entity_set<journal, invoke, await_change> subjects{"subjects"};
inline constexpr quorate::entity_set<journal, invoke> peers{"peers"};
inline constexpr quorate::job_queue<invoke> chores{"chores"};
inline constexpr quorate::table<int, echo> notes{"notes"};

using entity = quorate::durable_entity<journal>;

enum class ending : std::uint8_t {
  reply,
  binary_reply,
  infinite_reply,
  refusal,
  error,
  exception,
  foreign_exception
};

struct routine {
  std::vector<std::function<void(entity&)>> actions{};
  ending end = ending::reply;
  int recovery_slot = 0; ///< From then on, an entity of `subjects` replies instead of failing.

  /// Returns or throws what `end` specifies.
  quorate::result<echo> finish() const;
};

struct step {
  /// `answer` lets the peer or worker reply that was asked with the routine, if any.
  enum class kind : std::uint8_t { request, deliver, answer, waiting_request, waiting_question };
  kind action = kind::request;
  int slot = 0;
  std::string key{};
  int routine = 0;
  std::string idempotency_key{};
  await_change awaited{};
};

struct program {
  std::vector<routine> routines;
  std::vector<step> steps; ///< In the order of their slots.
  quorate::durable_options options;
  bool reads_questions = false; ///< Selects the form of `on_reply`.
  bool takes_late_replies = false;

  /// The program must outlive the behavior.
  quorate::durable_behavior<journal> behavior() const;
};

/// `below(n)` returns a random number in [0, n).
program generate(const std::function<int(int)>& below);

/// Both `durable_set` and the simulation start at slot zero.
std::chrono::system_clock::time_point start_of(int slot);
int slot_at(std::chrono::system_clock::time_point time);

std::string describe(const quorate::result<echo>& outcome);
/// Removes the generated part of each job name, message id and question id, and the exact delay of
/// each timeout.
std::string without_ids(std::string text);

} // namespace handler_programs
