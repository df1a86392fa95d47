// The hooks by which a service authenticates and authorizes HTTP requests to its entities.
#pragma once

#include <quorate/result.hpp>
#include <quorate/service/http_types.hpp>

#include <functional>
#include <string>
#include <string_view>

namespace quorate::service {

class service_client;

/// Stands for a service's operations wherever a set is named: in hooks, roles and metrics.
inline constexpr std::string_view operations_set = "_operations";

/// Valid only during the call of the hook or the operation.
struct entity_request {
  /// These three are empty for `/openapi.json`, and for a page of the service. An operation has the
  /// `operations_set`, and no key.
  std::string_view set;
  std::string_view key;
  std::string_view message;
  const web::headers& headers;
  /// The name in the client's verified certificate, if it has shown one.
  std::string_view certificate_name;
  /// The part of the URL after `?`, not decoded.
  std::string_view query{};
  std::string_view body{};   ///< The bytes as they were sent, for example to verify a signature.
  std::string_view caller{}; ///< For an `entity_authorizer`, the authenticator's result.

  /// Returns the first header with this case-insensitive name, or an empty string.
  std::string_view header(std::string_view name) const noexcept;
  /// Returns the first cookie with this name, not decoded, or an empty string.
  std::string_view cookie(std::string_view name) const noexcept;
  /// Returns the decoded value of the first query parameter with this name, or an empty string.
  std::string parameter(std::string_view name) const;
};

/// Returns success to admit a request. `permission_denied` is status 403, `invalid_token` and the
/// other errors of credentials are 401, and any other error is 503. An exception is 500. May block,
/// and is called on several threads at a time.
using entity_authorizer = std::function<result<void>(const entity_request&)>;

/// Likewise, and returns the caller's verified name, of up to `caller_bytes_max`. An empty name
/// admits an anonymous caller.
using entity_authenticator = std::function<result<std::string>(const entity_request&)>;

/// The same hooks, for a service that looks up its sessions or permissions in entities.
using entity_authorizer_with_client = std::function<result<void>(const entity_request&,
                                                                 const service_client&)>;
using entity_authenticator_with_client = std::function<result<std::string>(const entity_request&,
                                                                           const service_client&)>;

} // namespace quorate::service
