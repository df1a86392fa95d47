#include "web/http_authorizer.hpp"

#include "web/base64.hpp"

#include <quorate/error_kind.hpp>

namespace quorate::web {

namespace {

/// The capacity of the login cache. A node is not expected to have this many HTTP users.
constexpr std::size_t login_cache_capacity = 256;

response access_error_response(const error& failure) {
  const bool is_unauthenticated = kind_of(failure.code) == error_kind::unauthorised
                                  && failure.code != errc::not_authorised;
  response out{is_unauthenticated                     ? 401
               : failure.code == errc::not_authorised ? 403
                                                      : 503,
               "text/plain; charset=utf-8",
               to_string(failure) + '\n',
               {}};
  if (is_unauthenticated)
    out.fields.emplace_back("WWW-Authenticate", R"(Basic realm="quorate", charset="UTF-8")");
  return out;
}

} // namespace

principal http_authorizer::identify(const request& incoming) {
  constexpr std::string_view scheme = "Basic ";
  const std::string authorization{incoming.field("Authorization")};
  auto identity = principal_of(incoming.from);
  if (authorization.compare(0, scheme.size(), scheme) == 0) {
    const bool needs_rights = identity.needs_rights;
    // A wrong password yields an invalid principal rather than an error, so that the request still
    // succeeds while auth is disabled.
    identity = log_in(authorization).value_or(principal{proof::invalid, {}, 0, false});
    identity.needs_rights = needs_rights;
  }
  return identity;
}

std::optional<response> http_authorizer::check_access(const request& incoming, clearance needed) {
  auto identity = identify(incoming);
  if (identity.by == proof::trusted)
    return std::nullopt;
  const auto decision = auth_.admit(std::move(identity), needed, read_level::local);
  if (decision)
    return std::nullopt;
  if (decision.error().code == errc::invalid_token) {
    const std::lock_guard guard{mutex_};
    login_cache_.erase(std::string{incoming.field("Authorization")});
    return access_error_response(make_error(errc::wrong_password));
  }
  return access_error_response(decision.error());
}

result<principal> http_authorizer::log_in(const std::string& authorization) {
  {
    const std::lock_guard guard{mutex_};
    if (const auto found = login_cache_.find(authorization); found != login_cache_.end())
      return found->second;
  }
  const auto credentials = from_base64(
    std::string_view{authorization}.substr(authorization.find(' ') + 1));
  const auto colon = credentials.find(':');
  if (colon == std::string::npos)
    return make_error(errc::wrong_password);
  auto identity = auth_.check_password(credentials.substr(0, colon),
                                       std::string_view{credentials}.substr(colon + 1));
  if (!identity)
    return identity;
  const std::lock_guard guard{mutex_};
  if (login_cache_.size() >= login_cache_capacity)
    login_cache_.clear();
  login_cache_.emplace(authorization, *identity);
  return identity;
}

} // namespace quorate::web
