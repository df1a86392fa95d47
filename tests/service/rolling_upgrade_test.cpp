// The HTTP API of entities while two releases of a service host a set.
#include "service/durable/entity_server.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/service/json_client.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <optional>

namespace quorate::service::rolling_upgrade_test {
namespace {

struct cart {
  int count = 0;
  QUORATE_SCHEMA("cart", 1, count)
};
struct old_add {
  int count = 0;
  QUORATE_SCHEMA("add", 1, count)
};
struct new_add {
  int count = 0;
  bool is_gift = false;
  QUORATE_SCHEMA("add", 1, count, is_gift)
};
struct clear {
  QUORATE_SCHEMA("clear", 1)
};

class two_releases : public testing::Test {
protected:
  template <class... Messages>
  durable_entities join(const client& process) {
    durable_behavior<cart> behavior;
    (behavior.on<Messages>([](auto&, const Messages&) {}).template expose<Messages>(), ...);
    return durable_entities::join(process, "carts", behavior).value();
  }
  /// Waits until `host` owns a shard, and returns a key in that shard.
  static std::string key_at(const durable_entities& host) {
    std::string key;
    EXPECT_TRUE(
      wait_until([&] { return host.sharding().owned().size() == shards_options{}.count / 2; }));
    const auto shard = host.sharding().owned().at(0).number;
    for (int number = 0; key.empty() || host.sharding().shard_of(key) != shard; ++number)
      key = std::to_string(number);
    return key;
  }
  static std::unique_ptr<entity_server> serve(const client& process,
                                              const std::vector<const durable_entities*>& sets) {
    return entity_server::start({"127.0.0.1:0"}, process, port_reach{sets, {"carts"}}).value();
  }

  local_cluster cluster = start_single_node();
  const client old_process = cluster.client();
  const client new_process = cluster.client();
  durable_entities old_host = join<old_add>(old_process);
  std::optional<durable_entities> new_host = join<new_add, clear>(new_process);
};

TEST_F(two_releases, forward_a_new_message_or_field_or_let_the_caller_retry) {
  const auto at_old = "/carts/" + key_at(old_host);
  const auto at_new = "/carts/" + key_at(*new_host);
  const auto* gift = R"({"is_gift": true})";
  std::unique_ptr<entity_server> servers[]{
    serve(old_process, {&old_host}), serve(cluster.client(), {}), serve(new_process, {&*new_host})};
  for (const auto& server : servers) {
    const auto status_of = [&](const std::string& path, const std::string& body = {}) {
      return post_json(server->address(), path, body).status;
    };
    EXPECT_EQ(status_of(at_new + "/clear"), 200);
    EXPECT_EQ(status_of(at_new + "/add", gift), 200);
    EXPECT_EQ(status_of(at_old + "/clear"), 503);
    EXPECT_EQ(status_of(at_old + "/add", gift), 503);
    EXPECT_EQ(status_of(at_old + "/add", R"({"count": 1})"), 200);
    for (const auto& entity : {at_old, at_new}) {
      EXPECT_EQ(status_of(entity + "/typo"), 404);
      EXPECT_EQ(status_of(entity + "/add", R"({"typo": 1})"), 400);
    }
  }

  servers[2].reset();
  new_host.reset(); // A rollback.
  for (const auto& address : {servers[0]->address(), servers[1]->address()}) {
    EXPECT_EQ(post_json(address, at_old + "/clear", "").status, 404);
    EXPECT_EQ(post_json(address, at_old + "/add", gift).status, 400);
  }
}

} // namespace
} // namespace quorate::service::rolling_upgrade_test
