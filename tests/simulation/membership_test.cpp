// Membership changes and their subscribers under faults.
#include "tests/simulation/stack_run.hpp"

#include <set>

namespace simulation_test {
namespace {

using node_positions = std::map<node_id, std::string>;

/// A transition reports the final position of a node that is still leaving.
node_positions positions_in(const nodes_view& table) {
  node_positions out;
  for (const auto& [record, role] : table.rows)
    out[record.id] = std::string{to_string(record.state)} + '/'
                     + std::string{
                       to_string(role == node_role::leaving ? node_role::outsider : role)};
  return out;
}

/// A subscriber's copy of the node table.
struct table_mirror {
  config_version version{};
  node_positions positions{};
};

/// Makes random membership changes, and compares their results with what subscribers see.
class membership_audit {
public:
  explicit membership_audit(simulation& world) : world_(world) {
    // nop
  }

  membership_subscription subscribe(node& local) {
    auto& mirror = mirrors[local.name()] = {};
    return local.subscribe([this, &mirror](const auto& event) { apply(event, mirror); }, {true});
  }

  void change_randomly(membership_client admin) {
    const auto table = admin.nodes();
    if (!table)
      return;
    std::vector<node_id> voters;
    std::vector<node_id> others;
    for (const auto& row : table->rows)
      (row.role == node_role::voter ? voters : others).push_back(row.record.id);
    auto& voter = voters.at(world_.random(voters.size()));
    const auto other = others.empty() ? voter : others[world_.random(others.size())];
    const auto op = admin.new_op_id();
    switch (world_.random(8)) {
    case 0:
      return record(op, admin.park(voter, false, op));
    case 1:
      return record(op, admin.set_target(1 + 2 * world_.random(3), false, op));
    case 2:
      return record(op, admin.replace(voter, other, replaced_becomes::auto_join, op));
    case 3:
      voter = other;
      return record(op, admin.reconfigure(voters, false, op));
    case 4:
      return static_cast<void>(admin.transfer_leadership(voter));
    case 5:
      if (!victim_ && world_.elapsed() > 25s)
        victim_ = voter;
      return record(op, victim_ ? admin.remove(victim_, false, op) : admin.park(other, false, op));
    default:
      return record(op, admin.activate(other, op));
    }
  }

  /// Compares the results and the subscribers' transitions with the leader's history.
  void check(const std::vector<transition>& history) {
    // These transitions only prepare or complete the requested change.
    const std::set steps{lifecycle_event::give_up, lifecycle_event::admit, lifecycle_event::leave};
    std::map<op_id, int> counts;
    for (const auto& change : history) {
      counts[change.op] += steps.count(change.event) == 0 ? 1 : 0;
      EXPECT_EQ(ops_.emplace(change.version, change.op).first->second, change.op);
    }
    for (const auto& [op, outcome] : outcomes_) {
      const auto code = outcome ? errc::none : outcome.error().code;
      const bool is_refused = !outcome && code != errc::outcome_unknown
                              && code != errc::op_superseded;
      EXPECT_GE(counts[op], outcome && outcome->changed ? 1 : 0) << "A change was lost.";
      EXPECT_LE(counts[op], is_refused ? 0 : 1) << "The result was " << to_string(code);
    }
  }

  std::map<std::string, table_mirror> mirrors;

private:
  void record(op_id op, const result<membership_change>& outcome) {
    outcomes_.emplace(op, outcome);
  }

  void apply(const membership_event& event, table_mirror& mirror) {
    const auto version = version_of(event);
    if (const auto* change = std::get_if<transition>(&event)) {
      EXPECT_EQ(version.value, mirror.version.value + 1) << "A transition is out of order.";
      for (const auto& move : change->moves)
        if (move.to == "removed")
          mirror.positions.erase(move.node);
        else
          mirror.positions[move.node] = move.to;
      EXPECT_EQ(ops_.emplace(version, change->op).first->second, change->op);
    } else {
      EXPECT_GE(version.value, mirror.version.value) << "A table is outdated.";
      mirror.positions = positions_in(std::get<nodes_view>(event));
    }
    mirror.version = version;
    EXPECT_EQ(versions_.emplace(version, mirror.positions).first->second, mirror.positions)
      << "Subscribers disagree about version " << version.value;
  }

