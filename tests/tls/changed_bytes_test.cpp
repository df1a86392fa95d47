// Tests TLS sessions with handshakes and records that are corrupted, truncated, replayed or
// dropped.
#include "tests/tls/connected.hpp"

#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <string>

namespace quorate::tls {
namespace {

TEST(handshakes, that_end_early_establish_nothing) {
  auto y = dialer();
  y.start();
  const auto hello = y.take_output();
  for (std::size_t size = 0; size < hello.size(); ++size) {
    auto x = acceptor();
    ASSERT_TRUE(x.received(std::string_view{hello}.substr(0, size))) << size;
    EXPECT_EQ(x.take_output(), "");
    EXPECT_FALSE(x.established());
  }
}

/// Whether the byte is in the version field of an unencrypted record. TLS 1.3 doesn't authenticate
/// that field, and receivers ignore it (RFC 8446, section 5.1).
bool is_in_legacy_version_field(const std::string& records, std::size_t position) {
  constexpr std::size_t header_bytes = 5;
  constexpr unsigned char encrypted = 23;
  const auto byte = [&records](std::size_t at) { return static_cast<unsigned char>(records[at]); };
  for (std::size_t start = 0; start + header_bytes <= records.size();
       start += header_bytes + std::size_t{byte(start + 3)} * 256 + byte(start + 4))
    if (position == start + 1 || position == start + 2)
      return byte(start) != encrypted;
  return false;
}

void corrupt_random_byte(std::string& records, base::random& rng) {
  auto position = rng.below(records.size());
  while (is_in_legacy_version_field(records, position))
    position = rng.below(records.size());
  records[position] ^= static_cast<char>(rng.between(1, 255));
}

TEST(handshakes, with_any_byte_changed_establish_nothing) {
  base::random rng{1};
  for (int round = 0; round < 300; ++round) {
    auto server = acceptor();
    auto initiator = dialer();
    initiator.start();
    auto hello = initiator.take_output();
    // Corrupt either the ClientHello or the server's reply. In both cases, neither side may
    // complete the handshake.
    const bool early = rng.chance(50);
    auto& first = hello;
    if (early)
      corrupt_random_byte(first, rng);
    static_cast<void>(server.received(first));
    auto answer = server.take_output();
    if (!early)
      corrupt_random_byte(answer, rng);
    static_cast<void>(initiator.received(answer));
    static_cast<void>(server.received(initiator.take_output()));
    EXPECT_FALSE(server.established());
    EXPECT_FALSE(initiator.established());
  }
}

TEST(handshakes, that_are_closed_by_the_peer_are_refused) {
  auto y = dialer();
  y.start();
  EXPECT_EQ(to_string(reaction(y, std::string_view{"\x15\x03\x03\0\2\1\0", 7})),
            "malformed: The peer closed the connection during the TLS handshake.");
  EXPECT_TRUE(y.closed_by_peer());
}

TEST(handshakes, report_the_alert_that_aborted_them) {
  auto y = dialer();
  y.start();
  EXPECT_EQ(to_string(reaction(y, std::string_view{"\x15\x03\x03\0\2\2\x28", 7})),
            "malformed: The peer closed the connection with the TLS alert 'handshake failure'.");
}

TEST(handshakes, that_are_replayed_establish_nothing) {
  auto server = acceptor();
  auto initiator = dialer();
  initiator.start();
  const auto first = initiator.take_output();
  ASSERT_TRUE(server.received(first));
  ASSERT_TRUE(initiator.received(server.take_output()));
  ASSERT_TRUE(initiator.write("once"));
  const auto second = initiator.take_output();
  ASSERT_TRUE(server.received(second));
  EXPECT_EQ(read_all(server), "once");
  auto again = acceptor();
  ASSERT_TRUE(again.received(first));
  EXPECT_EQ(reaction(again, second).code, errc::malformed);
  EXPECT_FALSE(again.established());
}

TEST(handshakes, that_are_sent_back_to_their_sender_are_refused) {
  auto y = dialer();
  y.start();
  EXPECT_EQ(reaction(y, y.take_output()).code, errc::malformed);
}

TEST(records, that_were_changed_end_the_connection) {
  base::random rng{2};
  for (int round = 0; round < 300; ++round) {
    auto sessions = established();
    ASSERT_TRUE(sessions.dialer.write("some words"));
    auto bytes = sessions.dialer.take_output();
    const auto offset = rng.below(bytes.size());
    bytes[offset] ^= static_cast<char>(rng.between(1, 255));
    auto found = reaction(sessions.acceptor, bytes);
    if (found.code == errc::none) { // The corrupted length exceeds the received data.
      EXPECT_TRUE(offset == 3 || offset == 4) << offset;
      found = reaction(sessions.acceptor, std::string(70'000, 'x'));
    }
    EXPECT_EQ(found.code, errc::malformed) << offset;
    std::string plain;
    EXPECT_FALSE(sessions.acceptor.read(plain, 100));
    EXPECT_EQ(plain, "");
    EXPECT_FALSE(sessions.acceptor.take_output().empty()) << "the peer isn't told";
    EXPECT_FALSE(sessions.acceptor.received("more")) << "an error is final";
    EXPECT_FALSE(sessions.acceptor.write("more"));
  }
}

TEST(records, that_are_replayed_or_left_out_end_the_connection) {
  auto sessions = established();
  ASSERT_TRUE(sessions.dialer.write("first"));
  const auto first = sessions.dialer.take_output();
  ASSERT_TRUE(sessions.dialer.write("second"));
  static_cast<void>(sessions.dialer.take_output());
  ASSERT_TRUE(sessions.acceptor.received(first));
  EXPECT_EQ(read_all(sessions.acceptor), "first");
  EXPECT_EQ(reaction(sessions.acceptor, first).code, errc::malformed);
  auto y = established();
  ASSERT_TRUE(y.dialer.write("first"));
  static_cast<void>(y.dialer.take_output());
  ASSERT_TRUE(y.dialer.write("second"));
  EXPECT_EQ(reaction(y.acceptor, y.dialer.take_output()).code, errc::malformed);
}

TEST(records, before_one_that_was_changed_can_be_read) {
  auto sessions = established();
  ASSERT_TRUE(sessions.dialer.write("good"));
  auto bytes = sessions.dialer.take_output();
  ASSERT_TRUE(sessions.dialer.write("bad"));
  bytes += sessions.dialer.take_output();
  bytes.back() ^= 1;
  ASSERT_TRUE(sessions.acceptor.received(bytes));
  std::string plain;
  EXPECT_EQ(*sessions.acceptor.read(plain, 100), 4U);
  EXPECT_EQ(plain, "good");
  EXPECT_EQ(sessions.acceptor.read(plain, 100).error().code, errc::malformed);
}

TEST(errors, left_in_the_openssl_queue_do_not_affect_a_session) {
  auto x = established();
  ASSERT_TRUE(x.dialer.write("good"));
  ERR_raise(ERR_LIB_SSL, SSL_R_BAD_LENGTH);
  EXPECT_TRUE(x.acceptor.received(x.dialer.take_output()));
  EXPECT_EQ(ERR_peek_error(), 0U);
  auto y = acceptor();
  EXPECT_FALSE(y.received(std::string{"\x16\x09\x09\x00\x01x", 6}));
  EXPECT_EQ(ERR_peek_error(), 0U);
}

} // namespace
} // namespace quorate::tls
