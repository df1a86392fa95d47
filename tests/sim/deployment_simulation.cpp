#include "tests/sim/deployment_simulation.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/small_cluster.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

namespace {

class platform {
public:
  platform(std::uint64_t seed, const swarm& plan, trace& lines, coverage& situations)
    : cluster_(seed, plan, lines, situations),
      world_(cluster_.nodes()),
      draw_(world_.stream(7'310)),
      target_(plan.policy.target_members),
      zones_(draw_.chance(30) ? 3 : 0) {
    // nop
  }

  void play() {
    const auto kind = draw_.below(6);
    old_ = cluster_.start_new(target_ + (kind == 0 ? 0 : draw_.below(3)), zones_);
    cluster_.await_settled();
    for (std::size_t i = old_.size(); i > 1; --i)
      std::swap(old_[i - 1], old_[draw_.below(i)]);
    if (kind == 0 && target_ != 1)
      refresh_instances();
    else if (kind == 1)
      restart_in_turn();
    else if (kind == 2)
      stop_everything();
    else
      release_blue_green();
    cluster_.await_write();
  }

private:
  void release_blue_green() {
    const auto workers = cluster_.start_new(draw_.below(3), 0, node_kind::worker);
    const auto fresh = cluster_.start_new(target_ + draw_.below(2), zones_);
    cluster_.await("new processes join", [&] {
      const auto is_joined = [this](std::size_t i) { return is_up(i); };
      return std::all_of(fresh.begin(), fresh.end(), is_joined)
             && std::all_of(workers.begin(), workers.end(), is_joined);
    });
    world_.run_for(draw_.below(seconds(2)));
    if (draw_.chance(60))
      schedule_crash();
    stop_old_processes([&](std::size_t i) {
      require(!cluster_.has_vote(i), "a member exits only after a waiting node has its vote",
              world_.at(i).options.name);
    });
    world_.run_for(ms(150));
    for (const auto i : workers)
      require(crashed_ || knows_running_member(i), "a worker always knows a running member",
              world_.at(i).options.name);
    world_.situations().hit(situation::blue_green_completed);
  }

  void refresh_instances() {
    for (const auto i : old_) {
      stop_and_wait(i);
      world_.run_for(draw_.below(seconds(3)));
      const auto successor = cluster_.start_new(1, zones_).front();
      cluster_.await("a new process replaces a stopped member within a minute",
                     [&] { return cluster_.has_vote(successor) && !cluster_.has_vote(i); });
    }
  }

  void restart_in_turn() {
    // A spare may drop its log while the votes are spread over the zones.
    cluster_.await("votes spread over the zones", [&] { return has_spread_votes(); });
    world_.run_for(seconds(1));
    cluster_.await_settled();
    const auto dropped_logs = world_.situations().of(situation::log_retired);
    for (const auto i : old_) {
      stop_and_wait(i);
      world_.run_for(draw_.below(seconds(4)));
      world_.start(i);
      cluster_.await("a restarted process joins", [&] { return is_up(i); });
      cluster_.await_settled();
      world_.run_for(ms(50)); // A readiness probe also needs a round trip to the leader.
    }
    require(world_.situations().of(situation::log_retired) == dropped_logs,
            "no node drops its log in a rolling restart");
  }

  void stop_everything() {
    const auto started = world_.now();
    stop_old_processes([](std::size_t) {});
    require_in_time(world_.now() - started < ms(world_.at(0).options.handover_timeout_ms),
                    "a whole cluster stops promptly");
    for (const auto i : old_)
      world_.start(i);
    cluster_.await_settled();
  }

  /// Signals the old processes in turn, at once, or nearly at once. A process that crashes is
  /// started again, and gets another signal.
  template <class OnExit>
  void stop_old_processes(const OnExit& on_exit) {
    const bool in_turn = draw_.chance(35);
    const auto gap_max = draw_.chance(50) ? 1 : ms(100);
    std::vector<bool> has_exited(old_.size());
    std::size_t signalled = 0;
    auto next_signal = world_.now();
    cluster_.await("all old processes exit", [&] {
      for (; signalled < old_.size() && world_.now() >= next_signal
             && (!in_turn || signalled == 0 || has_exited[signalled - 1]);
           ++signalled) {
        world_.stop(old_[signalled]);
        next_signal = world_.now() + draw_.below(gap_max);
      }
      for (std::size_t n = 0; n < signalled; ++n) {
        if (old_[n] == crashed_ && is_up(old_[n]))
          world_.stop(old_[n]);
        if (has_exited[n] || !world_.at(old_[n]).exit_code)
          continue;
        has_exited[n] = true;
        require_clean_exit(old_[n]);
        on_exit(old_[n]);
      }
      return std::count(has_exited.begin(), has_exited.end(), false) == 0;
    });
  }

  void schedule_crash() {
    world_.time().after(draw_.below(seconds(1)), [this] {
      const auto leader = world_.leader();
      const auto victim = leader && draw_.chance(40) ? *leader : draw_.below(world_.size());
      if (!world_.at(victim).running())
        return;
      for (const auto i : old_)
        if (world_.at(i).running() && world_.at(i).node->is_handing_over())
          world_.situations().hit(situation::crash_during_handover);
      crashed_ = victim;
      world_.crash(victim, false);
      world_.time().after(draw_.below(ms(200)), [this, victim] { world_.start(victim); });
    });
  }

  void stop_and_wait(std::size_t i) {
    world_.stop(i);
    cluster_.await(
      "a process exits promptly", [&] { return !world_.at(i).running(); }, seconds(5));
    require_clean_exit(i);
  }

  void require_clean_exit(std::size_t i) const {
    require(world_.at(i).exit_code == errc::none, "a hand-over finishes in time",
            world_.at(i).options.name);
  }

  bool knows_running_member(std::size_t i) const {
    const auto& members = world_.at(i).node->cluster_view().members;
    return std::any_of(members.begin(), members.end(), [&](const node_record& row) {
      return world_.at(world_.index_of(row.address)).running();
    });
  }

  bool has_spread_votes() const {
    std::set<std::string> zones;
    for (const auto i : old_)
      if (cluster_.has_vote(i))
        zones.insert(world_.at(i).options.zone);
    return zones.size() >= std::min(zones_, target_);
  }

  bool is_up(std::size_t i) const {
    const auto& p = world_.at(i);
    return p.running() && p.node->has_joined() && p.node->leader() && !p.node->is_loading();
  }

  small_cluster cluster_;
  world& world_;
  base::random draw_;
  const std::size_t target_;
  const std::size_t zones_;
  std::vector<std::size_t> old_; ///< In the order in which they stop.
  std::optional<std::size_t> crashed_;
};

} // namespace

void simulate_deployment(std::uint64_t seed, trace& lines, coverage& situations) {
  platform{seed, draw_small_cluster(seed), lines, situations}.play();
}

} // namespace quorate::sim
