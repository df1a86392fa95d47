// A whole cluster in one thread: nodes, network, disks and clocks, driven by one seed. Tests put
// faults, clients and operators on top.
//
// The nodes are the production driver and controller, joined as their actors join them: a queue in
// each direction, each message after a small delay of its own.
//
// Thread safety: none. Errors: a broken promise is a `violation`, thrown from whichever event broke
// it.
#pragma once

#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/store.hpp"
#include "runtime/base/random.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/membership/controller.hpp"
#include "tests/sim/checks/checkers.hpp"
#include "tests/sim/cluster/connections.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/cluster/network.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/runner/trace.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace quorate::sim {

struct world_conditions {
  micros disk_min = 100;
  micros disk_max = 1'000;
  micros sync_word_max = 200; ///< Until a node hears that a sync is done.
  micros controller_delay_max = 500;
  membership::controller_settings control;
  std::uint64_t clock_skew_percent = 0; ///< Clocks run so much too fast or slow, at most.
  std::uint64_t peer_down_percent = 0;  ///< How often a peer notices at once that a process died.
  bool watched = true; ///< Else no promise is checked: for tests of what callers notice.
  indivisible_work largest_work;
  micros work_step_max = 100;            ///< The longest time between two steps of pending work.
  std::uint64_t file_fault_permille = 0; ///< How often an operation of a paged disk fails.
  bool refuses_files = false;            ///< No paged disk has space for a snapshot.
  std::uint64_t unpaged_nodes = 0;       ///< Bit i: node i has a custom storage engine.
  bool paces_rounds = false;             ///< See `raft::round_pacer`.
  bool has_witnesses = false;            ///< Clients share a process with a node.
};

/// The wall clocks show this when the world begins, plus their skew.
inline constexpr std::uint64_t first_wall_ms = 1'000'000;
inline constexpr std::uint64_t wall_skew_ms_max = 500;

class world {
public:
  using question = std::variant<kv::request, kv::store_request, membership::reconfigure_request,
                                ops::question, membership::provision_request, ops::joined_request,
                                ops::transfer_request, membership::forced_provision_request>;
  using answer_handler = std::function<void(const driver::reply_body&)>;

  world(std::uint64_t seed, world_conditions with, trace& lines, coverage& situations);
  world(const world&) = delete;
  world& operator=(const world&) = delete;
  ~world();

  // -- nodes ------------------------------------------------------------------------------------------------------

  /// A node with empty storage, not running. Its address is its name unless it has one.
  std::size_t add(driver::options with);
  void start(std::size_t i);
  /// The process dies; a part of what wasn't synced may survive, or with `forget` nothing of it.
  void crash(std::size_t i, bool forget);
  /// Its disk has more or less room from now on, through all lives.
  void set_room(std::size_t i, disk_room now);
  /// Its disk neither writes nor fails, through all lives; or it does again.
  void hang(std::size_t i, bool now);
  /// From its next start it is reached at another address, and at the old one no longer.
  void move(std::size_t i, const std::string& address);
  /// The process is asked to end in order, and does so a little later, unless it crashes first.
  void stop(std::size_t i);
  /// Its disk is gone; an empty one stands in its place. It isn't running.
  void wipe(std::size_t i);
  /// An entry that was durable there becomes unreadable. It isn't running.
  void rot(std::size_t i, std::uint64_t salt);
  void pause(std::size_t i, micros duration);
  /// Its clock doesn't go on for so long.
  void stop_clock(std::size_t i, micros duration);
  void advance_clock(std::size_t i, std::uint64_t by_ms);
  /// Changes the process's store outside of the log, as faulty memory would.
  void corrupt_store(std::size_t i);
  /// From here on anything may be broken.
  void watch_no_more() noexcept {
    checks_.watch_no_more();
    conditions_.watched = false;
  }
  bool watched() const noexcept {
    return conditions_.watched;
  }
  std::size_t size() const noexcept {
    return processes_.size();
  }
  process& at(std::size_t i) {
    return *processes_.at(i);
  }
  const process& at(std::size_t i) const {
    return *processes_.at(i);
  }
  std::size_t index_of(const std::string& address) const;

  // -- callers ------------------------------------------------------------------------------------------------------

  /// Asks the node now. Without an answer if it isn't running or dies first.
  void ask(std::size_t i, question what, answer_handler then, const principal& by = {});
  /// Returns the witness of a random node, for a read that has begun.
  raft::read_witness draw_witness();
  /// Whoever still waits doesn't care any more.
  void forget_callers();
  /// Fails if a caller of a running node has waited for longer than that.
  void require_answered(micros timeout) const;
  /// Returns whether a read of a past revision has waited for longer than `age`.
  bool has_past_read_older_than(micros age) const;