  simulation& world_;
  node_id victim_{}; ///< The only node that may be removed.
  std::map<config_version, node_positions> versions_;
  std::map<op_id, result<membership_change>> outcomes_;
  std::map<config_version, op_id> ops_;
};

/// Activates all nodes, and waits for three voters and a warm spare.
void await_full_strength(simulation& world) {
  auto admin = world.membership();
  const auto is_complete = [&] {
    const auto table = admin.nodes().value();
    std::map<node_role, int> roles;
    for (const auto& row : table.rows) {
      ++roles[row.role];
      if (row.record.state == node_state::standby)
        static_cast<void>(admin.activate(row.record.id));
    }
    return admin.set_target(3) && !table.joint && roles[node_role::voter] == 3
           && roles[node_role::learner] == 1;
  };
  world.eventually(is_complete, "The cluster doesn't return to three voters and a spare.");
}

TEST(features, membership_changes_happen_once_reach_subscribers_and_lose_no_write) {
  expect_pass([](simulation& world) {
    membership_audit audit{world};
    write_record writes;
    bool is_changing = true;
    stack_run stack{world, {"n1", "n2", "n3", "n4", "n5"}};
    stack.start([&](node_options options) {
      options.initial_policy = {"stabilization=1s", "pairing_wait=1s"};
      options.snapshot_log_ratio = 0;
      auto local = node::start(options).value();
      auto store = local.client();
      const auto subscription = audit.subscribe(local);
      {
        const background_load changes{2s, [&] {
                                        if (is_changing)
                                          audit.change_randomly(local.membership());
                                      }};
        stack.repeat(options.name, [&](int number) {
          return local.status().value().halted.code == errc::node_removed
                 || writes.put(store, number);
        });
      }
      static_cast<void>(local.stop());
    });
    world.run_with_faults(40s);
    is_changing = false;
    stack.await_recovery();
    await_full_strength(world);
    const auto is_current = [&] {
      const auto table = world.membership().nodes().value();
      return std::all_of(table.rows.begin(), table.rows.end(), [&](const node_row& row) {
        const auto& mirror = audit.mirrors[row.record.name];
        return row.role == node_role::outsider
               || (mirror.version == table.version && mirror.positions == positions_in(table));
      });
    };
    world.eventually(is_current, "The subscriber of a member or learner stays outdated.", 20s);
    audit.check(world.membership().history().value());
    writes.check(world.client());
    stack.stop_all();
  });
}

TEST(features, a_subscriber_gets_the_table_that_its_node_loads_from_a_snapshot) {
  expect_pass([](simulation& world) {
    membership_audit audit{world};
    for (const auto& name : three_names)
      world.start(name, [&](node_options options) {
        options.snapshot_entries = 10;
        options.snapshot_log_ratio = 0;
        auto local = node::start(options).value();
        const auto subscription = audit.subscribe(local);
        world.wait_for_stop();
      });
    world.eventually([&] { return audit.mirrors["n3"].version.value != 0; }, "n3 has no table.");
    world.partition({"n3"}, 30s);
    sleep_for(10s);
    const auto changed = world.membership().set_target(5).value();
    // The leader retains 32 MiB of log for lagging followers.
    for (int count = 0; count < 60; ++count, sleep_for(100ms))
      ASSERT_TRUE(world.client().put("key", std::string(count < 40 ? 1 << 20 : 0, 'x')));
    world.power_off({"n1", "n2"}, 1s); // They restart from snapshots, and n3 needs one too.
    sleep_for(25s);
    for (const auto& name : three_names)
      EXPECT_EQ(audit.mirrors[name].version.value, changed.version.value) << name;
  });
}

TEST(features, a_restarted_member_learns_its_leader_without_waiting_for_a_backoff) {
  expect_pass([](simulation& world) {
    std::map<std::string, std::chrono::milliseconds> delays;
    for (const auto& name : three_names)
      world.start(name, [&](const node_options& options) {
        const auto start = world.elapsed();
        auto local = node::start(options).value();
        while (!local.status().value().leader)
          sleep_for(10ms);
        delays[options.name] = world.elapsed() - start;
        world.wait_for_stop();
        static_cast<void>(local.stop());
      });
    for (int round = 0; round < 6; ++round) {
      const std::string follower = world.leader() == "n1" ? "n2" : "n1";
      sleep_for(1s);
      delays.clear();
      const auto downtime = 5s + 1ms * world.random(2'000);
      round % 2 == 0 ? world.restart(follower, downtime) : world.crash(follower, downtime);
      world.eventually([&] { return delays.count(follower) != 0; }, "The member finds no leader.");
      EXPECT_LT(delays[follower].count(), 500);
    }
  });
}

} // namespace
} // namespace simulation_test
