#include "runtime/tls/identity.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/text/percent.hpp"
#include "runtime/tls/failures.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <utility>

namespace quorate::tls {

namespace {

constexpr std::string_view uri_scheme = "quorate://";
constexpr std::array all_peer_roles{wire::peer_role::node, wire::peer_role::client,
                                    wire::peer_role::operator_};
/// Maximum length of an identity URI: two fully percent-encoded names, plus the scheme and role.
constexpr std::size_t uri_bytes_max = 6 * limits::name_bytes_max + 32;

/// Percent-decodes a URI segment.
result<std::string> percent_decode(std::string_view segment) {
  auto out = base::strictly_percent_decoded(segment);
  if (!out)
    return malformed_error("An identity must escape all but letters, digits, '-', '.', '_' and "
                           "'~', and nothing else, as '%' and two uppercase hexadecimal digits.");
  if (out->empty() || out->size() > limits::name_bytes_max)
    return malformed_error("A cluster and a name in an identity have 1 to 255 bytes.");
  return std::move(*out);
}

/// Returns the URI without its scheme, or `nullopt` if the scheme is wrong or the URI is too long.
std::optional<std::string_view> strip_scheme(std::string_view uri) {
  if (uri.size() > uri_bytes_max || uri.substr(0, uri_scheme.size()) != uri_scheme)
    return std::nullopt;
  return uri.substr(uri_scheme.size());
}

} // namespace

std::string_view to_string(wire::peer_role role) noexcept {
  switch (role) {
  case wire::peer_role::node:
    return "node";
  case wire::peer_role::client:
    return "client";
  case wire::peer_role::operator_:
    return "operator";
  }
  return {};
}

std::string cluster_uri(std::string_view cluster_name) {
  return std::string{uri_scheme} + base::percent_encoded(cluster_name);
}

std::string to_uri(const identity& owner) {
  return cluster_uri(owner.cluster_name) + '/' + std::string{to_string(owner.role)} + '/'
         + base::percent_encoded(owner.name);
}

result<std::string> parse_cluster_uri(std::string_view uri) {
  const auto rest = strip_scheme(uri);
  if (!rest)
    return malformed_error("A CA's URI must be quorate://CLUSTER.");
  return percent_decode(*rest); // Rejects an unescaped slash.
}

result<identity> parse_identity(std::string_view uri) {
  const auto form = "An identity is quorate://CLUSTER/node/NAME, .../client/NAME or "
                    ".../operator/NAME.";
  const auto rest = strip_scheme(uri);
  if (!rest)
    return malformed_error(form);
  const auto first = rest->find('/');
  const auto second = first == rest->npos ? first : rest->find('/', first + 1);
  if (second == rest->npos)
    return malformed_error(form);
  auto cluster = percent_decode(rest->substr(0, first));
  if (!cluster)
    return cluster.error();
  auto name = percent_decode(rest->substr(second + 1)); // Rejects a third unescaped slash.
  if (!name)
    return name.error();
  const auto role_name = rest->substr(first + 1, second - first - 1);
  for (const auto role : all_peer_roles)
    if (role_name == to_string(role))
      return identity{std::move(*cluster), role, std::move(*name)};
  return malformed_error(form);
}

result<void> validate(const identity& owner) {
  const auto good = [](const std::string& x) {
    return !x.empty() && x.size() <= limits::name_bytes_max;
  };
  if (!good(owner.cluster_name))
    return make_error(errc::invalid_argument, "A cluster name must have 1 to 255 bytes.");
  if (!good(owner.name))
    return make_error(errc::invalid_argument,
                      "The name of a node, client or operator must have 1 to 255 bytes.");
  if (to_string(owner.role).empty())
    return make_error(errc::invalid_argument, "A role is node, client or operator.");
  return {};
}

} // namespace quorate::tls