  // -- who watches keys -----------------------------------------------------------------------------------------------

  /// Zero: it isn't running.
  kv::watcher_id connect(std::size_t i, base::random draw,
                         std::function<void(const kv::watch_notification&)> hears,
                         std::function<void()> closed);
  /// They arrive together.
  void watch(kv::watcher_id client, std::vector<kv::watch_request> requests);
  /// Nothing is heard of that connection any more.
  void hang_up(kv::watcher_id client);

  // -- time -----------------------------------------------------------------------------------------------------------

  void run_for(micros duration);
  /// Whether it came true in time.
  bool run_until(const std::function<bool()>& condition, micros at_most);
  /// One event.
  bool step();
  events& time() noexcept {
    return time_;
  }
  const events& time() const noexcept {
    return time_;
  }
  micros now() const noexcept {
    return time_.now();
  }

  // -- what it is made of -----------------------------------------------------------------------------------------

  network& net() noexcept {
    return network_;
  }
  world_conditions& conditions() noexcept {
    return conditions_;
  }
  const checkers& checks() const noexcept {
    return checks_;
  }
  const ledger& log() const noexcept {
    return ledger_;
  }
  ledger& log() noexcept {
    return ledger_;
  }
  coverage& situations() noexcept {
    return situations_;
  }
  trace& lines() noexcept {
    return lines_;
  }
  const trace& lines() const noexcept {
    return lines_;
  }
  base::random stream(std::uint64_t label) const {
    return base::random{seed_}.fork(label);
  }
  /// The running node that leads in the newest term, and whose controller knows it.
  std::optional<std::size_t> leader() const;

  /// Makes the wall clocks of all nodes wrong by that much.
  void set_wall_offset(std::uint64_t ms) noexcept {
    wall_offset_ms_ = ms;
  }
  /// Puts one node's wall clock ahead, whenever there are enough voters to outvote it.
  void set_one_clock_ahead(std::size_t node, std::uint64_t ms) noexcept {
    node_ahead_ = node;
    node_ahead_ms_ = ms;
  }

private:
  struct waiting {
    std::size_t node = 0;
    std::uint64_t life = 0;
    arrival_time since;
    answer_handler then;
    bool reads_past_revision = false;
  };
  using on_process = std::function<void(process&)>;

  void later(process& p, micros delay, on_process what);
  void run_on(std::size_t i, std::uint64_t life, const on_process& what);
  void touch(process& p);
  void end_in_order(process& p);
  base::random end(process& p);
  void show(const process& p);
  bool spend(process& p);
  bool is_foreign(const process& p) const;
  bool has_successor(const process& p) const;
  void perform(process& p, driver::effects& e);
  void write(process& p, storage::write_batch batch);
  void sync(process& p);
  void archive(process& p, const kv::archive_io_request& order);
  void execute(process& p, const storage::io_request& request);
  void deliver(process& p, const storage::io_result& done);
  void receive(std::size_t to, const std::shared_ptr<const node_mail>& mail);
  void answer(process& p, driver::reply said);
  void say(kv::watcher_id client, on_process action);
  void tell(process& p, kv::watcher_update update);
  void close_connections(const process& p);
  static void note_leader(process& p, const node_mail& mail);
  void pass_time(process& p) const;
  void require_no_false_peace(process& p);
  void to_controller(process& p, membership::controller_input input);
  void run_controller(process& p);
  void from_controller(process& p);
  void tick(process& p);
  void hear_ticks(process& p);
  std::uint64_t local_ms(process& p) const;
  void storage_fails(process& p, const char* how);
  void tell_room(process& p);
  void tell_peers_down(const process& dead, base::random draw);

  std::uint64_t seed_;
  world_conditions conditions_;
  trace& lines_;
  coverage& situations_;
  events time_;
  // Never drawn from: the streams of processes, lives and crashes are forks of them.
  base::random process_draw_;
  base::random node_draw_;
  base::random fault_draw_;
  base::random witness_draw_;
  network network_;
  std::uint64_t wall_offset_ms_ = 0;
  std::size_t node_ahead_ = SIZE_MAX;
  std::uint64_t node_ahead_ms_ = 0;
  ledger ledger_;
  checkers checks_;
  std::vector<std::unique_ptr<process>> processes_;
  std::map<std::string, std::size_t> addresses_;
  std::uint64_t next_token_ = 1;
  std::map<driver::request_token, waiting> callers_;
  std::uint64_t next_watcher_ = 1;
  watch_connection_map connections_;
};

} // namespace quorate::sim
