// A link over TLS with ordinary certificates, which etcd's rules for peers admit.
#include "runtime/tls/peer_rules.hpp"
#include "tests/tls/connected.hpp"
#include "tests/tls/foreign.hpp"
#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::wire {
namespace {

/// The dialer `a` is at 10.0.0.1, and dials `b` under the name `b.etcd`.
link_options ordinary_end(bool dialed, const std::string& alternative_names) {
  auto out = options_of(node_named(dialed ? "a" : "b"), dialed);
  out.own_hello.cluster_name = "c";
  out.peer_host = dialed ? "b.etcd" : "10.0.0.1";
  tls::protocol_options spoken;
  spoken.ordinary_peers = tls::peer_rules{tls::node(out.own_hello.name)};
  out.credentials = *tls::credentials::make(tls::make_odd({alternative_names}), tls::now_s(),
                                            spoken);
  return out;
}

connection ordinary_connection(const std::string& dialer_names,
                               const std::string& answerer_names = "DNS:b.etcd") {
  connection out{ordinary_end(true, dialer_names), ordinary_end(false, answerer_names)};
  out.settle();
  return out;
}

TEST(an_ordinary_link, opens_if_the_certificates_name_the_hosts) {
  for (const auto* names : {"IP:10.0.0.1", "DNS:other,IP:10.0.0.1", ""})
    EXPECT_EQ(ordinary_connection(names).dialer.phase(), link_phase::open) << names;
  EXPECT_EQ(ordinary_connection("IP:10.0.0.2").dialer.close_reason().code, errc::untrusted_peer);
  for (const auto* names : {"DNS:c.etcd", ""})
    EXPECT_EQ(ordinary_connection("", names).dialer.close_reason().code, errc::untrusted_peer);
}

TEST(an_ordinary_link, waits_for_dns_to_confirm_the_source) {
  for (const bool is_confirmed : {true, false}) {
    auto ends = ordinary_connection("DNS:a.etcd");
    ASSERT_NE(ends.answerer.dns_names_to_confirm(), nullptr);
    EXPECT_EQ(*ends.answerer.dns_names_to_confirm(), std::vector<std::string>{"a.etcd"});
    EXPECT_EQ(ends.answerer.phase(), link_phase::handshake);
    ends.answerer.on_dns_result(is_confirmed);
    ends.settle();
    EXPECT_EQ(ends.dialer.phase(), is_confirmed ? link_phase::open : link_phase::closed);
  }
}

TEST(an_ordinary_link, stays_closed_if_dns_responds_after_the_timeout) {
  auto ends = ordinary_connection("DNS:a.etcd");
  ends.answerer.tick(ends.answerer.next_due_ms());
  ends.answerer.on_dns_result(true);
  EXPECT_FALSE(ends.answerer.handshake_completed());
}

TEST(an_ordinary_link, holds_a_certificate_to_its_quorate_identity) {
  EXPECT_EQ(ordinary_connection("URI:quorate://c/node/a").dialer.phase(), link_phase::open);
  EXPECT_EQ(ordinary_connection("URI:quorate://c/client/a").answerer.close_reason().code,
            errc::untrusted_peer);
}

TEST(peer_rules, match_hosts_as_etcd_does) {
  const tls::certificate_names names{
    "common",
    {"*.etcd", "Db.Example", "a*.part", "10.0.0.9"},
    {tls::ip_address_bytes("10.0.0.1"), tls::ip_address_bytes("fe80::1")}};
  for (const auto* host : {"a.etcd", "db.example.", "10.0.0.1", "::ffff:10.0.0.1", "fe80:0::1%lo"})
    EXPECT_TRUE(tls::covers_host(names, host)) << host;
  for (const auto* host :
       {"", "common", "etcd", ".etcd", "a.b.etcd", "aetcd", "ab.part", "10.0.0.9"})
    EXPECT_FALSE(tls::covers_host(names, host)) << host;
}

TEST(peer_rules, confirm_a_source_by_forward_or_reverse_dns) {
  using strings = std::vector<std::string>;
  const auto addresses_of = [](const std::string& name) {
    return name == "a" ? strings{"::1", "10.0.0.1"} : strings{};
  };
  const auto names_of = [](const std::string& address) {
    return address == "10.0.0.2" ? strings{"pod.etcd.svc."} : strings{};
  };
  EXPECT_TRUE(tls::dns_confirms_source({"x", "a"}, "::ffff:10.0.0.1", addresses_of, names_of));
  EXPECT_TRUE(tls::dns_confirms_source({"*.svc"}, "10.0.0.2", addresses_of, names_of));
  EXPECT_FALSE(tls::dns_confirms_source({"a", "*.other"}, "10.0.0.2", addresses_of, names_of));
  EXPECT_FALSE(tls::dns_confirms_source({"a", "*.svc"}, "", addresses_of, names_of));
}

} // namespace
} // namespace quorate::wire
