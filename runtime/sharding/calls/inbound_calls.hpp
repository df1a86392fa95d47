// The calls that a process handles as the holder of shards, pure: which may begin now, which wait,
// and what their callers hear.
//
//   inbound_calls calls{{"carts"}};
//   calls.set_valid_until(lease_end);
//   calls.prepare(7, token);
//   calls.begin(7, token);               // from now on, calls for shard 7 are taken
//   calls.received(by, id, request, now);
//   for (auto& each : calls.take_effects().begun) …   // the user's function, then `handled`
//   calls.end(7, false, now);            // and once `is_quiet(7)`, another process may have it
//
// A call begins only while this process surely holds the shard, and its answer leaves only then,
// too: else its caller hears that the outcome is unknown. Those for one key begin one after the
// other.
//
// Thread safety: none; one owner. Complexity: O(log calls) an event; O(calls) if a connection ends.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/sharding/calls/call_time.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

/// A connection of a caller, as its owner numbers them.
using caller_id = strong<struct caller_id_tag, std::uint64_t>;
/// Names a call that has begun.
using run_id = strong<struct run_id_tag, std::uint64_t>;

class inbound_calls {
public:
  /// `shards`: the name of the set.
  explicit inbound_calls(std::string shards) : shards_(std::move(shards)) {
    // nop
  }

  // -- the process's shards -----------------------------------------------------------------------

  /// This process holds the shard, and its user is about to begin it.
  void prepare(std::uint32_t number, revision token);
  /// The user has begun it: calls are taken, unless it was lost or given up meanwhile.
  void begin(std::uint32_t number, revision token);
  /// Refuses what hasn't begun. `is_lost`: another process may have the shard, so callers of what
  /// runs hear at once that the outcome is unknown.
  void end(std::uint32_t number, bool is_lost, std::uint64_t now_ms);
  /// No call of that shard runs.
  bool is_quiet(std::uint32_t number) const {
    return running_in_.count(number) == 0;
  }
  /// How long what the process holds is surely its own. Zero: its lease is gone, so what runs is
  /// lost, also of shards that had to end before; a later lease doesn't change that.
  void set_valid_until(std::uint64_t ms);

  // -- callers ------------------------------------------------------------------------------------

  void received(caller_id by, wire::call_id id, request what, std::uint64_t now_ms);
  /// Its connection has ended: what waits is dropped, and nobody hears of the others.
  void on_gone(caller_id by);

  // -- the user -----------------------------------------------------------------------------------

  void handled(run_id which, reply answer, std::uint64_t now_ms);
  /// The next call for the same key may begin, although this one isn't handled yet.
  void let_next_begin(run_id which, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct begun {
    run_id id{};
    caller_id by{};
    request what;
  };
  struct answered {
    caller_id to{};
    wire::call<reply> what;
  };
  struct refused {
    caller_id to{};
    wire::call_refused what;
  };
  struct effects {
    std::vector<begun> begun_calls;
    std::vector<answered> answers;
    std::vector<refused> refusals;
  };
  effects take_effects() {
    return std::exchange(effects_, {});
  }

  /// The keys of calls that have run for so long.
  std::vector<std::string> hanging(std::uint64_t for_ms, std::uint64_t now_ms) const;
  std::size_t running() const noexcept {
    return running_.size();
  }

private:
  using key_of_shard = std::pair<std::uint32_t, std::string>;

  struct waiting {
    caller_id by{};
    wire::call_id id{};
    request what;
    std::uint64_t until_ms = 0;
  };
  struct run {
    caller_id by{};
    wire::call_id id{};
    key_of_shard key;
    std::uint64_t since_ms = 0;
    bool holds_key = true;    ///< The next call for its key waits for it.
    bool is_answered = false; ///< Its caller knows already that the outcome is unknown.
  };

  error refusal_of(const request& what, std::uint64_t now_ms) const;
  void refuse(const waiting& x, error why);
  void start(waiting x, std::uint64_t now_ms);
  void start_next(const key_of_shard& key, std::uint64_t now_ms);
  void drop(const waiting& x);
  void lose(run& x);

  struct held_shard {
    revision token{};
    bool has_begun = false;
  };

  const std::string shards_;
  std::map<std::uint32_t, held_shard> shards_held_;
  std::uint64_t valid_until_ms_ = 0;
  std::map<run_id, run> running_;
  std::uint64_t last_run_ = 0;
  std::map<std::uint32_t, std::size_t> running_in_;  ///< By shard; none: zero.
  std::map<key_of_shard, std::deque<waiting>> busy_; ///< Keys of calls that run, and who waits.
  std::size_t waiting_ = 0;
  std::size_t waiting_bytes_ = 0;
  /// The last round of a caller in which a call for that shard was refused.
  std::map<std::pair<caller_id, std::uint32_t>, std::uint64_t> refused_rounds_;
  effects effects_;
};

} // namespace quorate::calls
