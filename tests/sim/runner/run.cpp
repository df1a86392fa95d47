#include "tests/sim/runner/run.hpp"

#include "tests/sim/bootstrap_simulation.hpp"
#include "tests/sim/checks/liveness.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/auth_user.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/clients/hasty_caller.hpp"
#include "tests/sim/clients/lease_holder.hpp"
#include "tests/sim/clients/limit_client.hpp"
#include "tests/sim/clients/operators.hpp"
#include "tests/sim/clients/store_clients.hpp"
#include "tests/sim/clients/users.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/deployment_simulation.hpp"
#include "tests/sim/faults/copies.hpp"
#include "tests/sim/faults/faults.hpp"
#include "tests/sim/faults/swarm.hpp"
#include "tests/sim/lag_simulation.hpp"
#include "tests/sim/rollout_simulation.hpp"
#include "tests/sim/watches/etcd_watch_client.hpp"
#include "tests/sim/watches/watch_users.hpp"
#include "tests/sim/watches/watchers.hpp"
#include "tests/sim/workers/workers.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

namespace quorate::sim {

namespace {

constexpr std::uint64_t operations_min = 100;
constexpr const char* moved_to = "moved";

enum run_streams : std::uint64_t {
  start_times = 20,
  fault_times = 21,
  founding = 22,
  copying = 23,
  upgrades = 24,
  first_client = 1'000,
  first_operator = 2'000,
  first_user = 3'000,
  first_store_client = 4'000,
  first_holder = 5'000,
  first_watcher = 6'000,
  first_watch_user = 7'000,
  first_hasty_caller = 8'000,
  first_stream_user = 9'000,
  first_auth_user = 10'000,
  first_limit_client = 11'000,
  sharing = 25,
  node_zones = 61,
  node_kinds = 26,
};

swarm cut(swarm x, const cuts& left) {
  x.late_nodes = std::min(x.late_nodes, left.late_nodes);
  for (auto what : left.net_features)
    turn_off(x, what);
  return x;
}

class scenario;
const scenario* current = nullptr;

bool keeps(const std::optional<cuts::numbers>& left, std::size_t i) {
  return !left || std::find(left->begin(), left->end(), i) != left->end();
}

/// Everything that one seed needs.
class scenario {
public:
  scenario(const run_order& order, trace& lines, run_result& out)
    : order_(order),
      swarm_(cut(draw_swarm(order.seed), order.left)),
      out_(out),
      world_(order.seed, swarm_.world, lines, out.situations),
      founder_(world_, world_.stream(founding), swarm_.policy),
      faults_(world_, world_.stream(fault_times), swarm_.faults) {
    current = this;
  }
  scenario(const scenario&) = delete;
  scenario& operator=(const scenario&) = delete;
  ~scenario() {
    current = nullptr;
  }

  void play() {
    world_.net().conditions = swarm_.net;
    start_nodes();
    start_callers();
    if (order_.left.script)
      faults_.begin(*order_.left.script);
    else
      faults_.begin();
    suffer();
    stop_callers();
    const auto awake = last_to_wake();
    faults_.heal();
    out_.healed = world_.now();
    world_.run_for(awake - world_.now());
    require_settles(world_, seconds(60));
    require_no_impostors();
    if (workers_)
      workers_->require_convergence();
    if (swarm_.ends_with_the_workers)
      return;
    require_leases_end();
    probe();
    require_watchers_see_all();
    require_streams_rest();
    if (swarm_.ends_with_a_hung_disk)
      require_progress_without_its_disk();
    // A read of a past revision may need hundreds of tiny chunks, each with a disk's latency.
    world_.run_until([this] { return !world_.has_past_read_older_than(seconds(5)); }, seconds(25));
    world_.require_answered(seconds(5));
    if (swarm_.ends_with_copies)
      require_notices_copies(world_, world_.stream(copying));
  }

  /// When everybody goes on who stands still now, or whose disk does.
  micros last_to_wake() {
    micros last = world_.now();
    for (std::size_t i = 0; i < world_.size(); ++i)
      last = std::max({last, world_.at(i).paused_until, world_.at(i).stuck_until});
    return last;
  }

  /// All nodes speak in their own names here, whatever else befalls them.
  void require_no_impostors() const {
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.at(i).running())
        for (const auto& x : world_.at(i).node->status().counters)
          require(x.name != "refusals_total" || x.label != to_string(errc::untrusted_peer),
                  "nobody is taken for an impostor", world_.at(i).options.name);
  }

