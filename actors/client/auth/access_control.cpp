#include "quorate/access_control.hpp"

#include "messages/auth.hpp"
#include "actors/client/auth/call_permits.hpp"
#include "actors/client/auth/secrets.hpp"
#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/callbacks/completion.hpp"
#include "actors/process/facade.hpp"
#include "runtime/auth/failed_login.hpp"

#include <utility>

namespace quorate {

namespace {

using auth::operation;
using auth::query_kind;

result<void> to_auth_change_result(client_side::client_reply from) {
  const auto done = api::extract_reply<kv::change_result>(std::move(from));
  if (!done)
    return done.error();
  return done->outcome == errc::none ? result<void>{} : make_error(done->outcome);
}

result<std::vector<std::string>> extract_names(result<auth::report> found) {
  return found ? result<std::vector<std::string>>{std::move(found->names)} : found.error();
}

auth::change make_store_token_change(std::string_view token, const principal& holder,
                                     std::chrono::milliseconds ttl) {
  return {operation::store_token,
          holder.user,
          {},
          api::hash_of_token(token),
          {},
          holder.revision,
          static_cast<std::uint64_t>(ttl.count())};
}

} // namespace

class access_control::state {
public:
  explicit state(client from)
    : store_client(std::move(from)),
      permits(std::make_shared<api::call_permits>(store_client,
                                                  api::call_permits::on_interruption::revoke)) {
    // nop
  }

  void submit_auth_change(auth::change request, callback<void> done) const {
    client::state::handle_of(store_client)
      .submit(std::move(request), api::make_reply_callback(std::move(done), to_auth_change_result));
  }
  result<void> submit_auth_change(auth::change request) const {
    return api::call_and_wait<void>(
      [&](auto done) { submit_auth_change(std::move(request), std::move(done)); });
  }

  result<auth::report> query_auth_state(query_kind about, std::string name = {},
                                        read_level level = read_level::linearizable) const {
    return api::call_and_wait<auth::report>([&](callback<auth::report> done) {
      client::state::handle_of(store_client)
        .submit(kv::store_request{auth::question{about, std::move(name), api::to_message(level)}},
                api::make_reply_callback(std::move(done), api::extract_reply<auth::report>));
    });
  }

  void report_failed_login(const std::string& user) const {
    constexpr std::size_t name_bytes_max = 255;
    constexpr std::uint64_t timeout_ms = 1'000;
    api::client_handle handle{client::state::handle_of(store_client),
                              {proof::invalid, user.substr(0, name_bytes_max), 0, false},
                              {}};
    handle.submit(
      kv::store_request{auth::make_failed_login_query()}, [](const client_side::client_reply&) {},
      timeout_ms);
  }

