#include "quorate/access_control.hpp"

#include "messages/auth.hpp"
#include "api/answers.hpp"
#include "api/auth/secrets.hpp"
#include "api/facade.hpp"
#include "api/records.hpp"
#include "runtime/auth/failed_login.hpp"

#include <atomic>
#include <utility>

namespace quorate {

namespace {

using auth::topic;
using auth::verb;

result<void> outcome_of_rights_change(client_side::client_reply from) {
  const auto done = api::reply_in<kv::change_result>(std::move(from));
  if (!done)
    return done.error();
  return done->outcome == errc::none ? result<void>{} : make_error(done->outcome);
}

/// A cluster below feature level 4 has no users, and no rights.
result<auth::report> report_in(client_side::client_reply from) {
  auto found = api::reply_in<auth::report>(std::move(from));
  return !found && found.error().code == errc::feature_level_too_low ? auth::report{} : found;
}

result<std::vector<std::string>> names_reported(result<auth::report> found) {
  return found ? result<std::vector<std::string>>{std::move(found->names)} : found.error();
}

auth::change token_change(std::string_view token, const principal& holder,
                          std::chrono::milliseconds ttl) {
  return {verb::keep_token,
          holder.user,
          {},
          api::hash_of_token(token),
          {},
          holder.revision,
          static_cast<std::uint64_t>(ttl.count())};
}

bool is_verdict(errc code) {
  return code == errc::not_authorised || code == errc::no_user || code == errc::invalid_token
         || code == errc::outdated_token;
}

} // namespace

class access_control::state {
public:
  explicit state(client from) : by(std::move(from)) {
    // nop
  }

  void change(auth::change what, callback<void> done) const {
    client::state::handle_of(by).submit(
      std::move(what), api::answer_callback(std::move(done), outcome_of_rights_change));
  }
  result<void> change(auth::change what) const {
    return api::call_and_wait<void>([&](auto done) { change(std::move(what), std::move(done)); });
  }

  result<auth::report> ask(topic about, std::string name = {},
                           read_level level = read_level::linearizable) const {
    return api::call_and_wait<auth::report>([&](callback<auth::report> done) {
      client::state::handle_of(by).submit(
        kv::store_request{auth::question{about, std::move(name), api::to_message(level)}},
        api::answer_callback(std::move(done), report_in));
    });
  }

  void report_failed_login(const std::string& user) const {
    constexpr std::size_t name_bytes_max = 255;
    constexpr std::uint64_t timeout_ms = 1'000;
    api::client_handle handle{
      client::state::handle_of(by), {proof::invalid, user.substr(0, name_bytes_max), 0, false}, {}};
    handle.submit(
      kv::store_request{auth::failed_login_report()}, [](const client_side::client_reply&) {},
      timeout_ms);
  }

  /// What an answer to `admit` means.
  result<access_status> verdict(const result<auth::report>& found, const principal& who,
                                read_level level) {
    if (found) {
      was_on_ = found->enabled;
      return access_status{found->enabled, found->revision};
    }
    const auto code = found.error().code;
    if (is_verdict(code) && !who.needs_rights)
      was_on_ = true;
    const bool is_silence = code == errc::feature_level_too_low
                            || (level == read_level::local && !is_verdict(code));
    return is_silence && !was_on_ && !who.needs_rights ? result<access_status>{access_status{}}
                                                       : found.error();
  }

