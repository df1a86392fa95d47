#include "apps/quorate/etcd_config/translation.hpp"

#include "apps/quorate/etcd_config/flags.hpp"

#include <quorate/option_list.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <locale>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

namespace quorate::app::etcd_config {

namespace {

/// Parses a whole number as etcd does: with underscores, a prefix for its base (`010` is octal), or
/// a fraction and an exponent.
std::optional<std::uint64_t> parse_etcd_number(std::string text) {
  text.erase(std::remove(text.begin(), text.end(), '_'), text.end());
  if (text.rfind('+', 0) == 0)
    text.erase(0, 1);
  static const std::map<std::string, int> bases{{"0x", 16}, {"0X", 16}, {"0o", 8},
                                                {"0O", 8},  {"0b", 2},  {"0B", 2}};
  const auto prefix = bases.find(text.substr(0, 2));
  const bool has_prefix = prefix != bases.end();
  const int base = has_prefix ? prefix->second : text.rfind('0', 0) == 0 ? 8 : 10;
  const auto* const end = text.data() + text.size();
  std::uint64_t number = 0;
  const auto parsed = std::from_chars(text.data() + (has_prefix ? 2 : 0), end, number, base);
  if (parsed.ec == std::errc{} && parsed.ptr == end)
    return number;
  std::istringstream stream{text};
  stream.imbue(std::locale::classic());
  double real = 0;
  constexpr double exact_integer_max = 0x1p53;
  if (has_prefix || !(stream >> real) || !stream.eof() || real < 0 || real > exact_integer_max
      || std::floor(real) != real)
    return std::nullopt;
  return static_cast<std::uint64_t>(real);
}

result<std::uint64_t> parse_number_setting(const settings& given, const std::string& name,
                                           std::uint64_t fallback) {
  const auto text = given.get(name, "0");
  const auto number = parse_etcd_number(text);
  if (!number)
    return given.invalid_setting_error(name, "'" + text + "' isn't a whole number.");
  return *number == 0 ? fallback : *number;
}

/// Sets and validates a quorate option, if the etcd setting `name` is given.
template <class Options>
result<void> set_option_if_given(const settings& given, const std::string& name, Options& target,
                                 const std::string& option, const std::string& value) {
  const auto found = given.values.find(name);
  if (found == given.values.end())
    return {};
  option_list<Options> list{target};
  auto set = list.set_from(option_source::program, option, {value}, found->second.origin);
  target = list.values();
  return set;
}

/// Sets a duration option from an etcd setting. A plain number means nanoseconds, as in etcd's YAML
/// file. Zero selects the default.
template <class Options>
result<void> set_duration_if_given(const settings& given, const std::string& name, Options& target,
                                   const std::string& option) {
  auto text = given.get(name);
  if (text == "0" || text == "0s")
    return {};
  if (const auto nanoseconds = parse_number_setting(given, name, 0))
    text = std::to_string(*nanoseconds / 1'000'000) + "ms";
  return set_option_if_given(given, name, target, option, text);
}

result<void> translate_timing_settings(const settings& given, serve_options& options) {
  auto& node = options.node;
  const auto heartbeat_ms = parse_number_setting(given, "heartbeat-interval", 100);
  const auto election_ms = parse_number_setting(given, "election-timeout", 1'000);
  const auto entries = parse_number_setting(given, "snapshot-count", node.snapshot_entries);
  for (const auto* number : {&heartbeat_ms, &election_ms, &entries})
    if (!*number)
      return number->error();
  if (*election_ms > 50'000 || *election_ms / 5 < *heartbeat_ms)
    return given.invalid_setting_error(
      "election-timeout", "it must be at least 5 heartbeat intervals, and at most 50000 ms.");
  // quorate limits a tick to 1,000 ms and the election timeout to 1,000 ticks.
  const auto tick_ms = std::clamp<std::uint64_t>(*heartbeat_ms, (*election_ms + 999) / 1'000,
                                                 1'000);
  node.tick = std::chrono::milliseconds{static_cast<std::int64_t>(tick_ms)};
  node.election_ticks = static_cast<std::uint32_t>(*election_ms / tick_ms);
  // A closed peer connection triggers an election, so the connection timeout must be at least the
  // election timeout.
  node.link_timeout = std::max(node.link_timeout, node.tick * node.election_ticks);
  node.snapshot_entries = *entries;
  if (auto set = set_duration_if_given(given, "warning-unary-request-duration", node,
                                       "slow-request");
      !set)
    return set;
  return set_duration_if_given(given, "watch-progress-notify-interval", options.process,
                               "etcd-progress-interval");
}

result<void> translate_request_limit(const settings& given, serve_options& options) {
  constexpr std::uint64_t value_bytes_max = std::uint64_t{2} << 20;
  auto& limit = options.process.etcd_request_bytes_max;
  const auto bytes = parse_number_setting(given, "max-request-bytes", limit);
  if (!bytes)
    return bytes.error();
  limit = std::min(*bytes, process_options::etcd_request_bytes_limit);
  if (*bytes > value_bytes_max)
    options.warnings.push_back(
      {given.values.at("max-request-bytes").origin,
       std::string{*bytes > limit ? "Lowered to 15 MiB, the store's limit for a request. " : ""}
         + "The store limits one value to 2 MiB and one key to 1.5 MiB, so only a transaction with "
           "several values can use the full size."});
  return {};
}

/// The setting is an allow list, so it is safe to omit the suites that quorate never offers.
result<void> translate_cipher_suites(const settings& given, serve_options& options) {
  const std::string name = "cipher-suites";
  if (given.get(name).empty() || options.process.etcd_tls == "off")
    return {};
  std::set<std::string> supported;
  for (const std::string prefix : {"TLS_", "TLS_ECDHE_ECDSA_WITH_", "TLS_ECDHE_RSA_WITH_"})
    for (const auto* cipher :
         {"AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256"})
      supported.insert(prefix + cipher);
  std::set<std::string> allowed;
  for (const auto& suite : split_comma_list(given.get(name))) {
    // Go also names the ChaCha20 suites without their hash.
    const auto standard = supported.count(suite) != 0 ? suite : suite + "_SHA256";
    if (supported.count(standard) != 0)
      allowed.insert(standard);
    else
      options.warnings.push_back(
        {given.values.at(name).origin, "Ignored: the port never offers " + suite + '.'});
  }
  if (allowed.empty())
    return given.invalid_setting_error(
      name, "none of these suites is supported; add one with ECDHE and AES-GCM or ChaCha20.");
  options.process.etcd_tls_files.cipher_suites.assign(allowed.begin(), allowed.end());
  return {};
}

result<void> translate_auth_token_settings(const settings& given, serve_options& options) {
  const auto parts = split_comma_list(given.get("auth-token"));
  if (parts.empty() || parts.front() == "simple") {
    const auto seconds = parse_number_setting(given, "auth-token-ttl", 300);
    if (!seconds)
      return seconds.error();
    return set_option_if_given(given, "auth-token-ttl", options.process, "etcd-token-ttl",
                               std::to_string(*seconds) + 's');
  }
  if (parts.front() != "jwt")
    return given.invalid_setting_error("auth-token", "the token type must be simple or jwt.");
  static const std::map<std::string, std::string> jwt_options{{"priv-key", "etcd-jwt-key"},
                                                              {"pub-key", "etcd-jwt-public-key"},
                                                              {"sign-method", "etcd-jwt-method"},
                                                              {"ttl", "etcd-token-ttl"}};
  for (auto part = parts.begin() + 1; part != parts.end(); ++part) {
    const auto sign = part->find('=');
    const auto option = jwt_options.find(part->substr(0, sign));
    if (sign == std::string::npos || option == jwt_options.end())
      return given.invalid_setting_error("auth-token",
                                         "jwt accepts priv-key=, pub-key=, sign-method= and ttl=.");
    if (auto set = set_option_if_given(given, "auth-token", options.process, option->second,
                                       part->substr(sign + 1));
        !set)
      return set;
  }
  if (options.process.etcd_jwt_key.empty() && options.process.etcd_jwt_public_key.empty())
    return given.invalid_setting_error("auth-token", "jwt requires priv-key or pub-key.");
  return {};
}

result<void> translate_logging_settings(const settings& given, serve_options& options) {
  static const std::map<std::string, std::string> levels{{"debug", "info"},   {"info", "info"},
                                                         {"warn", "warning"}, {"error", "error"},
                                                         {"panic", "error"},  {"fatal", "error"}};
  const auto level = levels.find(given.get("log-level", "info"));
  if (level == levels.end())
    return given.invalid_setting_error("log-level",
                                       "it must be debug, info, warn, error, panic or fatal.");
  options.process.log_level = level->second;
  const auto format = given.get("log-format", "console");
  if (format != "console" && format != "json")
    return given.invalid_setting_error("log-format", "it must be json or console.");
  options.process.log_format = format == "json" ? "json" : "text";
  return {};
}

/// Reports the ignored and unsupported settings. Messages omit values, which may be passwords.
result<void> report_unsupported_settings(const settings& given, serve_options& options) {
  const bool https = options.process.etcd_tls != "off";
  for (const auto& [name, entry] : given.values) {
    const auto& known = all_flags().at(name);
    const bool is_harmless = known.handling != flag_handling::ignored
                             && entry.value == known.tolerated_value;
    if (known.handling == flag_handling::mapped_to_option
        || known.handling == flag_handling::peer_tls || is_harmless)
      continue;
    const bool needs_https = known.handling == flag_handling::refused_with_https;
    const std::string explanation{needs_https && !https ? "no client URL uses https"
                                                        : known.explanation};
    if (known.handling == flag_handling::refused || (needs_https && https))
      return given.invalid_setting_error(name,
                                         "this setting isn't supported: " + explanation + '.');
    options.warnings.push_back({entry.origin, "Ignored: " + explanation + '.'});
  }
  return {};
}

} // namespace

std::vector<std::string> split_comma_list(const std::string& text) {
  constexpr const char* blanks = " \t\r\n";
  std::vector<std::string> elements;
  std::istringstream stream{text};
  for (std::string element; std::getline(stream, element, ',');) {
    element.erase(element.find_last_not_of(blanks) + 1);
    if (!element.empty())
      elements.push_back(element.substr(element.find_first_not_of(blanks)));
  }
  return elements;
}

result<serve_options> translate_settings(const settings& given) {
  serve_options options;
  options.warnings = given.warnings;
  options.node.name = given.get("name", "default");
  options.node.data_dir = given.get("data-dir", options.node.name + ".etcd");
  options.node.insecure = true; // An http URL asks for plaintext explicitly.
  options.process.http = "off";
  options.process.exit_on_halt = true;
  options.process.metrics_without_auth = true;
  for (const auto step :
       {translate_peer_urls, translate_client_urls, translate_cipher_suites,
        translate_timing_settings, translate_request_limit, translate_auth_token_settings,
        translate_logging_settings, report_unsupported_settings})
    if (auto done = step(given, options); !done)
      return done.error();
  return options;
}

error with_etcd_setting_names(const settings& given, error failure) {
  static const std::map<std::string, std::string> renamed{
    {"initial-nodes", "initial-cluster"}, {"initial-policy", "initial-cluster"},
    {"seeds", "initial-cluster"},         {"advertise", "initial-advertise-peer-urls"},
    {"listen", "listen-peer-urls"},       {"etcd-advertise", "advertise-client-urls"},
    {"etcd", "listen-client-urls"}};
  auto& text = failure.message;
  for (auto at = text.find("--"); at != std::string::npos; at = text.find("--", at)) {
    const auto end = std::min(text.find_first_not_of("-abcdefghijklmnopqrstuvwxyz", at),
                              text.size());
    const auto option = text.substr(at + 2, end - at - 2);
    const auto name = renamed.count(option) != 0 ? renamed.at(option) : option;
    const auto found = given.values.find(name);
    const auto origin = found != given.values.end() ? found->second.origin : "--" + name;
    text.replace(at, end - at, origin);
    at += origin.size();
  }
  return failure;
}

} // namespace quorate::app::etcd_config
