// Receives the webhooks of a payment provider that follows https://www.standardwebhooks.com, and
// those of GitHub. Verifies their signatures, and handles each delivery once. Needs OpenSSL and
// nlohmann_json.
#pragma once

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <quorate/application.hpp>
#include <quorate/nlohmann_json.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace incoming_webhooks {

// -- signatures -----------------------------------------------------------------------------------

using quorate::service::entity_request;
using digest = std::array<unsigned char, 32>;

/// Compares a signature with the HMAC-SHA256 of `content`, as `spell` writes it. An empty key
/// matches nothing.
inline bool is_signature(std::string_view text, const std::string& key, std::string_view content,
                         std::string (*spell)(const digest&)) {
  digest mac{};
  if (key.empty()
      || HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
              reinterpret_cast<const unsigned char*>(content.data()), content.size(), mac.data(),
              nullptr)
           == nullptr)
    return false;
  const auto expected = spell(mac);
  return text.size() == expected.size()
         && CRYPTO_memcmp(text.data(), expected.data(), text.size()) == 0;
}

inline std::string standard_signature(const digest& mac) {
  std::array<unsigned char, 45> text{};
  const auto size = EVP_EncodeBlock(text.data(), mac.data(), static_cast<int>(mac.size()));
  return "v1," + std::string{text.begin(), text.begin() + size};
}

inline std::string github_signature(const digest& mac) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out = "sha256=";
  for (const auto byte : mac)
    out.append({digits[byte / 16], digits[byte % 16]});
  return out;
}

/// Decodes a secret of Standard Webhooks, which is `whsec_` and base64. Empty if it is invalid.
inline std::string key_of(std::string_view secret) {
  if (secret.substr(0, 6) != "whsec_")
    return {};
  std::string text{secret.substr(6, secret.find_last_not_of('=') - 5)};
  const auto size = text.size() * 3 / 4;
  text.resize((text.size() + 3) / 4 * 4, '=');
  std::string key(text.size(), '\0');
  const auto decoded = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(key.data()),
                                       reinterpret_cast<const unsigned char*>(text.data()),
                                       static_cast<int>(text.size()));
  return key.substr(0, decoded < static_cast<int>(size) ? 0 : size);
}

/// The header has several signatures while the provider changes its secret. The limit bounds the
/// work for a forged request.
inline bool has_signature(std::string_view header, const std::string& key,
                          std::string_view content) {
  for (int count = 0; count < 8 && !header.empty(); ++count) {
    const auto each = header.substr(0, header.find(' '));
    if (is_signature(each, key, content, standard_signature))
      return true;
    header.remove_prefix(std::min(header.size(), each.size() + 1));
  }
  return false;
}

inline bool is_recent(std::string_view unix_seconds) {
  using namespace std::chrono;
  const auto now = duration_cast<seconds>(system_clock::now().time_since_epoch()).count();
  const auto* end = unix_seconds.data() + unix_seconds.size();
  std::int64_t sent = 0;
  return std::from_chars(unix_seconds.data(), end, sent).ptr == end && sent > now - 300
         && sent < now + 300;
}

/// An id or a type must not contain the separators of the signed text and of the caller's name.
inline bool is_name(std::string_view text) {
  return !text.empty() && text.size() <= 256 && text.find_first_of(". ") == text.npos;
}

inline quorate::result<std::string> verify_provider(const std::string& secret,
                                                    const entity_request& request) {
  const std::string id{request.header("webhook-id")};
  const std::string time{request.header("webhook-timestamp")};
  const auto content = (id + '.' + time + '.').append(request.body);
  if (!is_name(id) || !is_recent(time)
      || !has_signature(request.header("webhook-signature"), key_of(secret), content))
    return quorate::make_error(quorate::errc::invalid_token);
  return "provider " + id;
}

