// Tests the operations that an embedder's callbacks may perform.
#include "tests/embed/program.hpp"

#include <atomic>
#include <future>
#include <optional>
#include <stdexcept>
#include <utility>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

/// Checks that callbacks may create clients, even when they run before `subscribe` or
/// `run_on_leader` has returned.
void create_clients_in_callbacks() {
  auto n = start_single_node();
  unwrap(n.client().put("a", "b"));
  std::atomic<int> calls{0};
  for (int i = 0; i < 200; ++i) {
    auto events = n.subscribe(
      [&](const membership_event&) {
        n.client().async_get("a");
        n.membership().async_plan();
        ++calls;
      },
      {true});
    auto task = unwrap(n.run_on_leader({[&](fencing_token) {
                                          n.client().async_get("a");
                                          ++calls;
                                        },
                                        [] {}}));
    std::this_thread::sleep_for(1ms);
  }
  EXPECT(calls > 0);
}

/// Runs the example of leader_task.hpp with a single worker thread.
void block_in_leader_task() {
  auto n = start_single_node();
  auto c = n.client();
  unwrap(c.put("work", "0 payload"));
  std::promise<result<revision>> written;
  auto task = unwrap(n.run_on_leader({[&](fencing_token token) {
                                        const auto was = unwrap(c.get("work"));
                                        written.set_value(
                                          c.put("work", std::to_string(token.value) + " mine",
                                                matches(was->revision)));
                                      },
                                      [] {}}));
  auto done = written.get_future();
  EXPECT(done.wait_for(20s) == std::future_status::ready);
  unwrap(done.get());
}

void block_in_subscription() {
  auto n = start_single_node();
  std::promise<result<nodes_view>> seen;
  std::atomic<bool> first{true};
  const auto events = n.subscribe(
    [&](const membership_event&) {
      if (first.exchange(false))
        seen.set_value(n.membership().nodes());
    },
    {true});
  auto table = seen.get_future();
  EXPECT(table.wait_for(20s) == std::future_status::ready);
  EXPECT(unwrap(table.get()).rows.size() == 1);
}

/// A blocking call in a reply callback would deadlock, because its reply needs the same thread.
void blocking_in_reply_callback_fails() {
  auto n = start_single_node();
  auto c = n.client();
  auto other = n.client();
  std::promise<void> called;
  c.put("a", "b", any, [&](const result<revision>&) {
    EXPECT(fails_with(c.get("a"), errc::invalid_argument));
    EXPECT(fails_with(other.put("a", "c"), errc::invalid_argument));
    EXPECT(fails_with(n.membership().nodes(), errc::invalid_argument));
    EXPECT(fails_with(n.membership().plan(), errc::invalid_argument));
    EXPECT(fails_with(n.status(), errc::invalid_argument));
    EXPECT(fails_with(n.wait_until_joined(1s), errc::invalid_argument));
    EXPECT(fails_with(n.stop(), errc::invalid_argument));
    called.set_value();
  });
  EXPECT(called.get_future().wait_for(20s) == std::future_status::ready);
  EXPECT(unwrap(c.get("a"))->value == "b");
  EXPECT(n.stop());
}

/// Checks that callbacks are still delivered after a callback has thrown an exception.
void throw_from_all_callbacks() {
  auto n = start_single_node();
  auto c = n.client();
  std::atomic<int> thrown{0};
  const auto throws = [&] {
    ++thrown;
    throw std::runtime_error{"of the service's"};
  };
  c.put("a", "b", any, [&](const result<revision>&) { throws(); });
  c.get("a", read_level::linearizable,
        [&](const result<std::optional<versioned_value>>&) { throws(); });
  c.erase("z", any, nullptr);
  const auto events = n.subscribe([&](const membership_event&) { throws(); }, {true});
  auto task = unwrap(n.run_on_leader({[&](fencing_token) { throws(); }, throws}));
  EXPECT(wait_until([&] { return thrown >= 4; }));
  task.stop();
  unwrap(n.membership().pause(1min));
  EXPECT(wait_until([&] { return thrown >= 6; }));
  EXPECT(unwrap(c.get("a"))->value == "b");
}

/// Destroys the node from a callback, as a service does when its node is removed.
void destroy_node_in_callback() {
  std::optional<node> n{start_single_node()};
  auto c = n->client();
  std::promise<void> gone;
  const auto events = n->subscribe(
    [&](const membership_event&) {
      if (n) {
        n.reset();
        gone.set_value();
      }
    },
    {true});
  EXPECT(gone.get_future().wait_for(20s) == std::future_status::ready);
  EXPECT(wait_until([&] { return !c.get("a"); }));
}

void use_cluster_in_storage_factory() {
  local_cluster* self = nullptr;
  local_cluster_options options;
  options.nodes = 0;
  std::atomic<int> made{0};
  options.make_storage = [&](const std::string& name) -> std::shared_ptr<storage::store> {
    ++made;
    if (name == "bad")
      throw std::runtime_error{"no disk"};
    EXPECT(self->running().empty());
    return nullptr;
  };
  auto cluster = unwrap(local_cluster::start(options));
  self = &cluster;
  EXPECT(fails_with(cluster.start_node(), errc::invalid_argument));
  EXPECT(fails_with(cluster.start_node({"bad"}), errc::invalid_argument));
  EXPECT(made == 2);
}

} // namespace

test_registry callback_tests() {
  return {{"create_clients_in_callbacks", create_clients_in_callbacks},
          {"block_in_leader_task", block_in_leader_task},
          {"block_in_subscription", block_in_subscription},
          {"blocking_in_reply_callback_fails", blocking_in_reply_callback_fails},
          {"throw_from_all_callbacks", throw_from_all_callbacks},
          {"destroy_the_node", destroy_node_in_callback},
          {"use_cluster_in_storage_factory", use_cluster_in_storage_factory}};
}

} // namespace quorate::embed
