// Finds the reminder or message whose handler crashes its process (ADR 43).
//
// Each shard has an `owner_record`, which only a graceful release deletes. An owner that finds the
// record knows that its predecessor has crashed, and takes the next of these steps:
//
// 1. Before it runs deliveries that it has inherited, it lists their entities in the record.
// 2. Entities that the predecessor has listed are suspects. Their deliveries run one at a time, and
//    the record counts a crash for each delivery before its handler starts. After each such turn,
//    twice as many deliveries may share the next turn. A crash in a shared turn counts against no
//    delivery, but the deliveries of that turn run alone afterwards.
// 3. A delivery with too many crashes is poison, and runs again only after an operator's retry.
//
// No handler runs before the record that it needs is stored, not even in a full store.
//
// Without a crash, a shard costs one write when it is acquired, and one when it is released.
//
// Thread safety: not thread-safe. Complexity: O(log entities) per delivery, plus the record's size.
#pragma once

#include "runtime/durable/agenda.hpp"
#include "runtime/durable/group_commit.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::durable {

struct task;

class crash_guard {
public:
  /// The crashes after which a delivery is a suspect.
  static constexpr std::uint32_t crashes_to_find_suspects = 2;
  /// The change sets of records have ids from here on, above those of all activations.
  static constexpr activation_id first_write{std::uint64_t{1} << 63};

  enum class verdict : std::uint8_t {
    wait,
    postpone, ///< The store refuses the record.
    run,
    poison,
  };

  /// `keys` must outlive the guard.
  crash_guard(const set_keys& keys, std::uint32_t crashes_max) noexcept
    : keys_(keys),
      crashes_max_(crashes_max) {
    // nop
  }

  // -- shards

  void add_shard(std::uint32_t shard, revision token);
  /// Takes the stored record, which is empty if there is none. Returns the suspected entities.
  std::vector<std::string> on_record(std::uint32_t shard, std::string_view stored);
  /// Returns the transaction that declares a graceful release.
  kv::txn_block remove_shard(std::uint32_t shard);

  // -- deliveries

  /// Decides on an entity's next delivery. After `wait`, ask again when `take_progress` is true.
  /// No crash is counted for a delivery without a handler.
  verdict admit(const address& entity, const task& next, bool has_handler);
  bool is_suspect(const address& entity);
  bool take_progress() noexcept {
    return std::exchange(has_progressed_, false);
  }
  /// Follows `admit` when the handler has returned, or if it won't run after all.
  void leave(const address& entity, bool has_returned);
  /// Lets other suspects run although this entity's handler hasn't returned.
  void on_stuck(const address& entity);
  /// Precedes `remove_shard` if the entity's handler is running, and may still crash the process.
  void on_abandoned(const address& entity, activation_id handler);
  /// Must be called when any handler has returned or is stuck.
  void end_abandoned(activation_id handler);
  /// Forgets a delivery's crashes, so that it runs again after an operator's retry.
  void forget_crashes(const address& entity, std::uint64_t delivery_hash);
  /// Forgets an entity whose deliveries have been attempted. A suspect stays unless `is_complete`.
  void end_wakeup(const address& entity, bool is_complete);

  // -- The sets of a process take turns, so that only the suspects of one turn run in the process.

  /// Returns true once when a suspect needs a turn.
  bool take_turn_request() noexcept;
  void grant_turn() noexcept {
    turn_ = turn::granted;
    has_progressed_ = true;
  }
  /// Returns true once when a granted turn has ended.
  bool take_ended_turn() noexcept;

  // -- records

  std::vector<change_set> take_writes(std::uint64_t now_ms);
  /// A failed write is repeated at `retry_ms`.
  void on_written(activation_id id, const error& failure, std::uint64_t retry_ms);
  std::uint64_t due_ms() const noexcept {
    return changed_shards_.empty() || retry_ms_ == 0 ? never : retry_ms_;
  }

private:
  enum class turn : std::uint8_t { none, requested, granted, used };
  struct listed_entity {
    bool is_suspect = false;
    std::map<std::uint64_t, std::uint32_t> crashes{}; ///< By delivery.
    std::uint64_t counted = 0; ///< The admitted delivery, whose crash is counted in advance.
    std::optional<std::uint32_t> earlier_crashes{}; ///< The entry of `counted` before that.
    std::uint64_t version = 0; ///< The version of the record that has this entry.
  };
  struct guarded_shard {
    revision token{};
    bool is_read = false;
    bool has_crashed = false;
    bool is_refused = false; ///< The store has refused the last write of the record.
    std::map<std::string, listed_entity> entities{};
    std::size_t key_bytes = 0; ///< The size of the keys in `entities`, without suspects.
    std::uint64_t version = 0;
    std::uint64_t durable_version = 0;
    std::uint64_t staged_version = 0; ///< Zero unless a write is undecided.
    activation_id write{};
  };

  /// Returns whether a crash now would be blamed on a suspect, or may be caused by one.
  bool is_isolating() const noexcept {
    return !isolated_.empty() || !abandoned_.empty() || !acquittals_.empty();
  }
  listed_entity* find(const address& entity);
  verdict decide(const address& entity, const task& next, bool has_handler);
  verdict admit_suspect(const address& entity, listed_entity& entry, std::uint64_t delivery_hash);
  std::uint64_t change(std::uint32_t shard);
  static owner_record record_of(const guarded_shard& shard, bool only_suspects);

  const set_keys& keys_;
  const std::uint32_t crashes_max_;
  std::map<std::uint32_t, guarded_shard> shards_;
  std::set<std::uint32_t> changed_shards_;
  std::map<activation_id, std::uint32_t> writes_;
  std::uint64_t last_write_ = first_write.value;
  std::uint64_t retry_ms_ = 0;

  std::set<address> waiting_suspects_;
  std::set<address> isolated_;
  std::set<activation_id> abandoned_; ///< The isolated handlers that have outlasted their shards.
  std::size_t turn_size_ = 1;         ///< How many deliveries may share a turn.
  bool is_turn_shared_ = false;
  std::size_t turn_vacancies_ = 0; ///< How many more deliveries may join the used turn.
  /// The shards whose stored record counts a crash that hasn't happened, and the version without
  /// it.
  std::map<std::uint32_t, std::uint64_t> acquittals_;
  turn turn_ = turn::none;
  bool has_progressed_ = false;
};

} // namespace quorate::durable