inline quorate::result<std::string> verify_github(const std::string& secret,
                                                  const entity_request& request) {
  const std::string id{request.header("X-GitHub-Delivery")};
  const std::string type{request.header("X-GitHub-Event")};
  const auto signature = request.header("X-Hub-Signature-256");
  if (!is_name(id) || !is_name(type)
      || !is_signature(signature, secret, request.body, github_signature))
    return quorate::make_error(quorate::errc::invalid_token);
  return "github " + type + ' ' + id;
}

// -- entities -------------------------------------------------------------------------------------

struct receipt {
  bool is_handled = false;
  QUORATE_SCHEMA("receipt", 1, is_handled)
};

/// The senders' JSON has many more fields. A field whose shape depends on the type is a document.
struct event {
  std::string type{};
  nlohmann::json data{};
  QUORATE_SCHEMA("event", 1, type, data)
  QUORATE_REQUIRED(type)
};
struct github_event {
  nlohmann::json after{};
  QUORATE_SCHEMA("github_event", 1, after)
};

struct payment {
  std::string order{};
  std::int64_t cents = 0;
  QUORATE_SCHEMA("payment", 1, order, cents)
};
struct push {
  std::string commit{};
  QUORATE_SCHEMA("push", 1, commit)
};

inline constexpr quorate::entity_set<receipt, event, github_event, payment, push> hooks{"hooks"};
inline constexpr quorate::job_queue<payment> shipments{"shipments"};
inline constexpr quorate::job_queue<push> builds{"builds"};

struct secrets {
  std::string provider{};
  std::string github{};
};

/// The service's hook `authenticate`. No sender signs the path, so each has only one.
inline quorate::result<std::string> verify(const secrets& known, const entity_request& request) {
  if (request.set == hooks.name && request.key == "provider" && request.message == "event")
    return verify_provider(known.provider, request);
  if (request.set == hooks.name && request.key == "github" && request.message == "github_event")
    return verify_github(known.github, request);
  return quorate::make_error(quorate::errc::permission_denied);
}

using entity = quorate::durable_entity<receipt>;

inline bool is_from(const entity& self, const std::string& sender) {
  return self.caller().rfind(sender + ' ', 0) == 0;
}

inline quorate::result<void> on_event(entity& self, const event& received) {
  if (!is_from(self, "provider"))
    return quorate::refuse("not_the_provider");
  if (received.type != "payment.succeeded")
    return {};
  auto data = received.data.is_object() ? received.data : nlohmann::json::object();
  if (!data["order"].is_string() || !data["cents"].is_number_integer() || data["cents"] < 0)
    return quorate::make_error(quorate::errc::invalid_argument, "Send data.order and data.cents.");
  self.send(hooks[self.caller()],
            payment{data["order"].get<std::string>(), data["cents"].get<std::int64_t>()});
  return {};
}

inline quorate::result<void> on_github_event(entity& self, const github_event& received) {
  if (!is_from(self, "github"))
    return quorate::refuse("not_github");
  if (!is_from(self, "github push"))
    return {};
  if (!received.after.is_string())
    return quorate::make_error(quorate::errc::invalid_argument, "Send the commit as after.");
  self.send(hooks[self.caller()], push{received.after.get<std::string>()});
  return {};
}

inline bool is_first_delivery(entity& self) {
  if (self->is_handled)
    return false;
  self->is_handled = true;
  self.erase_after(std::chrono::hours{30 * 24});
  return true;
}

inline void on_payment(entity& self, const payment& paid) {
  if (is_first_delivery(self))
    self.enqueue(shipments, paid);
}

inline void on_push(entity& self, const push& pushed) {
  if (is_first_delivery(self))
    self.enqueue(builds, pushed);
}

inline quorate::durable_behavior<receipt> behavior() {
  return quorate::durable_behavior<receipt>{}
    .on<event>(on_event)
    .on<github_event>(on_github_event)
    .on<payment>(on_payment)
    .on<push>(on_push)
    .expose<event, github_event>(quorate::unknown_fields::ignored);
}

} // namespace incoming_webhooks