  /// Of the clients, without a look at any log.
  void give_second_opinion() {
    if (workload_.notes == nullptr)
      return;
    out_.situations.hit(situation::second_opinion);
    const auto why = notes_.refutation(swarm_.upgrades ? history::outcome::unknown
                                                       : history::outcome::ok);
    require(why.empty(), "clients see one linearizable store", why);
  }

  void report(run_result& out) const {
    out.simulated = world_.now();
    out.healed = out_.healed;
    out.events = world_.time().done();
    out.operations = workload_.operations;
    out.faults = faults_.log();
    out.tail = world_.lines().tail();
    out.trace_hash = world_.lines().hash();
  }

  void count_halted() {
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.at(i).running() && world_.at(i).node->halt_reason().code == errc::node_removed)
        out_.situations.hit(situation::removed_node_halted);
  }

private:
  void stop_callers() {
    const auto stop_all = [](auto&... groups) {
      const auto stop = [](auto& group) {
        for (auto& one : group)
          one->stop();
      };
      (stop(groups), ...);
    };
    stop_all(clients_, operators_, users_, store_clients_, holders_, hasty_callers_, auth_users_,
             limit_clients_);
    for (auto& one : watchers_)
      one->quiesce();
    for (auto& one : watch_users_)
      one->quiesce();
    for (auto& one : stream_users_)
      one->quiesce();
    if (workers_)
      workers_->quiesce();
  }

  void suffer() {
    if (order_.left.until)
      return world_.run_for(*order_.left.until);
    world_.run_for(swarm_.duration);
    // Under the worst faults a little longer: a seed in which nobody gets to ask shows nothing.
    if (swarm_.clients > 0)
      world_.run_until([this] { return workload_.operations >= operations_min; }, seconds(120));
    world_.run_for(0); // All of this moment, as when the run is played again up to it.
  }

