// `stack_run`: a load on several processes under random faults.
#pragma once

#include "tests/simulation/helpers.hpp"

#include <map>

namespace simulation_test {

inline const std::vector<std::string> stack_names{"n1", "n2", "n3", "spare", "remote"};

/// Runs a service on all processes, and requires that each makes progress after the faults.
class stack_run {
public:
  explicit stack_run(simulation& world, std::vector<std::string> names = stack_names)
    : world_(world),
      names_(std::move(names)) {
    // nop
  }

  /// The process `remote` has no node.
  void run(const std::function<void(client, const std::string& name)>& service,
           const procedure_table& procedures = {}) {
    start([this, service, procedures](node_options options) {
      options.procedures = procedures;
      with_client(world_, options, options.name == "remote",
                  [&](const client& store) { service(store, options.name); });
    });
    world_.run_with_faults(40s);
    await_recovery();
  }

  void start(const simulation::service& main) {
    const auto lease = world_.random(2) == 0 ? 3s : 10s;
    for (const auto& name : names_)
      world_.start(name, [main, lease](node_options options) {
        options.work_lease = lease;
        options.snapshot_entries = 50;
        main(std::move(options));
      });
  }

  /// Waits for five consecutive successful steps of each process, and then stops the load.
  void await_recovery() {
    successes_.clear();
    for (const auto& name : names_)
      world_.eventually([&] { return successes_[name] >= 5; }, name + " doesn't recover.");
    has_load_ = false;
    world_.eventually([this] { return world_.elapsed() > last_step_ + 2s; }, "The load continues.");
  }

  /// Repeats `step` with unique, increasing numbers until SIGTERM.
  void repeat(const std::string& name, const std::function<bool(int)>& step) {
    const background_load load{400ms, [&] {
                                 if (!has_load_)
                                   return;
                                 const bool succeeded = step(++steps_);
                                 successes_[name] = succeeded ? successes_[name] + 1 : 0;
                                 last_step_ = world_.elapsed();
                               }};
    world_.wait_for_stop();
  }

  /// The last processes shut down without a quorum.
  void stop_all() {
    for (const auto& name : names_)
      EXPECT_EQ(world_.stop(name), 0);
  }

private:
  simulation& world_;
  std::vector<std::string> names_;
  std::map<std::string, int> successes_; ///< Consecutive.
  std::chrono::milliseconds last_step_{};
  int steps_ = 0;
  bool has_load_ = true;
};

/// Records the results of writes to unique keys, and compares them with the store.
class write_record {
public:
  bool put(client& store, int number) {
    const auto key = "key/" + std::to_string(number);
    outcomes_[key] = errc::outcome_unknown;
    const auto written = store.put(key, "");
    outcomes_[key] = written ? errc::none : written.error().code;
    return static_cast<bool>(written);
  }

  void check(client store) const {
    std::map<std::string, std::uint64_t> writes;
    const auto stored = store.range(prefix("key/")).value();
    for (const auto& entry : stored.entries)
      writes[entry.key] = entry.version;
    for (const auto& [key, code] : outcomes_) {
      EXPECT_GE(writes[key], code == errc::none ? 1U : 0U) << key << " was lost.";
      EXPECT_LE(writes[key], code == errc::none || code == errc::outcome_unknown ? 1U : 0U)
        << key << ' ' << to_string(code);
    }
  }

private:
  std::map<std::string, errc> outcomes_;
};

} // namespace simulation_test
