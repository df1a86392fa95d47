#include "web/page_guard.hpp"

#include "web/base64.hpp"

#include <quorate/error_kind.hpp>

namespace quorate::web {

namespace {

/// More people and programs than look at one node.
constexpr std::size_t logins_max = 256;

response refusal_page(const error& why) {
  const bool is_stranger = kind_of(why.code) == error_kind::unauthorised
                           && why.code != errc::not_authorised;
  response out{is_stranger                        ? 401
               : why.code == errc::not_authorised ? 403
                                                  : 503,
               "text/plain; charset=utf-8",
               to_string(why) + '\n',
               {}};
  if (is_stranger)
    out.fields.emplace_back("WWW-Authenticate", R"(Basic realm="quorate", charset="UTF-8")");
  return out;
}

} // namespace

principal page_guard::identify(const request& asked) {
  constexpr std::string_view scheme = "Basic ";
  const std::string authorization{asked.field("Authorization")};
  auto who = principal_of(asked.from);
  if (authorization.compare(0, scheme.size(), scheme) == 0) {
    const bool needs_rights = who.needs_rights;
    // A wrong password counts for nothing while rights are off.
    who = log_in(authorization).value_or(principal{proof::invalid, {}, 0, false});
    who.needs_rights = needs_rights;
  }
  return who;
}

std::optional<response> page_guard::refusal(const request& asked, clearance needed) {
  auto who = identify(asked);
  if (who.by == proof::trusted)
    return std::nullopt;
  const auto verdict = rights_.admit(std::move(who), needed, read_level::local);
  if (verdict)
    return std::nullopt;
  if (verdict.error().code == errc::invalid_token) {
    const std::lock_guard guard{mutex_};
    known_.erase(std::string{asked.field("Authorization")});
    return refusal_page(make_error(errc::wrong_password));
  }
  return refusal_page(verdict.error());
}

result<principal> page_guard::log_in(const std::string& authorization) {
  {
    const std::lock_guard guard{mutex_};
    if (const auto found = known_.find(authorization); found != known_.end())
      return found->second;
  }
  const auto both = from_base64(
    std::string_view{authorization}.substr(authorization.find(' ') + 1));
  const auto colon = both.find(':');
  if (colon == std::string::npos)
    return make_error(errc::wrong_password);
  auto who = rights_.check_password(both.substr(0, colon),
                                    std::string_view{both}.substr(colon + 1));
  if (!who)
    return who;
  const std::lock_guard guard{mutex_};
  if (known_.size() >= logins_max)
    known_.clear();
  known_.emplace(authorization, *who);
  return who;
}

} // namespace quorate::web
