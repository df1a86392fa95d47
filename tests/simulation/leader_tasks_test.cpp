// `node::run_on_leader` under random faults.
#include "tests/simulation/stack_run.hpp"

#include <sstream>

namespace simulation_test {
namespace {

/// The fencing recipe of quorate/leader_task.hpp, for a counter that is stored as `TOKEN COUNT`.
class fenced_counter {
public:
  /// Returns the new count. After an error, the next call claims the key again.
  std::optional<int> increment(client& store, fencing_token token) {
    if (std::exchange(token_, token) != token || !last_write_) {
      last_write_.reset();
      const auto stored = store.get("counter");
      std::uint64_t stored_token = 0;
      if (stored && *stored)
        std::istringstream{(*stored)->value} >> stored_token >> count_;
      if (!stored || stored_token > token.value)
        return std::nullopt;
      if (!write(store, *stored ? matches((*stored)->revision) : absent))
        return std::nullopt;
    }
    ++count_;
    return write(store, matches(*last_write_)) ? std::optional{count_} : std::nullopt;
  }

private:
  bool write(client& store, const condition& expected) {
    const auto value = std::to_string(token_.value) + ' ' + std::to_string(count_);
    const auto written = store.put("counter", value, expected);
    last_write_ = written ? std::optional{*written} : std::nullopt;
    return last_write_.has_value();
  }

  fencing_token token_{};
  std::optional<revision> last_write_;
  int count_ = 0;
};

TEST(features, leader_tasks_alternate_with_increasing_tokens_and_fence_their_writes) {
  expect_pass([](simulation& world) {
    std::map<std::string, std::uint64_t> last_tokens;
    std::map<std::uint64_t, std::string> owners; // By token.
    std::map<int, std::uint64_t> writers;        // The token that wrote each count.
    std::map<std::string, bool> is_elected;
    stack_run stack{world, three_names};
    stack.start([&](const node_options& options) {
      const auto& name = options.name;
      is_elected[name] = false;
      auto local = node::start(options).value();
      leader_callbacks callbacks;
      callbacks.on_elected = [&](fencing_token token) {
        EXPECT_FALSE(is_elected[name]) << name << " is elected twice.";
        EXPECT_LT(std::exchange(last_tokens[name], token.value), token.value) << name;
        EXPECT_TRUE(owners.emplace(token.value, name).second) << "A token is used twice.";
        sleep_for(1ms * world.random(1'000));
        is_elected[name] = true;
      };
      callbacks.on_deposed = [&] {
        EXPECT_TRUE(is_elected[name]) << name << " is deposed without an election.";
        sleep_for(1ms * world.random(1'000));
        is_elected[name] = false;
      };
      auto task = local.run_on_leader(callbacks).value();
      auto store = local.client();
      fenced_counter counter;
      stack.repeat(name, [&](int) {
        const auto token = task.token();
        const auto count = token ? counter.increment(store, *token) : std::nullopt;
        EXPECT_TRUE(!count || writers.emplace(*count, token->value).second) << "Update lost.";
        return !token || count;
      });
      static_cast<void>(local.stop());
      task.stop();
      EXPECT_FALSE(is_elected[name]) << name << " isn't deposed at its shutdown.";
    });
    world.run_with_faults(60s, {fault_options{}.kinds, {}, 2s, 6s});
    const auto writes = writers.size();
    world.eventually([&] { return writers.size() > writes + 5; }, "No task runs after the faults.");
    stack.await_recovery();
    const auto leader = world.leader();
    for (const auto& name : three_names)
      EXPECT_EQ(is_elected[name], name == leader) << name;
    EXPECT_EQ(owners.rbegin()->second, leader);
    const auto by_token = [](const auto& x, const auto& y) { return x.second < y.second; };
    EXPECT_TRUE(std::is_sorted(writers.begin(), writers.end(), by_token)) << "A write is stale.";
    const auto& [count, token] = *writers.rbegin();
    EXPECT_EQ(world.client().get("counter").value()->value,
              std::to_string(token) + ' ' + std::to_string(count));
    stack.stop_all();
  });
}

} // namespace
} // namespace simulation_test
