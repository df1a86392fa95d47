#include "apps/quorate/command/options.hpp"

#include "quorate/certificates.hpp"
#include "apps/quorate/private_files.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <string_view>
#include <type_traits>

namespace quorate::app {

namespace {

/// What the command has besides the names in the tables.
struct own_name {
  std::string_view option;   ///< In the table.
  std::string_view typed;    ///< Without dashes.
  std::string_view variable; ///< Read if the table's own isn't set.
  std::string_view help{};   ///< Where the table's isn't true of a command.
};

constexpr std::array<own_name, 7> own_names{
  {{"addresses", "address", "QUORATE_ADDRESS"},
   {"cluster-name", "cluster", "QUORATE_CLUSTER"},
   {"tls-ca", "tls-ca", "QUORATE_TLS_CA"},
   {"tls-cert", "tls-cert", "QUORATE_TLS_CERT"},
   {"tls-key", "tls-key", "QUORATE_TLS_KEY"},
   {"tls-secret", "tls-secret", "QUORATE_TLS_SECRET"},
   {"request-timeout", "timeout", "QUORATE_TIMEOUT",
    "The timeout of the whole command, including connecting."}}};

own_name own_name_of(const option_info& option) {
  for (const auto& x : own_names)
    if (x.option == option.name)
      return x;
  return {option.name, option.name, ""};
}

remote_options preset_connection() {
  remote_options x;
  x.addresses = {"127.0.0.1:7400"};
  return x;
}

option plain(std::string name, std::string help) {
  return with_value(std::move(name), "", std::move(help));
}

/// The table's sentence as a phrase, with what is allowed and what holds if nothing is given.
std::string phrase_of(const option_info& x, const std::string& preset) {
  auto text = x.help.substr(0, x.help.size() - 1);
  if (std::isupper(static_cast<unsigned char>(text[1])) == 0) // `PEM` stays.
    text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  if (x.kind == option_kind::flag)
    return text;
  if (x.kind != option_kind::text && x.kind != option_kind::list)
    text += "; " + x.range;
  return text + (preset.empty() ? "" : "; default " + preset);
}

/// All options of a table. `presets` hold where nothing is given.
template <class Options>
std::vector<option> options_of(const Options& presets) {
  const option_list<Options> values{presets};
  std::vector<option> all;
  for (auto info : values.all()) {
    const auto own = own_name_of(info);
    if (!own.help.empty())
      info.help = own.help;
    auto one = with_value(std::string{own.typed}, info.placeholder,
                          phrase_of(info, values.text(info.name)));
    if (own.typed != info.name)
      one.alias = info.name;
    one.environment = info.environment
                      + (own.variable.empty() ? "" : " or " + std::string{own.variable});
    one.seldom = std::is_same_v<Options, remote_options> && own.variable.empty();
    one.repeatable = info.kind == option_kind::list;
    one.value_optional = info.kind == option_kind::flag;
    all.push_back(std::move(one));
  }
  return all;
}

template <class Options>
result<void> read_typed(const invocation& given, option_list<Options>& to) {
  for (const auto& x : to.all()) {
    const std::string typed{own_name_of(x).typed};
    auto values = given.values(typed);
    for (auto& value : values)
      if (value.empty() && x.kind == option_kind::flag)
        value = "true"; // The name alone.
    auto read = to.set_from(option_source::command_line, x.name, values, "--" + typed);
    if (!read)
      return read;
  }
  return {};
}

/// Scripts that build a list leave a comma behind.
std::string without_gaps(const std::string& list) {
  std::string out;
  for (std::size_t from = 0; from < list.size();) {
    const auto comma = std::min(list.find(',', from), list.size());
    if (comma > from)
      out += (out.empty() ? "" : ",") + list.substr(from, comma - from);
    from = comma + 1;
  }
  return out;
}

bool is_of_a_node(const std::string& certificate_file) {
  constexpr std::size_t bytes_max = std::size_t{256} << 10;
  const auto text = read_small_file(certificate_file, bytes_max);
  const auto found = text ? describe_certificate(*text) : text.error();
  return found && found->owner && found->owner->role == certificate_role::node;
}

} // namespace

option with_value(std::string name, std::string value, std::string help) {
  option x;
  x.name = std::move(name);
  x.value = std::move(value);
  x.help = std::move(help);
  return x;
}

std::vector<option> with_connection(std::vector<option> own) {
  // Made once: most verbs have them, and each start of the command makes all verbs.
  static const auto shared = [] {
    auto all = options_of(preset_connection());
    all.push_back(plain("json", "print one JSON object, as described in docs/schemas"));
    for (auto& each : all)
      each.shared = true;
    return all;
  }();
  own.insert(own.end(), shared.begin(), shared.end());
  return own;
}

std::vector<option> policy_options() {
  return options_of(membership_policy{});
}

std::vector<option> with_intent(std::vector<option> own) {
  own.push_back(plain("dry-run", "show what would happen, and change nothing"));
  own.push_back(with_value(
    "op-id", "ID", "an idempotency key, for retrying after an unknown outcome; random by default"));
  return with_connection(std::move(own));
}

std::vector<option> wait_options(const std::string& what) {
  auto wait = with_value("wait", "DURATION", "how long to wait until " + what + "; default 1m");
  wait.value_optional = true;
  return {wait, plain("no-wait", "return as soon as the change is committed")};
}

option force_option() {
  return plain("force", "even if fewer than min_members remain");
}

result<void> check_url_scheme(const std::string& addresses, const remote_options& options) {
  if (options.tls.wanted() || !options.tls_secret_file.empty()
      || addresses.find("https://") == std::string::npos)
    return {};
  return make_error(errc::invalid_argument,
                    "an https address needs TLS: give --tls-ca, --tls-cert and --tls-key.");
}

result<remote_options> connection_of(const invocation& given, const environment_lookup& environment,
                                     std::string& note) {
  option_list<remote_options> list{preset_connection()};
  if (auto read = read_typed(given, list); !read)
    return read.error();
  if (auto read = list.read_environment(environment); !read)
    return read.error();
  const auto is_open = [&](std::string_view name) {
    return list.source(name) == option_source::preset;
  };
  const auto found = environment("QUORATE_TLS_CERT").value_or("");
  const bool of_a_node = is_open("tls-cert") && !found.empty() && is_of_a_node(found);
  if (of_a_node)
    note =
      "QUORATE_TLS_CERT names a node's certificate, which is ignored. Give a client or operator "
      "certificate with --tls-cert or QUORATE_CLIENT_TLS_CERT.";
  for (const auto& each : own_names) {
    const auto value = environment(std::string{each.variable});
    const bool is_passed_over = of_a_node && each.option.substr(0, 4) == "tls-";
    if (!value || !is_open(each.option) || is_passed_over)
      continue;
    const auto text = each.option == "addresses" ? without_gaps(*value) : *value;
    if (auto read = list.set_from(option_source::environment, each.option, {text},
                                  std::string{each.variable});
        !read)
      return read.error();
  }
  auto options = list.finish();
  if (!options)
    return options;
  auto typed = given.values("address");
  for (const auto* variable : {"QUORATE_CLIENT_ADDRESSES", "QUORATE_ADDRESS"})
    if (auto value = environment(variable).value_or(""); typed.empty() && !value.empty())
      typed = {std::move(value)};
  for (const auto& addresses : typed)
    if (auto secure = check_url_scheme(addresses, *options); !secure)
      return secure.error();
  return options;
}

result<membership_policy> policy_of(const invocation& given,
                                    const environment_lookup& environment) {
  option_list<membership_policy> list;
  if (auto read = read_typed(given, list); !read)
    return read.error();
  if (auto read = list.read_environment(environment); !read)
    return read.error();
  return list.values();
}

} // namespace quorate::app