  const client by;

private:
  std::atomic<bool> was_on_{false};
};

access_control::access_control(client by) : state_(std::make_shared<state>(std::move(by))) {
  // nop
}

result<access_status> access_control::status(read_level level) const {
  const auto found = state_->ask(topic::any_user, {}, level);
  return found ? result<access_status>{access_status{found->enabled, found->revision}}
               : found.error();
}

result<void> access_control::enable() const {
  return state_->change({verb::enable});
}

result<void> access_control::disable() const {
  auto done = state_->change({verb::disable});
  return !done && done.error().code == errc::feature_level_too_low ? result<void>{} : done;
}

// -- users and roles ------------------------------------------------------------------------------

result<void> access_control::add_user(std::string name, const password_hash& password) const {
  return state_->change({verb::add_user, std::move(name), {}, password.text()});
}

result<void> access_control::set_password(std::string name, const password_hash& password) const {
  return state_->change({verb::set_password, std::move(name), {}, password.text()});
}

result<void> access_control::remove_user(std::string name) const {
  return state_->change({verb::remove_user, std::move(name)});
}

result<void> access_control::grant_role(std::string user, std::string role) const {
  return state_->change({verb::grant_role, std::move(user), std::move(role)});
}

result<void> access_control::revoke_role(std::string user, std::string role) const {
  return state_->change({verb::revoke_role, std::move(user), std::move(role)});
}

result<void> access_control::add_role(std::string name) const {
  return state_->change({verb::add_role, {}, std::move(name)});
}

result<void> access_control::remove_role(std::string name) const {
  return state_->change({verb::remove_role, {}, std::move(name)});
}

result<void> access_control::grant(std::string role, permission what) const {
  return state_->change(
    {verb::grant_keys,
     {},
     std::move(role),
     {},
     {static_cast<auth::mode>(what.allows), {std::move(what.keys.from), std::move(what.keys.to)}}});
}

result<void> access_control::revoke(std::string role, key_range keys) const {
  return state_->change({verb::revoke_keys,
                         {},
                         std::move(role),
                         {},
                         {auth::mode::read, {std::move(keys.from), std::move(keys.to)}}});
}

result<std::vector<std::string>> access_control::users() const {
  return names_reported(state_->ask(topic::users));
}

result<std::vector<std::string>> access_control::roles_of(std::string user) const {
  return names_reported(state_->ask(topic::user, std::move(user)));
}

result<std::vector<std::string>> access_control::roles() const {
  return names_reported(state_->ask(topic::roles));
}

result<std::vector<permission>> access_control::permissions_of(std::string role) const {
  const auto found = state_->ask(topic::role, std::move(role));
  if (!found)
    return found.error();
  std::vector<permission> out;
  for (const auto& [allows, keys] : found->permissions)
    out.push_back({static_cast<access_mode>(allows), {keys.from, keys.to}});
  return out;
}

// -- for servers ----------------------------------------------------------------------------------

result<principal> access_control::check_password(std::string user,
                                                 std::string_view password) const {
  const auto found = state_->ask(topic::password, user);
  if (!found)
    return found.error();
  if (!found->enabled)
    return make_error(errc::rights_disabled);
  if (!api::password_matches(password, found->hash)) {
    state_->report_failed_login(user);
    return make_error(errc::wrong_password);
  }
  return principal{proof::password, std::move(user), found->revision, false};
}

result<std::string> access_control::issue_token(const principal& holder,
                                                std::chrono::milliseconds ttl) const {
  auto token = api::draw_token();
  if (!token)
    return token;
  const auto kept = state_->change(token_change(*token, holder, ttl));
  return kept ? token : kept.error();
}

void access_control::prolong_token(std::string_view token, const principal& holder,
                                   std::chrono::milliseconds ttl, callback<void> done) const {
  state_->change(token_change(token, holder, ttl), std::move(done));
}

void access_control::find_token(std::string_view token, callback<token_state> done) const {
  const auto to_state = [](client_side::client_reply from) -> result<token_state> {
    auto found = report_in(std::move(from));
    if (!found)
      return found.error();
    return token_state{std::move(found->holder), std::chrono::milliseconds{found->left_ms}};
  };
  client::state::handle_of(state_->by)
    .submit(kv::store_request{auth::question{topic::token, api::hash_of_token(token),
                                             kv::consistency::linearizable}},
            api::answer_callback(std::move(done), to_state));
}

void access_control::admit(principal who, clearance needed, read_level level,
                           callback<access_status> done) const {
  constexpr std::uint64_t local_ms_max = 1'000;
  const auth::question asked{
    needed == clearance::root ? topic::root : topic::any_user, {}, api::to_message(level)};
  api::client_handle as{client::state::handle_of(state_->by), who, {}};
  const auto to_verdict = [self = state_, who = std::move(who),
                           level](client_side::client_reply from) {
    return self->verdict(api::reply_in<auth::report>(std::move(from)), who, level);
  };
  as.submit(kv::store_request{asked}, api::answer_callback(std::move(done), to_verdict),
            level == read_level::local ? local_ms_max : actors::never);
}

result<access_status> access_control::admit(principal who, clearance needed,
                                            read_level level) const {
  return api::call_and_wait<access_status>(
    [&](auto done) { admit(std::move(who), needed, level, std::move(done)); });
}

} // namespace quorate
