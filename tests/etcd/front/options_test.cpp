// Tests the validation of `server_options`.
#include "quorate/etcd.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::etcd {
namespace {

std::string validation_error(const std::string& listen, const std::string& advertise,
                             tls_options tls = {}) {
  server_options x;
  x.listen = listen;
  x.advertise = advertise;
  x.tls = std::move(tls);
  const auto valid = x.validate();
  EXPECT_EQ(valid.error().code, valid ? errc::none : errc::invalid_argument);
  return valid ? "" : valid.error().message;
}

TEST(server_options, name_a_host_that_clients_can_connect_to) {
  EXPECT_EQ(validation_error("127.0.0.1:0", ""), "");
  EXPECT_EQ(validation_error(":2379", "n1:0"), "");
  EXPECT_EQ(validation_error(":2379", ""),
            "server_options.advertise: ':2379' names no host that clients could connect to.");
  EXPECT_EQ(validation_error("127.0.0.1:2379", "0.0.0.0:1"),
            "server_options.advertise: '0.0.0.0:1' names no host that clients could connect to.");
  EXPECT_EQ(validation_error("n1", "").rfind("server_options.listen: ", 0), 0U);
  EXPECT_EQ(validation_error("n1:1", "n1").rfind("server_options.advertise: ", 0), 0U);
}

TEST(server_options, have_all_files_of_tls_or_none) {
  EXPECT_EQ(validation_error("n1:1", "", {"ca.pem", "n1.pem", "n1.key"}), "");
  EXPECT_EQ(validation_error("n1:1", "", {"ca.pem", "", "n1.key"}),
            "server_options.tls: all three files are required, or none of them.");
}

} // namespace
} // namespace quorate::etcd