  /// One after the other.
  void start_nodes() {
    auto draw = world_.stream(start_times);
    const auto count = swarm_.nodes + swarm_.late_nodes;
    for (std::size_t i = 0; i < count; ++i) {
      auto o = swarm_.options;
      o.name = "n" + std::to_string(i);
      // All of them, in another order each: who has dropped its log remembers no addresses but
      // these.
      for (std::size_t k = 0; k < count; ++k)
        o.seeds.insert(o.seeds.begin() + static_cast<std::ptrdiff_t>(draw.below(k + 1)),
                       "n" + std::to_string(k));
      if (swarm_.moves < count) // Else a sole voter that moves would never be found again.
        o.seeds.push_back(moved_to);
      if (i == swarm_.lacks_procedures)
        o.procedures = nullptr;
      o.parked = i > 0 && swarm_.some_register_parked && draw.chance(30);
      if (auto kind = world_.stream(node_kinds).fork(i); swarm_.mixed_kinds && kind.chance(50))
        o.versions.kind = i > 0 && !o.parked && kind.chance(30) ? node_kind::worker
                                                                : node_kind::in_memory;
      if (auto zone = world_.stream(node_zones).fork(i); swarm_.zones != 0 && zone.chance(95)) {
        o.zone = "z" + std::to_string(zone.below(swarm_.zones));
        o.client_url = "http://" + o.name;
      }
      if (o.parked)
        world_.log().membership().registers_parked(o.name);
      world_.add(std::move(o));
      const auto when = i == 0             ? 0
                        : i < swarm_.nodes ? draw.below(ms(1'500))
                                           : draw.between(seconds(1), seconds(8));
      world_.time().after(when, [this, i] { world_.start(i); });
      if (swarm_.upgrades)
        upgrade_later(i);
    }
    founder_.begin(0);
  }

  /// It begins with the build before, and is restarted with this one at some time, one of them on
  /// another host.
  void upgrade_later(std::size_t i) {
    auto draw = world_.stream(upgrades).fork(i);
    world_.at(i).options.versions.feature_level = membership::feature_level_min;
    world_.time().after(draw.between(seconds(2), seconds(9)), [this, i] {
      const bool ran = world_.at(i).running();
      if (ran)
        world_.crash(i, false);
      world_.at(i).options.versions.feature_level = membership::this_build.feature_level;
      if (i == swarm_.moves)
        world_.move(i, moved_to);
      if (ran)
        world_.start(i);
    });
  }

  void start_callers() {
    const bool keeps_notes = order_.seed % 100 == 0 && order_.seed < first_calls_seed;
    workload_.notes = order_.second_opinion.value_or(keeps_notes) ? &notes_ : nullptr;
    workload_.trusting = order_.trusting;
    workload_.keys = swarm_.keys;
    workload_.large_values = swarm_.large_values;
    workload_.bulk_keys = swarm_.bulk_keys;
    workload_.archive = swarm_.options.archive.retention_ms != 0;
    workload_.procedures = swarm_.procedures;
    workload_.pause = swarm_.client_pause;
    workload_.patience = swarm_.client_patience;
    for (std::size_t i = 0; i < swarm_.clients; ++i) {
      if (!keeps(order_.left.clients, i))
        continue;
      clients_.push_back(std::make_unique<client>(world_, world_.stream(first_client + i),
                                                  workload_, static_cast<std::uint32_t>(i)));
      clients_.back()->begin();
    }
    // Whoever isn't in the notes must not write.
    const std::size_t users = workload_.notes == nullptr ? swarm_.users : 0;
    for (std::size_t i = 0; i < users; ++i) {
      users_.push_back(std::make_unique<user>(world_, world_.stream(first_user + i), workload_,
                                              "w" + std::to_string(i)));
      users_.back()->begin();
    }
    if (workload_.notes == nullptr)
      start_store_clients();
    for (std::size_t i = 0; i < swarm_.operators; ++i) {
      if (!keeps(order_.left.operators, i))
        continue;
      operators_.push_back(std::make_unique<operator_>(world_, world_.stream(first_operator + i),
                                                       swarm_.operator_pause));
      operators_.back()->begin();
    }
  }

  void start_store_clients() {
    begin_all(store_clients_, swarm_.store_clients, first_store_client);
    begin_all(holders_, swarm_.holders, first_holder);
    begin_all(hasty_callers_, swarm_.hasty_callers, first_hasty_caller);
    begin_all(watchers_, swarm_.watchers, first_watcher);
    begin_all(watch_users_, swarm_.watch_users, first_watch_user);
    begin_all(stream_users_, swarm_.stream_users, first_stream_user);
    begin_all(auth_users_, swarm_.auth_users, first_auth_user);
    begin_all(limit_clients_, swarm_.limit_clients, first_limit_client);
    if (swarm_.workers == 0)
      return;
    workers_ = std::make_unique<workers>(world_, world_.stream(sharing), swarm_);
    workers_->begin();
  }

  template <class T>
  void begin_all(std::vector<std::unique_ptr<T>>& all, std::size_t count, std::uint64_t stream) {
    for (std::size_t i = 0; i < count; ++i) {
      all.push_back(std::make_unique<T>(world_, world_.stream(stream + i), workload_));
      all.back()->begin();
    }
  }

  /// Nobody renews them any more, but by requests that come late. A new leader gives them their
  /// full time again.
  void require_leases_end() {
    constexpr int leaders_max = 10;
    const auto& leases = world_.log().store().leases();
    for (int i = 0; i < leaders_max && !leases.empty(); ++i) {
      const auto by = term_of_leader();
      std::map<lease_id, micros> due;
      while (!leases.empty() && by && term_of_leader() == by) {
        for (const auto& [id, ttl_ms] : leases) {
          auto& until = due.try_emplace(id, world_.now() + ms(ttl_ms)).first->second;
          until = std::max(until, world_.checks().leases().promised_expiry(id));
          if (has_long_backlog())
            until = std::max(until, world_.now());
          const auto skew = ms(ttl_ms) * swarm_.world.clock_skew_percent / 80;
          require_in_time(world_.now() < until + skew + seconds(2),
                          "a lease ends in its time and two seconds", id.value, "of ms", ttl_ms);
        }
        world_.run_for(ms(50));
      }
      if (!leases.empty())
        require_settles(world_, seconds(20));
    }
    require_in_time(leases.empty(), "leases end under some leader", leases.size());
  }

  /// Where appends have one entry each, what is proposed behind it takes seconds to commit.
  bool has_long_backlog() const {
    constexpr std::uint64_t usual_max = 30;
    const auto leader = world_.leader();
    const auto* core = leader ? world_.at(*leader).core() : nullptr;
    return core != nullptr
           && core->entries().last().index.value > core->current_status().commit.value + usual_max;
  }

  quorate::term term_of_leader() const {
    const auto leader = world_.leader();
    return leader ? world_.at(*leader).core()->current_status().current_term : quorate::term{};
  }

  void require_watchers_see_all() {
    const auto know_all = [](const auto& watching) {
      return std::all_of(watching.begin(), watching.end(),
                         [](const auto& x) { return x->is_up_to_date(); });
    };
    const bool done = world_.run_until(
      [&] { return know_all(watchers_) && know_all(watch_users_); }, seconds(30));
    require_in_time(done, "a healed cluster tells all to those who watch");
  }

  void require_streams_rest() {
    for (auto& one : stream_users_) {
      const bool done = world_.run_until([&] { return one->is_up_to_date(); }, seconds(30));
      require_in_time(done, "a stream of watches answers all, and comes to rest");
      one->close();
    }
  }

  /// The leader's disk hangs, and all others work: who needs it?
  void require_progress_without_its_disk() {
    const auto leader = world_.leader();
    if (!leader || !is_spared(world_, *leader))
      return;
    out_.situations.hit(situation::hung_disk_of_a_leader);
    world_.run_for(swarm_.world.sync_word_max); // What it has done before counts.
    world_.hang(*leader, true);
    probe_until(seconds(30), "a live majority with working disks makes progress");
    world_.hang(*leader, false);
    require_settles(world_, seconds(60));
  }

  /// A new client gets a write through.
  void probe() {
    probe_until(seconds(30), "a healed cluster takes writes");
    require_settles(world_, seconds(20)); // And stays so.
    require_quiet(world_, ms(1'500));
  }

  void probe_until(micros at_most, const char* promise) {
    workload fresh;
    fresh.newest_acknowledged = workload_.newest_acknowledged;
    fresh.next_value = workload_.next_value; // No value is written twice.
    fresh.notes = workload_.notes;
    fresh.trusting = workload_.trusting;
    fresh.pause = ms(20);
    client prober{world_, world_.stream(first_client - 1 - probes_), fresh,
                  static_cast<std::uint32_t>(swarm_.clients + probes_)};
    ++probes_;
    prober.begin();
    // Before it come the writes of all who were there: a slow disk takes one at a time.
    const bool done = world_.run_until([&] { return fresh.acknowledged >= 2; }, at_most);
    prober.stop();
    world_.run_for(ms(1'500)); // What it has begun comes to its end, and so do the others.
    require_in_time(done, promise);
    workload_.newest_acknowledged = fresh.newest_acknowledged;
    workload_.next_value = fresh.next_value;
  }

  const run_order& order_;
  swarm swarm_;
  run_result& out_;
  world world_;
  founder founder_;
  faults faults_;
  workload workload_;
  recorder notes_;
  std::size_t probes_ = 0;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<std::unique_ptr<user>> users_;
  std::vector<std::unique_ptr<store_client>> store_clients_;
  std::vector<std::unique_ptr<lease_holder>> holders_;
  std::vector<std::unique_ptr<hasty_caller>> hasty_callers_;
  std::vector<std::unique_ptr<watcher>> watchers_;
  std::vector<std::unique_ptr<watch_user>> watch_users_;
  std::vector<std::unique_ptr<etcd_watch_client>> stream_users_;
  std::vector<std::unique_ptr<auth_user>> auth_users_;
  std::vector<std::unique_ptr<limit_client>> limit_clients_;
  std::unique_ptr<workers> workers_; ///< Null: this seed has none.
  std::vector<std::unique_ptr<operator_>> operators_;
};

} // namespace

/// Of so many seeds, one begins with nodes that found a cluster of their own.
constexpr std::uint64_t founded_together_every = 8;
/// In the same way, one seed begins with a rollout in a cluster of its own.
constexpr std::uint64_t rollout_every = 8;
/// And one seed begins with a deployment that never waits for the cluster.
constexpr std::uint64_t deployment_every = 8;
constexpr std::uint64_t lagging_follower_every = 16;

run_result run(const run_order& order) {
  run_result out;
  trace lines{order.how};
  {
    scenario play{order, lines, out};
    try {
      if (order.seed % founded_together_every == 0 && order.seed < first_calls_seed)
        simulate_bootstrap(order.seed, lines, out.situations);
      if (order.seed % rollout_every == rollout_every / 2 && order.seed < first_calls_seed)
        simulate_rollout(order.seed, lines, out.situations);
      if (order.seed % deployment_every == 2 && order.seed < first_calls_seed)
        simulate_deployment(order.seed, lines, out.situations);
      if (order.seed % lagging_follower_every == 6 && order.seed < first_calls_seed)
        simulate_lagging_follower(order.seed, lines, out.situations);
      play.play();
      play.give_second_opinion();
    } catch (const stall& late) {
      out.violation = late.what();
      out.found_by = detector::liveness;
    } catch (const violation& broken) {
      out.violation = broken.what();
      out.found_by = detector::checker;
    }
    play.report(out);
    play.count_halted();
  }
  return out;
}

run_result current_run() {
  run_result out;
  if (current == nullptr)
    return out;
  current->report(out);
  return out;
}

} // namespace quorate::sim
