// Peers that mean harm, or are broken: nobody else notices them.
#include "runtime/base/random.hpp"
#include "runtime/tls/credentials.hpp"
#include "runtime/wire/link.hpp"
#include "runtime/wire/messages.hpp"
#include "tests/base/resident_bytes.hpp"
#include "tests/network/files.hpp"
#include "tests/network/network.hpp"
#include "tests/network/raw_peer.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <future>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::network {
namespace {

using std::chrono::milliseconds;

/// One founded node, plain or private, that everything is thrown at.
class a_node_among_hostile_peers : public ::testing::TestWithParam<bool> {
protected:
  /// The handshake's timeout outlasts every wait of a test, so it closes no connection.
  a_node_among_hostile_peers() : node_(started(GetParam(), files_, std::chrono::minutes{1})) {
    provision_and_connect();
  }

  /// Replaces the node by one whose handshakes time out after a second.
  void use_short_handshake_timeout() {
    good_.clear();
    node_ = started(GetParam(), files_, milliseconds{1'000});
    provision_and_connect();
  }

  void provision_and_connect() {
    EXPECT_TRUE(node_.provision(quick_policy()));
    good_.push_back(good_client());
    EXPECT_TRUE(good_.back().client().put("good", "1"));
  }

  static node started(bool is_private, const certificate_files& files,
                      milliseconds handshake_timeout) {
    auto options = options_of("n1");
    options.handshake_timeout = handshake_timeout;
    if (is_private)
      options.tls = files.make(certificate_role::node, "n1");
    auto x = node::start(options);
    EXPECT_TRUE(x) << (x ? "" : to_string(x.error()));
    return std::move(x).value();
  }

  remote_cluster good_client() {
    auto options = remote_to({node_.address()});
    if (GetParam())
      options.tls = files_.make(certificate_role::client, "good");
    auto x = remote_cluster::connect(options);
    EXPECT_TRUE(x);
    return std::move(x).value();
  }

  /// Those that were there are served, and so are new ones.
  void expect_good_peers_served() {
    EXPECT_TRUE(good_.back().client().put("good", "2"));
    auto fresh = good_client();
    EXPECT_TRUE(fresh.client().put("good", "3"));
  }

  /// Closed by the node, and before the handshake's time is over.
  void expect_closed(std::string_view bytes) {
    raw_peer bad{node_.address()};
    ASSERT_TRUE(bad.connected());
    bad.say(bytes);
    EXPECT_TRUE(bad.is_closed()) << bytes.substr(0, 16);
  }

  certificate_files files_;
  node node_;
  std::vector<remote_cluster> good_;
};

TEST_P(a_node_among_hostile_peers, closes_what_speaks_something_else) {
  expect_closed("GET / HTTP/1.1\r\nHost: quorate\r\n\r\n");
  expect_closed("SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n");
  // A handshake of CAF's own protocol, BASP.
  expect_closed(std::string{"\x10\0\0\0\0\0\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x03\0\0\0\0", 28});
  if (!GetParam())
    expect_closed(std::string{"\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03", 11});
  expect_good_peers_served();
}

TEST_P(a_node_among_hostile_peers, closes_frames_that_are_too_long) {
  expect_closed(std::string{"\xff\xff\xff\xff\x01\0\x01\0", 8});
  expect_closed(std::string{"\0\0\x01\0\x01\0\x01\0", 8});
  expect_good_peers_served();
}

TEST_P(a_node_among_hostile_peers, survives_random_bytes) {
  base::random draw{GetParam() ? 2U : 1U};
  const auto before = resident_bytes();
  for (int i = 0; i < 200; ++i) {
    std::string bytes(4'096, '\0');
    for (auto& x : bytes)
      x = static_cast<char>(draw.next());
    if (!GetParam() && i % 2 == 0)
      bytes = framed(greeting(wire::peer_role::node, "n9")) + bytes;
    raw_peer bad{node_.address()};
    bad.say(bytes);
  }
  expect_good_peers_served();
  EXPECT_LT(resident_bytes(), before + (std::size_t{32} << 20));
}

TEST_P(a_node_among_hostile_peers, closes_who_says_nothing_and_keeps_nobody_out) {
  std::vector<raw_peer> silent;
  for (int i = 0; i < 400; ++i)
    silent.emplace_back(node_.address());
  expect_good_peers_served(); // Their deadline ends before any of the handshakes times out.
  silent.clear();
  use_short_handshake_timeout();
  for (int i = 0; i < 400; ++i)
    silent.emplace_back(node_.address());
  for (auto& x : silent)
    EXPECT_TRUE(x.is_closed());
}

TEST_P(a_node_among_hostile_peers, closes_who_says_its_greeting_too_slowly) {
  use_short_handshake_timeout();
  const auto before = std::chrono::steady_clock::now();
  raw_peer slow{node_.address()};
  const auto bytes = GetParam() ? std::string{"\x16\x03\x01\x02\0\x01\0\x01", 8}
                                : framed(greeting(wire::peer_role::client, "slow"));
  for (std::size_t i = 0; i < 6; ++i) {
    slow.say(bytes.substr(i, 1));
    const bool is_closed = slow.is_closed(milliseconds{30});
    EXPECT_FALSE(is_closed && std::chrono::steady_clock::now() - before < milliseconds{900});
  }
  EXPECT_TRUE(slow.is_closed());
  expect_good_peers_served();
}

TEST_P(a_node_among_hostile_peers, goes_on_at_the_limit_of_file_descriptors) {
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  std::vector<raw_peer> silent;
  std::vector<int> files;
  while (silent.size() < 200)
    silent.emplace_back(node_.address());
  rlimit few = before;
  few.rlim_cur = 100; // Fewer than are open: no more can be.
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &few), 0);
  EXPECT_TRUE(good_.back().client().put("good", "2"));
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  silent.clear();
  expect_good_peers_served();
}

INSTANTIATE_TEST_SUITE_P(plain_and_private, a_node_among_hostile_peers, ::testing::Bool(),
                         [](const auto& x) { return x.param ? "with_tls" : "in_plain"; });

// -- those who have greeted -----------------------------------------------------------------------

class a_plain_node : public ::testing::Test {
protected:
  a_plain_node() : node_(std::move(joined_nodes(1).front())) {
    // nop
  }

