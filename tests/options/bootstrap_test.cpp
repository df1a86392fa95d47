// Tests the options with which several nodes bootstrap a cluster together.
#include "quorate/internal/options.hpp"
#include "runtime/options/table.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace quorate {
namespace {

node_options initial_node_options() {
  node_options x;
  x.name = "n2";
  x.in_memory = true;
  x.insecure = true;
  x.initial_nodes = {"n1=db1:7400", "n2=db2:7400", "n3=db3:7400"};
  return x;
}

TEST(initial_nodes, provide_the_default_listen_and_advertise_address) {
  auto node = initial_node_options();
  EXPECT_TRUE(node.validate()) << node.validate().error().message;
  EXPECT_EQ(node.listen_address(), "db2:7400");
  EXPECT_EQ(node.advertised_address(), "db2:7400");
  node.listen = "0.0.0.0:7400";
  EXPECT_TRUE(node.validate()) << "the list says where it is reached";
  EXPECT_EQ(node.listen_address(), "0.0.0.0:7400");
  EXPECT_EQ(node.advertised_address(), "db2:7400");
  node.advertise = "other:7400";
  EXPECT_EQ(node.advertised_address(), "other:7400");
  node.initial_nodes.clear();
  node.advertise.clear();
  node.listen = "127.0.0.1:7411";
  EXPECT_EQ(node.listen_address(), "127.0.0.1:7411");
  EXPECT_EQ(node.advertised_address(), "127.0.0.1:7411");
}

TEST(initial_nodes, yield_to_a_listen_option_that_has_its_default_value) {
  for (const auto source : {option_source::file, option_source::environment,
                            option_source::command_line, option_source::program}) {
    option_list<node_options> list{initial_node_options()};
    ASSERT_TRUE(list.set_from(source, "tick", {"100ms"}, "tick"));
    EXPECT_EQ(list.values().listen_address(), "db2:7400");
    ASSERT_TRUE(list.set_from(source, "listen", {node_options{}.listen}, "listen"));
    EXPECT_EQ(list.values().listen_address(), "127.0.0.1:7400");
    EXPECT_EQ(list.values().advertised_address(), "db2:7400");
  }
}

TEST(initial_nodes, need_not_list_this_node) {
  auto node = initial_node_options();
  node.name = "n4";
  node.listen = "0.0.0.0:7400";
  EXPECT_FALSE(options::is_initial_node(node));
  EXPECT_FALSE(node.validate()) << "the list has no address to advertise";
  node.advertise = "db4:7400";
  EXPECT_TRUE(node.validate());
  node.role = "worker";
  EXPECT_TRUE(node.validate());
}

TEST(initial_nodes, on_one_host_get_distinct_http_ports) {
  auto node = initial_node_options();
  EXPECT_EQ(presets_beside(node).http, "127.0.0.1:7401") << "each has a host of its own";
  const auto shown = [&node](const char* name) {
    node.name = name;
    return presets_beside(node).http;
  };
  node.initial_nodes = {"n1=db1:7400", "n2=db1:7402", "n3=db2:7400", "n4=db1:7500"};
  EXPECT_EQ(shown("n1"), "127.0.0.1:7401");
  EXPECT_EQ(shown("n2"), "127.0.0.1:7403") << "the port between is the node's own";
  EXPECT_EQ(shown("n3"), "127.0.0.1:7401");
  EXPECT_EQ(shown("n4"), "127.0.0.1:7404");
  node.initial_nodes.clear();
  EXPECT_EQ(shown("n4"), process_options{}.http);
}

TEST(initial_nodes, are_refused_with_a_specific_message_if_invalid) {
  struct invalid_case {
    std::function<void(node_options&)> modify;
    std::string message;
  };
  const std::vector<invalid_case> cases{
    {[](auto& x) {
       x.name = "n4";
       x.listen = "db3:7400";
     },
     "initial_nodes doesn't contain 'n4', the name of this node, but has its address under the "
     "name 'n3'."},
    {[](auto& x) { x.initial_nodes[2] = "n1=db3:7400"; }, "initial_nodes has 'n1' twice."},
    {[](auto& x) { x.initial_nodes[2] = "n3=db1:7400"; }, "initial_nodes has 'db1:7400' twice."},
    {[](auto& x) { x.initial_nodes[2] = "db3:7400"; },
     "initial_nodes: 'db3:7400' has no '='; an initial node is written name=host:port."},
    {[](auto& x) { x.initial_nodes[2] = "=db3:7400"; },
     "initial_nodes: '=db3:7400' has no name of 1 to 255 bytes before its '='."},
    {[](auto& x) { x.initial_nodes[2] = "n3=:7400"; },
     "initial_nodes: ':7400' names no host to connect to."},
    {[](auto& x) { x.parked = true; },
     "parked and initial_nodes contradict each other: initial nodes are members."},
    {[](auto& x) { x.initial_policy = {"targt=5"}; },
     "initial_policy: there is no setting 'targt'."},
    {[](auto& x) {
       x.initial_policy = {"target_members=5"};
       x.initial_nodes.clear();
     },
     "initial_policy applies only to a cluster that initial_nodes bootstraps."},
    {[](auto& x) { x.insecure = false; },
     "initial_nodes is 'db2:7400', and without TLS everyone who reaches it has full access; give "
     "tls.ca_file, tls.certificate_file and tls.key_file, or listen on 127.0.0.1, or add "
     "insecure."},
  };
  for (const auto& each : cases) {
    auto x = initial_node_options();
    each.modify(x);
    const auto valid = x.validate();
    EXPECT_EQ(valid ? "" : valid.error().message, each.message);
  }
}

TEST(initial_policy, rounds_the_initial_node_count_up_to_an_odd_target) {
  auto node = initial_node_options();
  EXPECT_EQ(options::initial_policy_of(node), membership_policy{});
  node.initial_nodes.emplace_back("n4=db4:7400");
  EXPECT_EQ(options::initial_policy_of(node).target_members, 5U);
  node.initial_policy = {"allow_even=true", "replace_after=10m"};
  EXPECT_EQ(options::initial_policy_of(node).target_members, 4U);
  EXPECT_EQ(options::initial_policy_of(node).replace_after_ms, 600'000U);
  node.initial_policy = {"target_members=7"};
  EXPECT_EQ(options::initial_policy_of(node).target_members, 7U);
}

} // namespace
} // namespace quorate
