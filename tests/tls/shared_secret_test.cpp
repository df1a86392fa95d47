// TLS credentials that are derived from a shared secret.
#include "runtime/tls/shared_secret.hpp"

#include "runtime/tls/openssl.hpp"
#include "tests/tls/connected.hpp"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace quorate::tls {
namespace {

const std::string old_secret(32, 'a');
const std::string new_secret(64, 'b');

std::shared_ptr<const credentials> credentials_from_secret(const std::string& content,
                                                           const identity& owner) {
  return *credentials::make(*derive_pem_files_from_secret(content, owner), now_s());
}

bool can_connect_with_secrets(const std::string& dialer_file, const std::string& acceptor_file) {
  connection link{credentials_from_secret(dialer_file, node("a")),
                  credentials_from_secret(acceptor_file, node("b"))};
  link.talk();
  return link.acceptor.established() && link.acceptor.peer() == node("a")
         && link.dialer.peer() == node("b");
}

TEST(shared_secret, connects_its_holders_only) {
  EXPECT_TRUE(can_connect_with_secrets(old_secret, old_secret));
  EXPECT_FALSE(can_connect_with_secrets(old_secret, new_secret));
  EXPECT_FALSE(can_connect_with_secrets(old_secret + '\n' + new_secret, new_secret))
    << "the dialer trusts the acceptor, but signs with a retired secret";
}

TEST(shared_secret, keeps_cluster_names_apart) {
  connection link{credentials_from_secret(old_secret, node("a")),
                  credentials_from_secret(old_secret, {"other", wire::peer_role::node, "b"})};
  link.talk();
  EXPECT_EQ(link.dialer_error.code, errc::untrusted_peer);
}

TEST(shared_secret, rotates_in_three_compatible_steps) {
  const std::array steps{old_secret, old_secret + '\n' + new_secret, new_secret + '\n' + old_secret,
                         new_secret};
  for (std::size_t i = 1; i < steps.size(); ++i)
    EXPECT_TRUE(can_connect_with_secrets(steps[i - 1], steps[i])) << i;
}

TEST(shared_secret, ignores_line_ends_and_a_byte_order_mark) {
  EXPECT_TRUE(can_connect_with_secrets(old_secret, "\xEF\xBB\xBF " + old_secret + " \r\n\r\n"));
}

TEST(shared_secret, is_refused_if_short_binary_or_commented) {
  for (const auto& content :
       {std::string{}, old_secret.substr(1), old_secret + '\0', '#' + old_secret,
        old_secret + " comment", old_secret + '\n' + new_secret + '\n' + old_secret}) {
    const auto files = derive_pem_files_from_secret(content, node("a"));
    ASSERT_FALSE(files) << content;
    EXPECT_EQ(files.error().message.find("aaaa"), std::string::npos);
  }
}

// The expected key is from the commands 'openssl kdf' and 'openssl pkey'.
TEST(shared_secret, derives_the_same_ca_in_every_release) {
  const auto authorities = read_certificates(
    derive_pem_files_from_secret(old_secret, node("a"))->ca);
  ASSERT_TRUE(authorities);
  std::array<unsigned char, 32> key{};
  auto size = key.size();
  ASSERT_EQ(
    EVP_PKEY_get_raw_public_key(X509_get0_pubkey(authorities->front().get()), key.data(), &size),
    1);
  std::array<unsigned char, 45> base64{};
  EVP_EncodeBlock(base64.data(), key.data(), static_cast<int>(size));
  EXPECT_EQ(std::string(base64.begin(), base64.end() - 1),
            "wSSMQX1wtkD6BxGJVXBATlQoqeQmuDSI98IwrvcRMBo=");
}

} // namespace
} // namespace quorate::tls
