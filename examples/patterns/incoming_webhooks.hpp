// Receives a payment provider's webhooks: verifies their signatures, and handles each event once.
// The headers and the signature are those of https://www.standardwebhooks.com. Needs OpenSSL.
#pragma once

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <quorate/application.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace incoming_webhooks {

struct receipt {
  bool is_handled = false;
  QUORATE_SCHEMA("receipt", 1, is_handled)
};

struct payment {
  std::string order{};
  std::int64_t cents = 0;
  QUORATE_SCHEMA("payment", 1, order, cents)
};
/// The provider's JSON, which has many more fields.
struct event {
  std::string id{};
  std::string type{};
  payment data{};
  QUORATE_SCHEMA("event", 1, id, type, data)
  QUORATE_REQUIRED(id, type)
};
struct handle {
  event received{};
  QUORATE_SCHEMA("handle", 1, received)
};

inline constexpr quorate::entity_set<receipt, event, handle> hooks{"hooks"};
inline constexpr quorate::job_queue<payment> shipments{"shipments"};

/// Returns the HMAC-SHA256 of `content` as base64. `secret` has the key's decoded bytes.
inline std::string signature_of(const std::string& secret, const std::string& content) {
  std::array<unsigned char, 32> mac{};
  std::array<unsigned char, 45> text{};
  if (HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(content.data()), content.size(), mac.data(),
           nullptr)
      == nullptr)
    return {};
  return {text.begin(), text.begin() + EVP_EncodeBlock(text.data(), mac.data(), mac.size())};
}

/// The header has several signatures while the provider changes its secret.
inline bool has_signature(std::string_view header, const std::string& signature) {
  const auto expected = "v1," + signature;
  while (!header.empty() && !signature.empty()) {
    const auto each = header.substr(0, header.find(' '));
    if (each.size() == expected.size()
        && CRYPTO_memcmp(each.data(), expected.data(), each.size()) == 0)
      return true;
    header.remove_prefix(std::min(header.size(), each.size() + 1));
  }
  return false;
}

inline bool is_recent(std::string_view unix_seconds) {
  using namespace std::chrono;
  const auto now = duration_cast<seconds>(system_clock::now().time_since_epoch()).count();
  std::int64_t sent = 0;
  std::from_chars(unix_seconds.data(), unix_seconds.data() + unix_seconds.size(), sent);
  return sent > now - 300 && sent < now + 300;
}

inline quorate::result<std::string> verify(const std::string& secret,
                                           const quorate::service::entity_request& request) {
  if (request.set != hooks.name || request.key != "provider" || request.message != "event")
    return quorate::make_error(quorate::errc::permission_denied); // The path isn't signed.
  const auto time = request.header("webhook-timestamp");
  std::string content{request.header("webhook-id")};
  content.append(".").append(time).append(".").append(request.body);
  if (!is_recent(time)
      || !has_signature(request.header("webhook-signature"), signature_of(secret, content)))
    return quorate::make_error(quorate::errc::invalid_token);
  return std::string{"provider"};
}

using entity = quorate::durable_entity<receipt>;

inline quorate::result<void> on_event(entity& self, const event& received) {
  if (self.caller() != "provider")
    return quorate::refuse("not_the_provider");
  self.send(hooks["event/" + received.id], handle{received});
  return {};
}

inline void on_handle(entity& self, const handle& x) {
  if (self->is_handled)
    return;
  self->is_handled = true;
  self.erase_after(std::chrono::hours{30 * 24});
  if (x.received.type == "payment.succeeded")
    self.enqueue(shipments, x.received.data);
}

inline quorate::durable_behavior<receipt> behavior() {
  return quorate::durable_behavior<receipt>{}
    .on<event>(on_event)
    .on<handle>(on_handle)
    .expose<event>(quorate::unknown_fields::ignored);
}

} // namespace incoming_webhooks
