// Tests the loss of a connection while a request is still queued in the connection actor's mailbox.
#include "quorate/caf.hpp"
#include "tests/network/network.hpp"

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <string>

namespace quorate::network {
namespace {

/// Abruptly shuts down this process's connections to `target`, and returns their number.
int cut_connections_to(const node& target) {
  int out = 0;
  for (const auto& each : std::filesystem::directory_iterator{"/proc/self/fd"}) {
    const auto socket = std::stoi(each.path().filename().string());
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    if (::getpeername(socket, reinterpret_cast<sockaddr*>(&peer), &size) == 0
        && target.address() == "127.0.0.1:" + std::to_string(ntohs(peer.sin_port)))
      out += ::shutdown(socket, SHUT_RDWR) == 0 ? 1 : 0;
  }
  return out;
}

/// Blocks the actor system's network thread until the returned promise is destroyed.
std::promise<void> block_network_thread(caf::actor_system& host) {
  std::promise<void> released;
  const auto held = std::make_shared<std::promise<void>>();
  auto is_held = held->get_future();
  host.middleman().backend().post([held, until = released.get_future().share()] {
    held->set_value();
    until.wait();
  });
  is_held.wait();
  return released;
}

TEST(a_watch, resumes_when_its_connection_is_lost_with_a_request_queued) {
  auto server = joined_nodes(1);
  caf::actor_system_config config;
  prepare(config);
  caf::actor_system host{config};
  auto options = options_of("parked");
  options.parked = true; // A parked node has no data, so the other node serves its watches.
  options.seeds = {server[0].address()};
  auto parked = node::start(options, host);
  ASSERT_TRUE(parked && parked->wait_until_joined(std::chrono::seconds{30}));
  auto store = parked->client();
  ASSERT_TRUE(store.put("other", "now it knows the leader"));
  auto changes = store.watch(only("k"));
  ASSERT_TRUE(changes);
  {
    const auto held = block_network_thread(host);
    store.get("other", read_level::linearizable, [](const auto&) {});
    ASSERT_GT(cut_connections_to(server[0]), 0);
  }
  ASSERT_TRUE(server[0].client().put("k", "v"));
  const auto update = changes->next(std::chrono::seconds{20});
  ASSERT_TRUE(update && *update) << "the watch is silent";
  EXPECT_EQ((*update)->events.at(0).now.value, "v");
}

} // namespace
} // namespace quorate::network