  const client store_client;
  const std::shared_ptr<api::call_permits> permits;
};

access_control::access_control(client store) : state_(std::make_shared<state>(std::move(store))) {
  // nop
}

result<access_status> access_control::status(read_level level) const {
  const auto found = state_->query_auth_state(query_kind::check_authenticated, {}, level);
  return found ? result<access_status>{access_status{found->enabled, found->revision}}
               : found.error();
}

result<void> access_control::enable() const {
  return state_->submit_auth_change({operation::enable});
}

result<void> access_control::disable() const {
  return state_->submit_auth_change({operation::disable});
}

// -- users and roles ------------------------------------------------------------------------------

result<void> access_control::add_user(std::string name, const password_hash& password) const {
  return state_->submit_auth_change({operation::add_user, std::move(name), {}, password.text()});
}

result<void> access_control::set_password(std::string name, const password_hash& password) const {
  return state_->submit_auth_change(
    {operation::set_password, std::move(name), {}, password.text()});
}

result<void> access_control::remove_user(std::string name) const {
  return state_->submit_auth_change({operation::remove_user, std::move(name)});
}

result<void> access_control::grant_role(std::string user, std::string role) const {
  return state_->submit_auth_change({operation::grant_role, std::move(user), std::move(role)});
}

result<void> access_control::revoke_role(std::string user, std::string role) const {
  return state_->submit_auth_change({operation::revoke_role, std::move(user), std::move(role)});
}

result<void> access_control::add_role(std::string name) const {
  return state_->submit_auth_change({operation::add_role, {}, std::move(name)});
}

result<void> access_control::remove_role(std::string name) const {
  return state_->submit_auth_change({operation::remove_role, {}, std::move(name)});
}

result<void> access_control::grant(std::string role, permission granted) const {
  return state_->submit_auth_change({operation::grant_keys,
                                     {},
                                     std::move(role),
                                     {},
                                     {static_cast<auth::mode>(granted.allows),
                                      {std::move(granted.keys.from), std::move(granted.keys.to)}}});
}

result<void> access_control::revoke(std::string role, key_range keys) const {
  return state_->submit_auth_change(
    {operation::revoke_keys,
     {},
     std::move(role),
     {},
     {auth::mode::read, {std::move(keys.from), std::move(keys.to)}}});
}

result<std::vector<std::string>> access_control::users() const {
  return extract_names(state_->query_auth_state(query_kind::users));
}

result<std::vector<std::string>> access_control::roles_of(std::string user) const {
  return extract_names(state_->query_auth_state(query_kind::user, std::move(user)));
}

result<std::vector<std::string>> access_control::roles() const {
  return extract_names(state_->query_auth_state(query_kind::roles));
}

result<std::vector<permission>> access_control::permissions_of(std::string role) const {
  const auto found = state_->query_auth_state(query_kind::role, std::move(role));
  if (!found)
    return found.error();
  std::vector<permission> out;
  for (const auto& [allowed_access, keys] : found->permissions)
    out.push_back({static_cast<access_mode>(allowed_access), {keys.from, keys.to}});
  return out;
}

// -- authentication on behalf of a server's clients -----------------------------------------------

result<principal> access_control::check_password(std::string user,
                                                 std::string_view password) const {
  const auto found = state_->query_auth_state(query_kind::password, user);
  if (!found)
    return found.error();
  if (!found->enabled)
    return make_error(errc::auth_disabled);
  if (!api::password_matches(password, found->hash)) {
    state_->report_failed_login(user);
    return make_error(errc::wrong_password);
  }
  return principal{proof::password, std::move(user), found->revision, false};
}

result<std::string> access_control::issue_token(const principal& holder,
                                                std::chrono::milliseconds ttl) const {
  auto token = api::generate_token();
  if (!token)
    return token;
  const auto kept = state_->submit_auth_change(make_store_token_change(*token, holder, ttl));
  return kept ? token : kept.error();
}

void access_control::prolong_token(std::string_view token, const principal& holder,
                                   std::chrono::milliseconds ttl, callback<void> done) const {
  state_->submit_auth_change(make_store_token_change(token, holder, ttl), std::move(done));
}

void access_control::find_token(std::string_view token, callback<token_state> done) const {
  const auto to_state = [](client_side::client_reply from) -> result<token_state> {
    auto found = api::extract_reply<auth::report>(std::move(from));
    if (!found)
      return found.error();
    return token_state{std::move(found->token_owner),
                       std::chrono::milliseconds{found->remaining_ms}};
  };
  client::state::handle_of(state_->store_client)
    .submit(kv::store_request{auth::question{query_kind::token, api::hash_of_token(token),
                                             kv::consistency::linearizable}},
            api::make_reply_callback(std::move(done), to_state));
}

void access_control::admit(principal requester, clearance needed, read_level level,
                           callback<access_status> done) const {
  constexpr std::uint64_t local_ms_max = 1'000;
  const auth::question query{needed == clearance::root ? query_kind::check_root
                                                       : query_kind::check_authenticated,
                             {},
                             api::to_message(level)};
  api::client_handle handle{
    client::state::handle_of(state_->store_client), std::move(requester), {}};
  const auto to_verdict = [](client_side::client_reply from) -> result<access_status> {
    const auto found = api::extract_reply<auth::report>(std::move(from));
    if (!found)
      return found.error();
    return access_status{found->enabled, found->revision};
  };
  handle.submit(kv::store_request{query}, api::make_reply_callback(std::move(done), to_verdict),
                level == read_level::local ? local_ms_max : actors::never);
}

void access_control::admit_calls(const principal& user, const std::string& set,
                                 callback<void> done) const {
  constexpr std::size_t callback_bytes = 1'024;
  const api::request_scope scope{client::state::handle_of(state_->store_client)};
  state_->permits->authorize(
    user, set, callback_bytes,
    [self = state_, done = std::move(done)](const result<void>& decision) mutable {
      api::run_completion<void>(std::move(done), decision);
    });
}

bool access_control::has_admitted_calls(const principal& user, const std::string& set) const {
  return state_->permits->has_permit(user, set);
}

result<access_status> access_control::admit(principal requester, clearance needed,
                                            read_level level) const {
  return api::call_and_wait<access_status>(
    [&](auto done) { admit(std::move(requester), needed, level, std::move(done)); });
}

} // namespace quorate