  /// Has greeted, and was let in.
  raw_peer greeted(wire::peer_role role) {
    raw_peer x{node_.address()};
    x.say(framed(greeting(role, "somebody")));
    EXPECT_TRUE(wait_until([&] { return !x.hear(milliseconds{10}).empty(); }));
    return x;
  }

  node node_;
};

template <class T>
std::string frame_with(const T& x) {
  std::string out;
  wire::frame_writer to{out};
  EXPECT_TRUE(wire::write(to, x));
  return out;
}

TEST_F(a_plain_node, closes_a_peer_that_speaks_for_another) {
  auto x = greeted(wire::peer_role::node);
  x.say(frame_with(node_mail{"127.0.0.1:10", node_.address(), discover_request{}}));
  EXPECT_TRUE(x.is_closed());
  EXPECT_TRUE(wait_until([&] {
    const auto status = node_.status();
    return status
           && std::any_of(status->counters.begin(), status->counters.end(),
                          [](const counter& each) {
                            return each.name == "connections_refused_total"
                                   && each.label == "untrusted_peer" && each.value == 1;
                          });
  }))
    << "and counted";
}

TEST_F(a_plain_node, closes_a_client_that_speaks_consensus) {
  auto x = greeted(wire::peer_role::client);
  x.say(frame_with(node_mail{"", node_.address(), discover_request{}}));
  EXPECT_TRUE(x.is_closed());
}

TEST_F(a_plain_node, holds_little_for_a_peer_that_never_reads) {
  auto client = node_.client();
  ASSERT_TRUE(client.put("big", std::string(1 << 20, 'v')));
  const auto before = resident_bytes();
  auto bad = greeted(wire::peer_role::client);
  std::string requests;
  for (std::uint64_t i = 1; i <= 2'000; ++i)
    requests += frame_with(
      wire::call<kv::request>{wire::call_id{i}, kv::read_request{"big", kv::consistency::local}});
  std::string_view left{requests};
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  while (!left.empty() && std::chrono::steady_clock::now() < until)
    left.remove_prefix(bad.say_what_goes(left));
  ASSERT_TRUE(client.put("good", "1"));
  EXPECT_LT(resident_bytes(), before + (std::size_t{200} << 20));
}

TEST_F(a_plain_node, bounds_the_partial_frames_of_all_clients_together) {
  auto frame = frame_with(
    wire::call<kv::request>{wire::call_id{1}, kv::read_request{std::string(15 << 20, 'k')}});
  frame.pop_back();
  const auto before = resident_bytes();
  std::vector<raw_peer> clients;
  for (int i = 0; i < 40; ++i)
    clients.emplace_back(greeted(wire::peer_role::client)).say(frame);
  EXPECT_LT(resident_bytes(), before + (std::size_t{400} << 20));
  EXPECT_TRUE(node_.client().put("good", "1"));
}

TEST_F(a_plain_node, gives_up_a_peer_that_falls_silent) {
  auto x = greeted(wire::peer_role::client);
  EXPECT_TRUE(x.is_closed());
}

// -- those who have a certificate -----------------------------------------------------------------

std::string content_of(const std::string& path) {
  std::ifstream file{path};
  return {std::istreambuf_iterator<char>{file}, {}};
}

/// A member's certificate and key in the wrong hands, and a connection with it.
class stolen_name {
public:
  stolen_name(const certificate_files& files, const node_row& whose, const std::string& to)
    : peer_(to),
      started_(std::chrono::steady_clock::now()),
      link_(options(files, whose), 0) {
    carry_until([this] { return link_.phase() != wire::link_phase::handshake; });
    EXPECT_EQ(link_.phase(), wire::link_phase::open) << to_string(link_.close_reason());
  }

  void say(node_mail mail) {
    ASSERT_TRUE(link_.send(mail));
    peer_.say(link_.take_output());
  }

private:
  static wire::link_options options(const certificate_files& files, const node_row& whose) {
    const auto paths = files.make(certificate_role::node, whose.record.name);
    auto own = tls::credentials::make(
      {content_of(paths.ca_file), content_of(paths.certificate_file), content_of(paths.key_file)},
      now_s());
    EXPECT_TRUE(own);
    wire::link_options x;
    x.dialed = true;
    x.own_hello = greeting(wire::peer_role::node, whose.record.name);
    x.own_hello.address = whose.record.address;
    x.credentials = std::move(own).value();
    return x;
  }

  template <class Condition>
  void carry_until(Condition done) {
    const auto ms = [this] {
      return std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - started_);
    };
    while (!done() && ms() < std::chrono::minutes{1}) {
      peer_.say(link_.take_output());
      link_.on_bytes_received(peer_.hear(milliseconds{20}),
                              static_cast<std::uint64_t>(ms().count()));
    }
  }

  raw_peer peer_;
  std::chrono::steady_clock::time_point started_;
  wire::link link_;
};

TEST(a_stolen_certificate, votes_in_nobody_elses_name) {
  const certificate_files files;
  std::vector<node> all;
  for (const std::string name : {"n1", "n2", "n3"}) {
    auto options = options_of(name);
    options.tls = files.make(certificate_role::node, name);
    if (!all.empty())
      options.seeds = {all.front().address()};
    auto x = node::start(options);
    ASSERT_TRUE(x) << to_string(x.error());
    all.push_back(std::move(x).value());
  }
  ASSERT_TRUE(all.front().provision(quick_policy()));
  nodes_view table;
  ASSERT_TRUE(wait_until([&] {
    const auto now = all.front().membership().nodes();
    if (now)
      table = *now;
    return now && !now->joint && now->rows.size() == 3
           && std::all_of(now->rows.begin(), now->rows.end(),
                          [](const node_row& x) { return x.role == node_role::voter; });
  }));
  const auto row_of = [&](const std::string& name) -> const node_row& {
    return *std::find_if(table.rows.begin(), table.rows.end(),
                         [&](const node_row& x) { return x.record.name == name; });
  };
  const auto before = all.front().status();
  ASSERT_TRUE(before);
  constexpr std::uint64_t far_ahead = 1'000;
  raft::envelope vote;
  vote.cluster = table.cluster;
  vote.from = {row_of("n3").record.id, row_of("n3").record.storage};
  vote.from_boot = row_of("n3").record.boot;
  vote.to = {row_of("n1").record.id, row_of("n1").record.storage};
  vote.config = table.version;
  vote.sender_term = quorate::term{before->current_term.value + far_ahead};
  vote.content = raft::vote{{log_index{far_ahead * far_ahead}, vote.sender_term}, true};
  stolen_name thief{files, row_of("n2"), all.front().address()};
  thief.say({row_of("n2").record.address, all.front().address(), vote});
  node_status after;
  EXPECT_TRUE(wait_until([&] {
    after = all.front().status().value();
    return std::any_of(after.counters.begin(), after.counters.end(),
                       [](const counter& each) {
                         return each.name == "refusals_total" && each.label == "untrusted_peer"
                                && each.value == 1;
                       })
           || after.current_term >= vote.sender_term;
  }));
  EXPECT_LT(after.current_term, vote.sender_term) << "nobody was heard";
}

TEST(a_node_that_ends, isnt_held_up_by_a_peer_that_never_closes) {
  auto node = node::start(options_of("n1"));
  ASSERT_TRUE(node) << to_string(node.error());
  ASSERT_TRUE(node->provision(quick_policy()));
  auto idle = std::make_optional<raw_peer>(node->address());
  idle->say(framed(greeting(wire::peer_role::client, "idle")));
  ASSERT_TRUE(wait_until([&] { return !idle->hear(milliseconds{10}).empty(); }))
    << "it was greeted";
  std::promise<void> ended;
  auto watch = std::async(std::launch::async, [&idle, end = ended.get_future()] {
    const auto in_time = end.wait_for(std::chrono::seconds{20}) == std::future_status::ready;
    idle.reset(); // Or the test would never end.
    return in_time;
  });
  node = make_error(errc::shutting_down);
  ended.set_value();
  EXPECT_TRUE(watch.get());
}

} // namespace
} // namespace quorate::network
