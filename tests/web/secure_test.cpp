// Tests TLS with cluster certificates, for HTTP/1.1 and HTTP/2 on one port.
#include "runtime/tls/session.hpp"
#include "tests/network/files.hpp"
#include "tests/web/echo.hpp"
#include "tests/web/served.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <future>
#include <iterator>

namespace quorate::web {

namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string read_file_content(const std::string& path) {
  std::ifstream file{path};
  return {std::istreambuf_iterator<char>{file}, {}};
}

/// A TLS client that sends and receives raw application data.
class secure_client {
public:
  secure_client(const std::string& address, const tls_options& files,
                std::vector<std::string> protocols)
    : client_(address),
      session_(credentials_of(files, std::move(protocols)), tls::side::dialer) {
    session_.start();
    while (!session_.established() && exchange_tls_records())
      continue;
    client_.send(session_.take_output()); // The final handshake message.
  }

  void send(std::string_view plain) {
    EXPECT_TRUE(session_.write(plain));
    client_.send(session_.take_output());
  }

  /// Reads `bytes` bytes, or fewer if no more arrive.
  std::string read(std::size_t bytes) {
    std::string out;
    while (out.size() < bytes) {
      const auto got = session_.read(out, bytes - out.size());
      if (!got || (*got == 0 && !exchange_tls_records()))
        break;
    }
    return out;
  }

  /// Reads up to and including the text `end`.
  std::string read_until(std::string_view end) {
    std::string out;
    while (out.find(end) == std::string::npos) {
      const auto byte = read(1);
      if (byte.empty())
        break;
      out += byte;
    }
    return out;
  }

  std::string protocol() const {
    return session_.established() ? std::string{session_.protocol()} : "none";
  }
  bool is_closed() {
    read(1);
    return session_.closed_by_peer();
  }

private:
  static std::shared_ptr<const tls::credentials> credentials_of(
    const tls_options& files, std::vector<std::string> protocols) {
    auto made = tls::credentials::make({read_file_content(files.ca_file),
                                        read_file_content(files.certificate_file),
                                        read_file_content(files.key_file)},
                                       network::now_s(), {std::move(protocols), true});
    EXPECT_TRUE(made);
    return made ? std::move(*made) : nullptr;
  }

  bool exchange_tls_records() {
    client_.send(session_.take_output());
    const auto came = client_.read_some();
    return !came.empty() && session_.received(came);
  }

  http_client client_;
  tls::session session_;
};

struct tls_server_fixture {
  network::certificate_files files;

  server_options options() const {
    auto out = options_with_request_bodies();
    out.tls = files.make(certificate_role::node, "n1");
    out.on_request = [](const exchange_ptr& x) {
      const auto& from = x->request().from;
      x->respond(
        {200, "text/plain",
         std::string{to_string(from.role)} + ' ' + from.name + ' ' + x->request().body + '.'});
    };
    return out;
  }
};

constexpr std::string_view simple_get_request = "GET / HTTP/1.1\r\n\r\n";

TEST(secure_web_server, identifies_clients_by_certificate) {
  const tls_server_fixture port;
  const auto server = start_test_server(port.options());
  for (const auto role : {certificate_role::client, certificate_role::operator_}) {
    secure_client client{server.address(), port.files.make(role, "ann"), {"http/1.1"}};
    for (int i = 0; i < 3; ++i) {
      client.send(simple_get_request);
      EXPECT_THAT(client.read_until(" ann ."), HasSubstr(std::string{to_string(role)} + " ann ."));
    }
  }
}

TEST(secure_web_server, passes_long_bodies_in_both_directions) {
  const tls_server_fixture port;
  const auto server = start_test_server(port.options());
  secure_client client{
    server.address(), port.files.make(certificate_role::client, "ann"), {"http/1.1"}};
  const std::string body(900'000, 'x');
  client.send("POST / HTTP/1.1\r\nContent-Length: 900000\r\n\r\n");
  client.send(body);
  EXPECT_THAT(client.read_until("ann "), StartsWith("HTTP/1.1 200 "));
  EXPECT_EQ(client.read(body.size() + 1), body + '.');
}

TEST(secure_web_server, sends_close_notify) {
  const tls_server_fixture port;
  const auto server = start_test_server(port.options());
  secure_client client{
    server.address(), port.files.make(certificate_role::client, "ann"), {"http/1.1"}};
  client.send("GET / HTTP/1.1\r\nConnection: close\r\n\r\n");
  client.read_until("ann .");
  EXPECT_TRUE(client.is_closed());
}

TEST(secure_web_server, prefers_http_1_1_in_alpn) {
  const tls_server_fixture port;
  auto options = port.options();
  options.accept_http2 = make_echo_connection;
  const auto server = start_test_server(std::move(options));
  const auto files = port.files.make(certificate_role::client, "ann");
  const auto chosen = [&](std::vector<std::string> offered) {
    return secure_client{server.address(), files, std::move(offered)}.protocol();
  };
  EXPECT_EQ(chosen({"http/1.1"}), "http/1.1");
  EXPECT_EQ(chosen({"h2", "http/1.1"}), "http/1.1");
  EXPECT_EQ(chosen({"h2"}), "h2");
  EXPECT_EQ(chosen({"quorate/1"}), "none");
}

TEST(secure_web_server, rejects_plaintext_and_foreign_certificates) {
  const tls_server_fixture port;
  const auto server = start_test_server(port.options());
  const network::certificate_files elsewhere{"elsewhere"};
  // A certificate from another cluster's CA.
  auto files = elsewhere.make(certificate_role::operator_, "eve");
  http_client plain{server.address()};
  const auto reply = plain.get("/");
  ASSERT_TRUE(reply);
  EXPECT_EQ(reply->status, 400);
  EXPECT_THAT(reply->body, HasSubstr("TLS"));
  secure_client stranger{server.address(), files, {"http/1.1"}};
  EXPECT_EQ(stranger.protocol(), "none");
}

TEST(http_2_over_tls, is_handed_off_decrypted) {
  const tls_server_fixture port;
  auto options = port.options();
  std::promise<std::string> identity;
  options.accept_http2 = [&](server_context& context, http2_handoff&& from) {
    const auto& there = from.channel.tls_session()->peer();
    identity.set_value(std::string{to_string(there.role)} + ' ' + there.name);
    return make_echo_connection(context, std::move(from));
  };
  const auto server = start_test_server(std::move(options));
  secure_client client{
    server.address(), port.files.make(certificate_role::operator_, "ops"), {"h2"}};
  client.send("PRI * HTTP/2.0");
  EXPECT_EQ(identity.get_future().get(), "operator ops");
  EXPECT_EQ(client.read(14), "PRI * HTTP/2.0");
  for (int i = 0; i < 50; ++i) {
    const std::string some(20'000, static_cast<char>('a' + i % 26));
    client.send(some);
    EXPECT_EQ(client.read(some.size()), some);
  }
}

} // namespace

} // namespace quorate::web
