// One node of the simulation: the production driver and controller while its process runs, and the
// disk that outlives it.
#pragma once

#include "quorate/storage_image.hpp"
#include "messages/controller.hpp"
#include "messages/raft.hpp"
#include "runtime/base/random.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/controller.hpp"
#include "runtime/storage/emulated_files.hpp"
#include "runtime/storage/memory_store.hpp"
#include "tests/kv/archive_in_memory.hpp"
#include "tests/sim/cluster/events.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::sim {

/// The entries that a node applied between the failure of a snapshot file and its next attempt.
struct snapshot_backoff {
  static constexpr log_index unfinished{UINT64_MAX};

  std::uint64_t file = 0;
  log_index after{};
  log_index last = unfinished;
};

/// What the checkers saw of a node last, in its present life. Begins anew with each log.
struct last_seen {
  bool has_log = false;
  log_index commit{};
  log_index applied{};
  quorate::term current_term{};
  quorate::term led_term{}; ///< The newest term that it led.
  raft::log_position last;
  config_version active{};
  std::uint64_t floor_refusals = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t snapshots_wanted = 0;
  std::uint64_t elections = 0;
  disk_room room = disk_room::enough; ///< As the node knew it.
};

struct process {
  process(std::size_t i, base::random stream)
    : index(i),
      disk_draw(stream.fork(1)),
      actor_draw(stream.fork(2)) {
    // nop
  }

  std::size_t index = 0;
  // What happens to one node doesn't shift what happens to others.
  base::random disk_draw;
  base::random actor_draw;
  driver::options options;
  std::shared_ptr<const std::string> name; ///< What its certificate would say.
  storage::memory_store disk;
  storage::emulated_files files; ///< Used if its options say that the disk is paged.
  micros files_busy_until = 0;   ///< The results of file operations arrive in order.
  std::vector<snapshot_backoff> snapshot_backoffs;
  kv::archive_in_memory archive;
  storage::image lost_disk; ///< What it promised counted when it was counted; it never speaks
                            ///< again.
  std::unique_ptr<driver::driver> node; ///< Null: not running.
  std::unique_ptr<membership::controller> control;
  std::uint64_t life = 0;

  // -- its clock ---------------------------------------------------------------------------------------------
  std::uint64_t rate_ppm = 1'000'000; ///< Its own second in real microseconds, inverted.
  std::uint64_t base_ms = 0;
  micros frozen_until = 0;     ///< Its clock stands still.
  std::uint64_t newest_ms = 0; ///< A clock may leap or stand still, but never goes back.
  micros paused_until = 0;
  std::uint64_t missed_ticks = 0; ///< They come together with the next.
  std::uint64_t clock_leaps = 0;
  // By its own clock, in its present life:
  std::uint64_t ticked_ms = 0; ///< When it was told the time last.
  std::uint64_t awake_ms = 0;  ///< For how long it hadn't stood still then,
  std::uint64_t woke_ms = 0;   ///< and how much of that was before it stood still last.
  std::uint64_t leader_ms = 0; ///< When it last heard a leader, or was one.

  // -- between disk, driver and controller -------------------------------------------------------------------
  bool syncing = false;
  micros slow_until = 0;  ///< Its disk: each sync takes `slower` more.
  micros slower = 0;      //
  micros stuck_until = 0; ///< No sync ends before.
  bool hangs = false;     ///< None ends at all.
  bool disk_full = false;
  bool sync_fails = false;  ///< The next one.
  bool disk_failed = false; ///< In this life.
  std::deque<membership::controller_input> to_controller;
  std::deque<membership::controller_output> from_controller;

  /// The process dies after so many more effects. None: it doesn't.
  std::optional<std::uint64_t> effects_left;
  bool departed = false;                      ///< Seen so.
  bool had_successor = false;                 ///< When it departed.
  std::map<storage_id, std::uint64_t> heard;  ///< In this life: the newest boot of each.
  bool said_goodbye = false;                  ///< In this life.
  std::optional<std::uint64_t> stop_asked_ms; ///< By its clock; none: it wasn't asked to stop.
  std::optional<errc> exit_code;              ///< Set if its last process has stopped gracefully.

  std::set<std::pair<kv::watcher_id, kv::watch_id>> watches; ///< That it has begun.

  last_seen seen;
  bool seen_halted = false; ///< In its present life.

  bool running() const noexcept {
    return node != nullptr;
  }
  const raft::core* core() const noexcept {
    return node ? node->raft_core() : nullptr;
  }
  /// Its disk isn't the one that it began with.
  bool was_wiped() const noexcept {
    return lost_disk.identity().has_value();
  }
  bool rotten = false;            ///< Something that was durable on its disk is unreadable.
  bool has_corrupt_store = false; ///< Its store was changed outside of the log.
  bool was_lost() const noexcept {
    return rotten || was_wiped();
  }
  /// What its clock shows.
  std::uint64_t clock_ms(micros now) const noexcept {
    return std::max(newest_ms, base_ms + now / 1'000 * rate_ppm / 1'000'000);
  }
  /// For how long it hasn't stood still by then, at the moment and not at its last tick. A tick
  /// that is much too late wasn't waiting but sleep.
  std::uint64_t awake_at(micros now) const noexcept {
    return awake_ms + std::min(clock_ms(now) - ticked_ms, 2 * options.tick_ms);
  }
  storage_id storage() const {
    return node ? node->identity().storage
                : (disk.durable_state().identity() ? disk.durable_state().identity()->storage
                                                   : storage_id{});
  }
};

} // namespace quorate::sim
