// What the structs themselves refuse, for whoever fills them without a list.
#include "quorate/node_options.hpp"
#include "quorate/option_list.hpp"
#include "quorate/storage.hpp"
#include "runtime/options/table.hpp"
#include "runtime/storage/memory_store.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

template <class Options>
std::string try_apply_setting(const Options& x) {
  const auto valid = x.validate();
  EXPECT_EQ(valid.error().code, valid ? errc::none : errc::invalid_argument);
  return valid ? "" : valid.error().message;
}

node_options some_node() {
  node_options out;
  out.name = "n1";
  out.data_dir = "d";
  return out;
}

remote_options some_client() {
  remote_options out;
  out.addresses = {"n1:7400"};
  return out;
}

template <class Options>
struct change_case {
  const char* member;
  std::function<void(Options&)> change;
};

template <class Options>
void expect_refused(const Options& right, const std::vector<change_case<Options>>& cases) {
  EXPECT_EQ(try_apply_setting(right), "");
  for (const auto& [member, change] : cases) {
    auto wrong = right;
    change(wrong);
    const auto why = try_apply_setting(wrong);
    EXPECT_EQ(why.substr(0, std::string{member}.size() + 1), std::string{member} + ':') << why;
  }
}

/// The ends of what a table says are taken, and what is beyond them isn't.
template <class Options>
void expect_ends(const Options& right, const std::vector<std::string>& left_out) {
  for (const auto& r : options::table<Options>()) {
    const auto is_number = r.validation_rule.kind == option_kind::count
                           || r.validation_rule.kind == option_kind::duration
                           || r.validation_rule.kind == option_kind::size;
    if (!is_number || std::find(left_out.begin(), left_out.end(), r.labels.name) != left_out.end())
      continue;
    const auto with = [&](std::uint64_t number) {
      auto out = right;
      if (r.validation_rule.kind == option_kind::duration)
        r.write(out, milliseconds{static_cast<std::int64_t>(number)});
      else
        r.write(out, number);
      return try_apply_setting(out);
    };
    EXPECT_EQ(with(r.validation_rule.min), "") << r.labels.name;
    EXPECT_EQ(with(r.validation_rule.max), "") << r.labels.name;
    if (r.validation_rule.min > 0) {
      EXPECT_NE(with(r.validation_rule.min - 1), "") << r.labels.name;
    }
    if (r.validation_rule.max < UINT64_MAX) {
      EXPECT_NE(with(r.validation_rule.max + 1), "") << r.labels.name;
    }
  }
}

