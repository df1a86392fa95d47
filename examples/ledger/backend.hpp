// The ledger as a backend for many users (docs/backend.md): a sign-up under a unique name, a
// login with a cookie, and a paged list. An account's key is its user's id, a slash and any name.
#pragma once

#include "examples/ledger/account.hpp"
#include "examples/ledger/secrets.hpp"
#include "examples/ledger/users.hpp"

#include <quorate/application.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ledger {

using quorate::service::entity_request;
using quorate::service::operation_call;
using quorate::service::service_client;

// -- operations -----------------------------------------------------------------------------------

struct sign_up {
  using reply = profile;
  std::string name{};
  std::string password{};
  QUORATE_SCHEMA("sign_up", 1, name, password)
  QUORATE_REQUIRED(name, password)
};
struct log_in {
  using reply = profile;
  std::string name{};
  std::string password{};
  QUORATE_SCHEMA("log_in", 1, name, password)
  QUORATE_REQUIRED(name, password)
};
struct log_out {
  QUORATE_SCHEMA("log_out", 1)
};
struct account_list {
  std::vector<std::pair<std::string, std::uint64_t>> balances{}; ///< The highest first.
  std::string next{};
  QUORATE_SCHEMA("account_list", 1, balances, next)
};
struct list_accounts {
  using reply = account_list;
  std::string cursor{};
  std::uint16_t limit = 20;
  QUORATE_SCHEMA("list_accounts", 1, cursor, limit)
};

inline constexpr quorate::entity_index<std::pair<std::string, std::uint64_t>> by_owner{accounts,
                                                                                       "by_owner"};

/// Returns an empty string if the key names no user.
inline std::string owner_of(std::string_view account_key) {
  const auto slash = account_key.find('/');
  return std::string{account_key.substr(0, slash == account_key.npos ? 0 : slash)};
}

inline quorate::result<void> check_name(const std::string& name) {
  if (name.empty() || name.size() > 64)
    return quorate::make_error(quorate::errc::invalid_argument, "A name has 1 to 64 bytes.");
  return {};
}

/// A retry with the same `Idempotency-Key` reaches the same user, and has the same hash.
inline quorate::result<profile> on_sign_up(operation_call& call, const sign_up& request,
                                           std::uint64_t hash_cost) {
  if (const auto valid = check_name(request.name); !valid)
    return valid.error();
  const std::string key{call.http().header("Idempotency-Key")};
  const auto id = (key.empty() ? random_token() : sha256(sha256(key) + request.name)).substr(0, 32);
  return call.request(users[id],
                      create_user{request.name, hash_password(request.password, id, hash_cost)});
}

inline quorate::result<profile> on_log_in(operation_call& call, const log_in& request,
                                          std::uint64_t hash_cost) {
  const auto valid = check_name(request.name);
  const auto id = valid ? call.request(names[request.name], find_user{}) : valid.error();
  if (!id)
    return id.error();
  const auto found = id->empty() ? user{} : call.request(users[*id], read_user{});
  if (!found)
    return found.error();
  if (!is_same_secret(hash_password(request.password, *id, hash_cost), found->password_hash))
    return quorate::make_error(quorate::errc::invalid_token, "The name or the password is wrong.");
  const auto token = random_token();
  if (const auto opened = call.request(sessions[sha256(token)], open_session{*id}); !opened)
    return opened.error();
  call.set_cookie("session", token, {session_time});
  return profile{*id, found->name};
}

inline quorate::result<void> on_log_out(operation_call& call, const log_out&) {
  call.set_cookie("session", "", {std::chrono::seconds{0}});
  return call.request(sessions[sha256(call.http().cookie("session"))], close_session{});
}

inline quorate::result<account_list> on_list(operation_call& call, const list_accounts& request) {
  const auto page = call.list(by_owner.where(call.caller()), {request.cursor, request.limit, true});
  if (!page)
    return page.error();
  account_list out{{}, page->next};
  for (std::size_t i = 0; i < page->entities.size(); ++i)
    out.balances.emplace_back(page->entities[i], page->keys[i].second);
  return out;
}

// -- access ---------------------------------------------------------------------------------------

/// Without a session, the caller is anonymous.
inline quorate::result<std::string> find_caller(const entity_request& request,
                                                const service_client& service) {
  const auto token = request.cookie("session");
  return token.empty() ? std::string{} : service.request(sessions[sha256(token)], find_user{});
}

inline quorate::result<void> check_access(const entity_request& request) {
  const bool is_operation = request.set == quorate::service::operations_set;
  if (request.set.empty() // That is /openapi.json.
      || (is_operation && (request.message == "sign_up" || request.message == "log_in")))
    return {};
  if (request.caller.empty())
    return quorate::make_error(quorate::errc::invalid_token, "Log in first.");
  if (!is_operation && owner_of(request.key) != request.caller)
    return quorate::refuse("The account belongs to another user.");
  return {};
}

/// Tests lower the cost of a password's hash.
inline quorate::service::durable_service make_backend(std::uint64_t hash_cost = 16'384) {
  const auto owner_and_balance = [](const std::string& key, const account& state) {
    return std::pair{owner_of(key), state.balance};
  };
  return quorate::service::durable_service{}
    .host(accounts, account_behavior().index(by_owner, owner_and_balance))
    .host(users, user_behavior())
    .host(names, name_behavior())
    .host(sessions, session_behavior())
    .authenticate(find_caller)
    .authorize(check_access)
    .operation<sign_up>([=](auto& call, const auto& x) { return on_sign_up(call, x, hash_cost); })
    .operation<log_in>([=](auto& call, const auto& x) { return on_log_in(call, x, hash_cost); })
    .operation<log_out>(on_log_out)
    .operation<list_accounts>(on_list);
}

} // namespace ledger
