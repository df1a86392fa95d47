#include "runtime/auth/registry.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/debug_check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <tuple>
#include <type_traits>

namespace quorate::auth {

namespace {

bool has_role(const user& x, const std::string& name) {
  return std::binary_search(x.roles.begin(), x.roles.end(), name);
}

/// Merges the sorted permissions that allow `access` into disjoint ranges.
std::vector<kv::key_range> merge_permissions(const std::vector<key_grant>& grants, mode access) {
  std::vector<kv::key_range> out;
  for (const auto& [allowed_access, keys] : grants) {
    if (allowed_access != access && allowed_access != mode::read_write)
      continue;
    if (out.empty() || (!out.back().to.empty() && out.back().to < keys.from))
      out.push_back(keys);
    else if (auto& to = out.back().to; !to.empty() && (keys.to.empty() || to < keys.to))
      to = keys.to;
  }
  return out;
}

template <class Record>
std::string encode_record(const std::string& name, const Record& x) {
  return base::encode(name) + base::encode(x);
}

std::uint64_t hash_of_record(const std::string& bytes) {
  base::hasher out;
  out.add(bytes);
  return out.value();
}

bool are_disjoint_and_sorted(const std::vector<kv::key_range>& ranges) {
  const auto touch = [](const kv::key_range& a, const kv::key_range& b) {
    return a.to.empty() || a.to >= b.from;
  };
  return std::adjacent_find(ranges.begin(), ranges.end(), touch) == ranges.end();
}

template <class Map>
std::vector<std::string> keys_of(const Map& all) {
  std::vector<std::string> out;
  out.reserve(all.size());
  for (const auto& each : all)
    out.push_back(each.first);
  return out;
}

} // namespace

// -- changes --------------------------------------------------------------------------------------

errc registry::apply(const change& request, std::uint64_t log_time_ms) {
  if (!base::has_debug_checks)
    return apply_change(request, log_time_ms);
  const auto hash_before = state_hash();
  const auto revision_before = revision_;
  const bool could_lock_out = enabled_ && check_can_enable() != errc::none;
  const auto outcome = apply_change(request, log_time_ms);
  QUORATE_CHECK(outcome == errc::none || state_hash() == hash_before, to_string(outcome));
  QUORATE_CHECK(revision_ - revision_before <= 1, "revision", revision_before, "to", revision_);
  QUORATE_CHECK(could_lock_out || !enabled_ || check_can_enable() == errc::none, "root is gone");
  check_invariants();
  return outcome;
}

errc registry::apply_change(const change& request, std::uint64_t log_time_ms) {
  auto outcome = errc::none;
  switch (request.op) {
  case operation::store_token:
    return store_token(request, log_time_ms);
  case operation::enable:
  case operation::disable:
    return set_enabled(request.op == operation::enable);
  case operation::add_user:
  case operation::remove_user:
  case operation::set_password:
    outcome = change_user(request);
    break;
  case operation::grant_role:
  case operation::revoke_role:
    outcome = change_roles_of_user(request);
    break;
  case operation::add_role:
  case operation::remove_role:
    outcome = add_or_remove_role(request);
    break;
  case operation::grant_keys:
  case operation::revoke_keys:
    outcome = change_permissions(request);
    break;
  }
  revision_ += outcome == errc::none ? 1 : 0;
  return outcome;
}

errc registry::check_can_enable() const {
  const auto* root_user = find_user(root);
  return root_user == nullptr         ? errc::unknown_user
         : has_role(*root_user, root) ? errc::none
                                      : errc::not_granted;
}

errc registry::set_enabled(bool on) {
  if (on == enabled_)
    return errc::none;
  if (const auto refusal = check_can_enable(); on && refusal != errc::none)
    return refusal;
  enabled_ = on;
  ++revision_;
  if (on)
    enabled_at_revision_ = revision_;
  else
    revoke_all_tokens();
  return errc::none;
}

errc registry::change_user(const change& request) {
  const auto* known = find_user(request.user);
  if (request.op == operation::remove_user && enabled_ && request.user == root)
    return errc::root_needed;
  if ((known != nullptr) == (request.op == operation::add_user))
    return known != nullptr ? errc::user_exists : errc::unknown_user;
  std::optional<user> next;
  if (request.op != operation::remove_user)
    next = user{request.hash, revision_ + 1,
                known != nullptr ? known->roles : std::vector<std::string>{}};
  return replace_record(users_, request.user, std::move(next)) ? errc::none : errc::too_many_rights;
}

/// The role `root` can be granted even if it was never created.
errc registry::change_roles_of_user(const change& request) {
  const auto* known = find_user(request.user);
  if (known == nullptr)
    return errc::unknown_user;
  auto next = *known;
  const auto position = std::lower_bound(next.roles.begin(), next.roles.end(), request.role);
  if (request.op == operation::revoke_role) {
    if (enabled_ && request.user == root && request.role == root)
      return errc::root_needed;
    if (!has_role(next, request.role))
      return errc::not_granted;
    next.roles.erase(position);
  } else if (request.role != root && find_role(request.role) == nullptr) {
    return errc::unknown_role;
  } else if (!has_role(next, request.role)) {
    next.roles.insert(position, request.role);
  }
  const bool fits = next.roles.size() <= limits::roles_per_user_max;
  return fits && replace_record(users_, request.user, {std::move(next)}) ? errc::none
                                                                         : errc::too_many_rights;
}

errc registry::add_or_remove_role(const change& request) {
  const bool is_known = find_role(request.role) != nullptr;
  if (request.op == operation::add_role) {
    if (is_known)
      return errc::role_exists;
    return replace_record(roles_, request.role, {role{}}) ? errc::none : errc::too_many_rights;
  }
  if (enabled_ && request.role == root)
    return errc::root_needed;
  if (!is_known)
    return errc::unknown_role;
  replace_record(roles_, request.role, {});
  for (const auto& [name, holder] : users_)
    if (has_role(holder, request.role))
      change_roles_of_user({operation::revoke_role, name, request.role, {}, {}, 0, 0});
  return errc::none;
}

errc registry::change_permissions(const change& request) {
  const auto* known = find_role(request.role);
  if (known == nullptr)
    return errc::unknown_role;
  auto grants = known->permissions;
  const auto is_before = [](const key_grant& a, const key_grant& b) {
    return std::tie(a.keys.from, a.keys.to) < std::tie(b.keys.from, b.keys.to);
  };
  auto position = std::lower_bound(grants.begin(), grants.end(), request.permission, is_before);
  if (position != grants.end() && !is_before(request.permission, *position))
    position = grants.erase(position);
  else if (request.op == operation::revoke_keys)
    return errc::not_granted;
  if (request.op == operation::grant_keys)
    grants.insert(position, request.permission);
  const bool fits = grants.size() <= limits::permissions_per_role_max;
  return fits && replace_record(roles_, request.role, {make_role(std::move(grants))})
           ? errc::none
           : errc::too_many_rights;
}

role registry::make_role(std::vector<key_grant> permissions) {
  role out{std::move(permissions), {}, {}};
  out.readable = merge_permissions(out.permissions, mode::read);
  out.writable = merge_permissions(out.permissions, mode::write);
  const auto is_for = [](const kv::key_range& keys) {
    return [keys](const key_grant& x) { return x.keys.from == keys.from && x.keys.to == keys.to; };
  };
  const auto& grants = out.permissions;
  const auto shared = std::find_if(grants.begin(), grants.end(),
                                   is_for(kv::prefix_range(std::string{kv::process_key_prefix})));
  if (shared != grants.end() && shared->allowed_access != mode::read
      && std::any_of(grants.begin(), grants.end(),
                     is_for(kv::single_key(std::string{kv::confined_role_marker_key})))) {
    auto remaining = grants;
    remaining.erase(remaining.begin() + (shared - grants.begin()));
    out.writable_if_confined = merge_permissions(remaining, mode::write);
  }
  return out;
}

template <class Record>
bool registry::replace_record(std::map<std::string, Record>& records, const std::string& name,
                              std::optional<Record> replacement) {
  const auto known = records.find(name);
  const auto before = known != records.end() ? encode_record(name, known->second) : std::string{};
  const auto after = replacement ? encode_record(name, *replacement) : std::string{};
  if (encoded_bytes_ - before.size() + after.size() > limits::auth_state_bytes_max
      || (known == records.end() && records.size() >= limits::users_max))
    return false;
  encoded_bytes_ = encoded_bytes_ - before.size() + after.size();
  hash_sum_ += hash_of_record(after) - hash_of_record(before);
  [[maybe_unused]] const bool is_added_or_removed = known == records.end() || !replacement;
  if (replacement)
    records.insert_or_assign(name, std::move(*replacement));
  else
    records.erase(name);
  if constexpr (std::is_same_v<Record, user>) {
    if (const auto changed = records.find(name); changed != records.end())
      resolve_roles(changed->second);
  } else if (is_added_or_removed) {
    for (auto& each : users_)
      if (has_role(each.second, name))
        resolve_roles(each.second);
  }
  return true;
}

void registry::resolve_roles(user& account) const {
  account.is_root = has_role(account, root);
  account.resolved_roles.clear();
  for (const auto& name : account.roles)
    if (const auto* found = find_role(name))
      account.resolved_roles.push_back(found);
}

template bool registry::replace_record(std::map<std::string, user>&, const std::string&,
                                       std::optional<user>);
template bool registry::replace_record(std::map<std::string, role>&, const std::string&,
                                       std::optional<role>);

// -- tokens ---------------------------------------------------------------------------------------

errc registry::store_token(const change& request, std::uint64_t log_time_ms) {
  if (!enabled_)
    return errc::auth_disabled;
  if (!is_login_valid(request.user, request.revision))
    return errc::wrong_password;
  set_token(request.hash, std::nullopt);
  while (
    !tokens_by_expiry_.empty()
    && (tokens_by_expiry_.begin()->first <= log_time_ms || tokens_.size() >= limits::tokens_max))
    set_token(std::string{tokens_by_expiry_.begin()->second}, std::nullopt);
  set_token(request.hash, token{request.user, request.revision, log_time_ms + request.ttl_ms});
  return errc::none;
}

void registry::set_token(const std::string& hash, std::optional<token> replacement) {
  if (const auto known = tokens_.find(hash); known != tokens_.end()) {
    hash_sum_ -= hash_of_record(encode_record(hash, known->second));
    tokens_by_expiry_.erase({known->second.expires_ms, hash});
    tokens_.erase(known);
  }
  if (!replacement)
    return;
  hash_sum_ += hash_of_record(encode_record(hash, *replacement));
  tokens_by_expiry_.emplace(replacement->expires_ms, hash);
  tokens_.emplace(hash, std::move(*replacement));
}

void registry::revoke_all_tokens() {
  while (!tokens_.empty())
    set_token(std::string{tokens_.begin()->first}, std::nullopt);
}

// -- queries --------------------------------------------------------------------------------------

bool registry::is_login_valid(const std::string& name, std::uint64_t checked_at) const {
  const auto* known = find_user(name);
  return known != nullptr && checked_at >= known->password_revision
         && checked_at >= enabled_at_revision_;
}

const user* registry::find_user(const std::string& name) const {
  const auto found = users_.find(name);
  return found != users_.end() ? &found->second : nullptr;
}

const role* registry::find_role(const std::string& name) const {
  const auto found = roles_.find(name);
  return found != roles_.end() ? &found->second : nullptr;
}

result<report> registry::evaluate(const question& query, std::uint64_t log_time_ms) const {
  report out;
  out.enabled = enabled_;
  out.revision = revision_;
  const auto* named_user = find_user(query.name);
  if (query.subject == query_kind::users || query.subject == query_kind::roles) {
    out.names = query.subject == query_kind::users ? keys_of(users_) : keys_of(roles_);
  } else if (query.subject == query_kind::user) {
    if (named_user == nullptr)
      return make_error(errc::unknown_user);
    out.names = named_user->roles;
  } else if (query.subject == query_kind::role) {
    const auto* named_role = find_role(query.name);
    if (named_role == nullptr)
      return make_error(errc::unknown_role);
    out.permissions = named_role->permissions;
  } else if (query.subject == query_kind::password && named_user != nullptr) {
    out.hash = named_user->password_hash;
  } else if (const auto found = tokens_.find(query.name);
             query.subject == query_kind::token && found != tokens_.end()) {
    const auto& [name, since, expires_ms] = found->second;
    if (expires_ms > log_time_ms && is_login_valid(name, since)) {
      out.token_owner = {proof::password, name, since};
      out.remaining_ms = expires_ms - log_time_ms;
    }
  }
  return out;
}

std::uint64_t registry::state_hash() const {
  base::hasher out;
  out.add(std::uint64_t{enabled_});
  out.add(revision_);
  out.add(enabled_at_revision_);
  out.add(hash_sum_);
  return out.value();
}

// -- invariants -----------------------------------------------------------------------------------

void registry::check_invariants() const {
  QUORATE_CHECK(tokens_.size() == tokens_by_expiry_.size(), "tokens", tokens_.size());
  QUORATE_CHECK(tokens_.size() <= limits::tokens_max, "tokens", tokens_.size());
  QUORATE_CHECK(encoded_bytes_ <= limits::auth_state_bytes_max, "bytes", encoded_bytes_);
  if (!base::should_scan_invariants(users_.size() + roles_.size() + tokens_.size()
                                    + encoded_bytes_ / 256))
    return;
  std::size_t bytes = 0;
  std::uint64_t hash = 0;
  const auto add = [&](const std::string& encoded) {
    bytes += encoded.size();
    hash += hash_of_record(encoded) - hash_of_record({});
  };
  for (const auto& [name, account] : users_) {
    add(encode_record(name, account));
    auto resolved = account;
    resolve_roles(resolved);
    QUORATE_CHECK(std::is_sorted(account.roles.begin(), account.roles.end()), "user", name);
    QUORATE_CHECK(account.is_root == resolved.is_root, "user", name);
    QUORATE_CHECK(account.resolved_roles == resolved.resolved_roles, "user", name);
  }
  for (const auto& [name, each] : roles_) {
    add(encode_record(name, each));
    QUORATE_CHECK(are_disjoint_and_sorted(each.readable), "role", name);
    QUORATE_CHECK(are_disjoint_and_sorted(each.writable), "role", name);
  }
  for (const auto& [token_hash, each] : tokens_) {
    hash += hash_of_record(encode_record(token_hash, each));
    QUORATE_CHECK(tokens_by_expiry_.count({each.expires_ms, token_hash}) == 1, "user", each.user);
  }
  QUORATE_CHECK(bytes == encoded_bytes_, "bytes", bytes, "counted", encoded_bytes_);
  QUORATE_CHECK(hash == hash_sum_, "auth revision", revision_);
}

} // namespace quorate::auth