TEST(node_options, are_refused_with_the_members_name) {
  expect_refused<node_options>(
    some_node(), {{"name", [](auto& x) { x.name.clear(); }},
                  {"name", [](auto& x) { x.name.assign(256, 'n'); }},
                  {"cluster_name", [](auto& x) { x.cluster_name.clear(); }},
                  {"cluster_name", [](auto& x) { x.cluster_name.assign(256, 'n'); }},
                  {"listen", [](auto& x) { x.listen.clear(); }},
                  {"listen", [](auto& x) { x.listen = "localhost"; }},
                  {"advertise", [](auto& x) { x.advertise = ":7400"; }},
                  {"advertise", [](auto& x) { x.advertise = "[::]:7400"; }},
                  {"seeds",
                   [](auto& x) {
                     x.seeds = {"n1:7400", "n2"};
                   }},
                  {"seeds", [](auto& x) { x.seeds = {"n1:0"}; }},
                  {"seeds", [](auto& x) { x.seeds.assign(65, "n1:7400"); }},
                  {"tick", [](auto& x) { x.tick = milliseconds{0}; }},
                  {"tick", [](auto& x) { x.tick = milliseconds{-5}; }},
                  {"tick", [](auto& x) { x.tick = milliseconds::max(); }},
                  {"tick", [](auto& x) { x.tick = milliseconds::min(); }},
                  {"election_ticks", [](auto& x) { x.election_ticks = 2; }},
                  {"heartbeat", [](auto& x) { x.heartbeat = hours{1}; }},
                  {"snapshot_entries", [](auto& x) { x.snapshot_entries = 0; }},
                  {"snapshot_log_ratio", [](auto& x) { x.snapshot_log_ratio = 1'001; }},
                  {"deadline", [](auto& x) { x.deadline = hours{2}; }},
                  {"disk_reserve_bytes", [](auto& x) { x.disk_reserve_bytes = UINT64_MAX; }},
                  {"connections_max", [](auto& x) { x.connections_max = 15; }},
                  {"handshake_timeout", [](auto& x) { x.handshake_timeout = milliseconds{9}; }},
                  {"link_heartbeat", [](auto& x) { x.link_heartbeat = milliseconds{9}; }},
                  {"link_timeout", [](auto& x) { x.link_timeout = minutes{11}; }},
                  {"worker_threads", [](auto& x) { x.worker_threads = 1'025; }},
                  {"storage", [](auto& x) {
                     x.storage = std::make_shared<storage::memory_store>();
                     x.data_dir = "d";
                   }}});
}

TEST(node_options, have_names_that_everybody_can_read) {
  auto x = some_node();
  x.name = "gr\xFCn";
  const auto refused = x.validate();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, "name: 'gr?n' isn't UTF-8.");
  x.name = "gr\xC3\xBCn";
  EXPECT_TRUE(x.validate());
}

TEST(node_options, are_taken_at_the_ends_of_their_ranges) {
  auto right = some_node();
  right.link_heartbeat = milliseconds{10}; // So that the shortest link_timeout goes with it.
  expect_ends(right, {"link-heartbeat"});
  right.link_timeout = minutes{10};
  right.link_heartbeat = minutes{1};
  EXPECT_EQ(try_apply_setting(right), "");
}

TEST(node_options, say_the_value_and_the_range) {
  auto x = some_node();
  x.tick = milliseconds{5'000};
  EXPECT_EQ(try_apply_setting(x), "tick: '5s' is out of range; allowed is 1 ms to 1 s.");
  x = some_node();
  x.connections_max = 70'000;
  EXPECT_EQ(try_apply_setting(x),
            "connections_max: '70000' is out of range; allowed is 16 to 65,536.");
  x = some_node();
  x.seeds = {":7400"};
  EXPECT_EQ(try_apply_setting(x), "seeds: ':7400' names no host to connect to.");
}

TEST(node_options, that_others_reach_without_tls_are_refused_unless_that_is_said) {
  auto x = some_node();
  for (const char* listen : {"10.0.0.1:7400", "n1:7400", "[2001:db8::1]:7400"}) {
    x = some_node();
    x.listen = listen;
    EXPECT_EQ(
      try_apply_setting(x),
      "listen is '" + std::string{listen}
        + "', and without TLS everyone who reaches it has full access; give tls.ca_file, "
          "tls.certificate_file and tls.key_file, or listen on 127.0.0.1, or add insecure.");
    x.insecure = true;
    EXPECT_EQ(try_apply_setting(x), "");
    x.insecure = false;
    x.tls = {"ca.pem", "n1.pem", "n1.key"};
    EXPECT_EQ(try_apply_setting(x), "");
  }
  for (const char* listen : {"127.0.0.1:0", "127.9.9.9:1", "[::1]:7400", "localhost:7400"}) {
    x = some_node();
    x.listen = listen;
    EXPECT_EQ(try_apply_setting(x), "") << listen;
  }
}

TEST(node_options, that_listen_everywhere_say_where_they_are_reached) {
  for (const char* listen : {":7400", "0.0.0.0:7400", "[::]:7400"}) {
    auto x = some_node();
    x.listen = listen;
    x.insecure = true;
    EXPECT_EQ(
      try_apply_setting(x),
      "listen is '" + std::string{listen}
        + "', which names no host that other nodes could connect to; give that address with "
          "advertise.");
    x.advertise = "n1:0";
    EXPECT_EQ(try_apply_setting(x), "");
    x.insecure = false;
    EXPECT_NE(try_apply_setting(x), "") << "it is open to everybody";
  }
}

TEST(node_options, have_all_files_of_tls_or_none) {
  const char* files[] = {"tls.ca_file", "tls.certificate_file", "tls.key_file"};
  for (int given = 1; given < 7; ++given) {
    auto x = some_node();
    x.tls.ca_file = (given & 1) != 0 ? "a" : "";
    x.tls.certificate_file = (given & 2) != 0 ? "b" : "";
    x.tls.key_file = (given & 4) != 0 ? "c" : "";
    const auto missing = (given & 1) == 0 ? 0 : (given & 2) == 0 ? 1 : 2;
    const auto expected =
      std::string{files[missing]}
      + " is missing: TLS needs all of tls.ca_file, tls.certificate_file and tls.key_file, "
        "or none of them.";
    EXPECT_EQ(try_apply_setting(x), expected);
    auto client = some_client();
    client.tls = x.tls;
    EXPECT_EQ(try_apply_setting(client), expected);
  }
}

TEST(node_options, wait_longer_for_silence_than_two_heartbeats) {
  auto x = some_node();
  x.link_heartbeat = milliseconds{1'500};
  EXPECT_EQ(try_apply_setting(x),
            "link_timeout is 3 s: it must be more than twice link_heartbeat, which is 1500 ms, "
            "or healthy connections would time out.");
  x.link_timeout = milliseconds{3'001};
  EXPECT_EQ(try_apply_setting(x), "");
}

TEST(node_options, keep_data_in_one_place) {
  auto x = some_node();
  x.in_memory = true;
  EXPECT_EQ(try_apply_setting(x), "in_memory and data_dir exclude each other; give one of them.");
  x.data_dir.clear();
  EXPECT_EQ(try_apply_setting(x), "");
  x.storage = std::make_shared<storage::memory_store>();
  EXPECT_EQ(try_apply_setting(x), "in_memory and storage exclude each other; give one of them.");
  x.in_memory = false;
  EXPECT_EQ(try_apply_setting(x), "");
  x.data_dir = "d";
  EXPECT_EQ(try_apply_setting(x), "storage: either that or data_dir.");
}

TEST(node_options, need_a_choice_of_storage_unless_the_node_never_votes) {
  auto x = some_node();
  x.data_dir.clear();
  for (const bool parked : {true, false}) {
    x.parked = parked;
    EXPECT_EQ(try_apply_setting(x),
              "data_dir is missing, so this node, which can vote, would lose its data at every "
              "restart. Give data_dir; or in_memory if the data is disposable; or set role to "
              "worker if the node should never vote.");
  }
  x.role = "worker";
  EXPECT_EQ(try_apply_setting(x), "");
}

TEST(process_options, say_where_clients_of_etcd_find_the_node) {
  process_options x;
  for (const char* all : {":2379", "0.0.0.0:2379", "[::]:0"}) {
    x.etcd = all;
    x.etcd_advertise.clear();
    EXPECT_EQ(try_apply_setting(x),
              "etcd is '" + x.etcd
                + "', which names no host that clients could connect to; give that address with "
                  "etcd_advertise.");
    x.etcd_advertise = "n1.example.org:0";
    EXPECT_EQ(try_apply_setting(x), "");
  }
  x.etcd = "off"; // As on a command line, over a file that has both.
  EXPECT_EQ(try_apply_setting(x), "");
}

TEST(remote_options, are_refused_with_the_members_name) {
  expect_refused<remote_options>(
    some_client(), {{"addresses", [](auto& x) { x.addresses.clear(); }},
                    {"addresses", [](auto& x) { x.addresses = {"n1"}; }},
                    {"addresses", [](auto& x) { x.addresses.assign(65, "n1:7400"); }},
                    {"cluster_name", [](auto& x) { x.cluster_name.assign(256, 'c'); }},
                    {"name", [](auto& x) { x.name.assign(256, 'c'); }},
                    {"deadline", [](auto& x) { x.deadline = milliseconds{0}; }},
                    {"handshake_timeout", [](auto& x) { x.handshake_timeout = minutes{2}; }},
                    {"link_heartbeat", [](auto& x) { x.link_heartbeat = milliseconds{0}; }},
                    {"link_timeout", [](auto& x) { x.link_timeout = milliseconds{20}; }},
                    {"worker_threads", [](auto& x) { x.worker_threads = 0; }}});
}

TEST(remote_options, are_taken_at_the_ends_of_their_ranges) {
  auto right = some_client();
  right.link_heartbeat = milliseconds{10};
  expect_ends(right, {"link-heartbeat"});
}

TEST(options_of_a_local_cluster, have_the_ranges_of_a_node) {
  local_cluster_options x;
  const auto check = [&] {
    return options::validate_options(x, options::member_name_of<local_cluster_options>);
  };
  EXPECT_TRUE(check());
  x.election_ticks = 2;
  ASSERT_FALSE(check());
  EXPECT_EQ(check().error().message, "election_ticks: '2' is out of range; allowed is 3 to 1,000.");
}

} // namespace
} // namespace quorate
