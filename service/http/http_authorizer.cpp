#include "service/http/http_authorizer.hpp"

#include "runtime/base/text/base64.hpp"
#include "service/http/ascii.hpp"

#include <quorate/error_kind.hpp>

namespace quorate::web {

namespace {

/// The capacity of each cache of logins, and the longest header that is cached.
constexpr std::size_t login_cache_capacity = 4'096;
constexpr std::size_t cached_login_bytes_max = 1'024;

constexpr std::chrono::seconds login_timeout{3};
constexpr std::chrono::seconds login_backoff{1};

bool is_access_denial(const error& failure) {
  return kind_of(failure.code) == error_kind::unauthorised;
}

/// Returns an empty text unless the request uses Basic authentication.
std::string_view basic_authorization_of(const request& incoming) {
  const auto header = incoming.field("Authorization");
  return starts_with_ignoring_case(header, "Basic ") ? header : std::string_view{};
}

error auth_disabled_error(errc code) {
  return make_error(code, "Auth is disabled, so this port can't check a password, and admits no "
                          "client without a certificate. Enable auth, or see docs/http.md#access.");
}

/// Returns `USER:PASSWORD`.
std::string decode_credentials(std::string_view authorization) {
  return base::from_base64(authorization.substr(authorization.rfind(' ') + 1));
}

} // namespace

std::string claimed_user(const request& incoming) {
  const auto credentials = decode_credentials(basic_authorization_of(incoming));
  return credentials.substr(0, credentials.find(':'));
}

client with_login_timeout(const client& store) {
  call_limits limits;
  limits.each = login_timeout;
  return store.with_limits(std::move(limits));
}

response access_error_response(const error& failure) {
  const int status = !is_access_denial(failure)                ? 503
                     : failure.code == errc::permission_denied ? 403
                                                               : 401;
  const std::string cause = status == 503 ? "The cluster can't authorize the request now: " : "";
  response out{status, "text/plain; charset=utf-8", cause + to_string(failure) + '\n', {}};
  if (status == 401)
    out.fields.emplace_back("WWW-Authenticate", R"(Basic realm="quorate", charset="UTF-8")");
  return out;
}

std::optional<response> http_authorizer::check_access(const request& incoming, clearance needed) {
  const auto identity = authorize(incoming, needed);
  return identity ? std::nullopt : std::optional{access_error_response(identity.error())};
}

result<principal> http_authorizer::authorize(const request& incoming, clearance needed) {
  auto identity = principal_of(incoming.from);
  if (const auto authorization = basic_authorization_of(incoming); !authorization.empty())
    return authorize_by_password(std::string{authorization}, identity.needs_rights, needed);
  if (identity.by == proof::trusted)
    return identity;
  const auto admitted = admit(identity, needed);
  if (!admitted) // With auth, such a client gets `unauthenticated`.
    return identity.needs_rights && admitted.error().code == errc::invalid_token
             ? auth_disabled_error(errc::invalid_token)
             : admitted.error();
  return identity;
}

principal http_authorizer::presumed_identity(const request& incoming) {
  auto certified = principal_of(incoming.from);
  const auto authorization = basic_authorization_of(incoming);
  if (authorization.empty())
    return certified;
  auto out = find_cached_login(std::string{authorization}).value_or(principal{proof::invalid});
  out.needs_rights = certified.needs_rights;
  return out;
}

result<principal> http_authorizer::authorize_by_password(const std::string& authorization,
                                                         bool needs_rights, clearance needed) {
  if (auto cached = find_cached_login(authorization)) {
    cached->needs_rights = needs_rights;
    const auto admitted = admit(*cached, needed);
    if (admitted)
      return std::move(*cached);
    if (admitted.error().code != errc::invalid_token)
      return admitted.error();
    const std::lock_guard guard{mutex_}; // The password was set again, perhaps to the same value.
    login_cache_.erase(authorization);
  }
  // A login needs a quorum. While auth is disabled, the password is ignored.
  principal identity{proof::invalid, {}, 0, needs_rights};
  const auto auth = admit({}, clearance::any_user);
  if (!auth)
    return auth.error();
  if (auth->enabled) {
    auto user = log_in(authorization, auth->revision);
    if (user)
      identity = {user->by, std::move(user->user), user->revision, needs_rights};
    else if (user.error().code != errc::auth_disabled)
      return user;
  } else if (!needs_rights) {
    return identity;
  }
  const auto admitted = admit(identity, needed);
  if (admitted)
    return identity;
  if (admitted.error().code != errc::invalid_token)
    return admitted.error();
  return auth->enabled ? make_error(errc::wrong_password)
                       : auth_disabled_error(errc::wrong_password);
}

result<access_status> http_authorizer::admit(const principal& identity, clearance needed) {
  auto decision = auth_.admit(identity, needed, read_level::local);
  const bool is_decided = decision || is_access_denial(decision.error());
  if (identity.needs_rights && !decision) // Such a client is also refused while auth is disabled.
    return decision;
  if (is_decided) {
    if (!decision || decision->enabled)
      *last_auth_state_ = auth_state::enabled;
    return decision;
  }
  const auto last = last_auth_state_->load();
  if (last == auth_state::disabled || (last == auth_state::unknown && !has_cluster_))
    return access_status{};
  return decision;
}

void http_authorizer::refresh_auth_state() {
  auth_.admit({}, clearance::any_user, read_level::local,
              [state = last_auth_state_](const result<access_status>& auth) {
                if (auth)
                  *state = auth->enabled ? auth_state::enabled : auth_state::disabled;
              });
}

std::optional<principal> http_authorizer::find_cached_login(const std::string& authorization) {
  const std::lock_guard guard{mutex_};
  const auto found = login_cache_.find(authorization);
  return found != login_cache_.end() ? std::optional{found->second} : std::nullopt;
}

result<principal> http_authorizer::log_in(const std::string& authorization,
                                          std::uint64_t auth_revision) {
  const auto credentials = decode_credentials(authorization);
  const auto colon = credentials.find(':');
  if (colon == std::string::npos)
    return make_error(errc::wrong_password);
  std::unique_lock lock{mutex_};
  if (std::chrono::steady_clock::now() < logins_fail_until_)
    return login_failure_;
  if (std::exchange(refused_logins_revision_, auth_revision) != auth_revision
      || refused_logins_.size() >= login_cache_capacity)
    refused_logins_.clear();
  if (refused_logins_.count(authorization) != 0)
    return make_error(errc::wrong_password);
  std::promise<result<principal>> outcome;
  if (const auto [login, is_first] = logins_in_flight_.emplace(authorization, outcome.get_future());
      !is_first) {
    const auto shared = login->second;
    lock.unlock();
    return shared.get();
  }
  lock.unlock();
  auto identity = auth_.check_password(credentials.substr(0, colon),
                                       std::string_view{credentials}.substr(colon + 1));
  lock.lock();
  outcome.set_value(identity);
  logins_in_flight_.erase(authorization);
  const bool may_cache = authorization.size() <= cached_login_bytes_max;
  if (identity) {
    if (login_cache_.size() >= login_cache_capacity)
      login_cache_.clear();
    if (may_cache)
      login_cache_.emplace(authorization, *identity);
  } else if (identity.error().code == errc::wrong_password) {
    if (may_cache && refused_logins_revision_ == auth_revision)
      refused_logins_.insert(authorization);
  } else if (const auto kind = kind_of(identity.error().code);
             kind == error_kind::unreachable || kind == error_kind::outcome_unknown) {
    logins_fail_until_ = std::chrono::steady_clock::now() + login_backoff;
    login_failure_ = identity.error();
  }
  return identity;
}

} // namespace quorate::web
