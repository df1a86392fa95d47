#include "runtime/auth/registry.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/own_keys.hpp"

#include <algorithm>
#include <tuple>
#include <type_traits>

namespace quorate::auth {

namespace {

bool has_role(const user& x, const std::string& name) {
  return std::binary_search(x.roles.begin(), x.roles.end(), name);
}

/// What the permissions, which ascend, allow of that.
std::vector<kv::key_range> joined(const std::vector<grant>& all, mode wanted) {
  std::vector<kv::key_range> out;
  for (const auto& [allows, keys] : all) {
    if (allows != wanted && allows != mode::read_write)
      continue;
    if (out.empty() || (!out.back().to.empty() && out.back().to < keys.from))
      out.push_back(keys);
    else if (auto& to = out.back().to; !to.empty() && (keys.to.empty() || to < keys.to))
      to = keys.to;
  }
  return out;
}

template <class Record>
std::string bytes_of_record(const std::string& name, const Record& x) {
  return base::encode(name) + base::encode(x);
}

std::uint64_t hash_of_record(const std::string& bytes) {
  base::hasher out;
  out.add(bytes);
  return out.value();
}

template <class Map>
std::vector<std::string> names_in(const Map& all) {
  std::vector<std::string> out;
  out.reserve(all.size());
  for (const auto& each : all)
    out.push_back(each.first);
  return out;
}

} // namespace

// -- changes --------------------------------------------------------------------------------------

errc registry::apply(const change& what, std::uint64_t log_time_ms) {
  auto outcome = errc::none;
  switch (what.what) {
  case verb::keep_token:
    return keep_token(what, log_time_ms);
  case verb::enable:
  case verb::disable:
    return switch_to(what.what == verb::enable);
  case verb::add_user:
  case verb::remove_user:
  case verb::set_password:
    outcome = change_user(what);
    break;
  case verb::grant_role:
  case verb::revoke_role:
    outcome = change_roles_of_user(what);
    break;
  case verb::add_role:
  case verb::remove_role:
    outcome = add_or_remove_role(what);
    break;
  case verb::grant_keys:
  case verb::revoke_keys:
    outcome = change_permissions(what);
    break;
  }
  revision_ += outcome == errc::none ? 1 : 0;
  return outcome;
}

errc registry::refusal_to_enable() const {
  const auto* first = find_user(root);
  return first == nullptr         ? errc::unknown_user
         : has_role(*first, root) ? errc::none
                                  : errc::not_granted;
}

errc registry::switch_to(bool on) {
  if (on == enabled_)
    return errc::none;
  if (const auto refusal = refusal_to_enable(); on && refusal != errc::none)
    return refusal;
  enabled_ = on;
  ++revision_;
  if (on)
    enabled_at_ = revision_;
  else
    end_tokens();
  return errc::none;
}

errc registry::change_user(const change& what) {
  const auto* known = find_user(what.user);
  if (what.what == verb::remove_user && enabled_ && what.user == root)
    return errc::root_needed;
  if ((known != nullptr) == (what.what == verb::add_user))
    return known != nullptr ? errc::user_exists : errc::unknown_user;
  std::optional<user> next;
  if (what.what != verb::remove_user)
    next = user{what.hash, revision_ + 1,
                known != nullptr ? known->roles : std::vector<std::string>{}};
  return replace(users_, what.user, std::move(next)) ? errc::none : errc::too_many_rights;
}

/// The role `root` needs no record.
errc registry::change_roles_of_user(const change& what) {
  const auto* known = find_user(what.user);
  if (known == nullptr)
    return errc::unknown_user;
  auto next = *known;
  const auto place = std::lower_bound(next.roles.begin(), next.roles.end(), what.role);
  if (what.what == verb::revoke_role) {
    if (enabled_ && what.user == root && what.role == root)
      return errc::root_needed;
    if (!has_role(next, what.role))
      return errc::not_granted;
    next.roles.erase(place);
  } else if (what.role != root && find_role(what.role) == nullptr) {
    return errc::unknown_role;
  } else if (!has_role(next, what.role)) {
    next.roles.insert(place, what.role);
  }
  const bool fits = next.roles.size() <= limits::roles_per_user_max;
  return fits && replace(users_, what.user, {std::move(next)}) ? errc::none : errc::too_many_rights;
}

errc registry::add_or_remove_role(const change& what) {
  const bool is_known = find_role(what.role) != nullptr;
  if (what.what == verb::add_role) {
    if (is_known)
      return errc::role_exists;
    return replace(roles_, what.role, {role{}}) ? errc::none : errc::too_many_rights;
  }
  if (enabled_ && what.role == root)
    return errc::root_needed;
  if (!is_known)
    return errc::unknown_role;
  replace(roles_, what.role, {});
  for (const auto& [name, holder] : users_)
    if (has_role(holder, what.role))
      change_roles_of_user({verb::revoke_role, name, what.role, {}, {}, 0, 0});
  return errc::none;
}

errc registry::change_permissions(const change& what) {
  const auto* known = find_role(what.role);
  if (known == nullptr)
    return errc::unknown_role;
  auto all = known->permissions;
  const auto is_before = [](const grant& a, const grant& b) {
    return std::tie(a.keys.from, a.keys.to) < std::tie(b.keys.from, b.keys.to);
  };
  auto place = std::lower_bound(all.begin(), all.end(), what.permission, is_before);
  if (place != all.end() && !is_before(what.permission, *place))
    place = all.erase(place);
  else if (what.what == verb::revoke_keys)
    return errc::not_granted;
  if (what.what == verb::grant_keys)
    all.insert(place, what.permission);
  const bool fits = all.size() <= limits::permissions_per_role_max;
  return fits && replace(roles_, what.role, {role_with(std::move(all))}) ? errc::none
                                                                         : errc::too_many_rights;
}

role registry::role_with(std::vector<grant> permissions) {
  role out{std::move(permissions), {}, {}};
  out.readable = joined(out.permissions, mode::read);
  out.writable = joined(out.permissions, mode::write);
  const auto is_for = [](const kv::key_range& keys) {
    return [keys](const grant& x) { return x.keys.from == keys.from && x.keys.to == keys.to; };
  };
  const auto& all = out.permissions;
  const auto shared = std::find_if(all.begin(), all.end(),
                                   is_for(kv::prefixed(std::string{kv::process_keys})));
  if (shared != all.end() && shared->allows != mode::read
      && std::any_of(all.begin(), all.end(),
                     is_for(kv::only(std::string{kv::own_processes_only_key})))) {
    auto others = all;
    others.erase(others.begin() + (shared - all.begin()));
    out.writable_if_confined = joined(others, mode::write);
  }
  return out;
}

template <class Record>
bool registry::replace(std::map<std::string, Record>& all, const std::string& name,
                       std::optional<Record> by) {
  const auto known = all.find(name);
  const auto before = known != all.end() ? bytes_of_record(name, known->second) : std::string{};
  const auto after = by ? bytes_of_record(name, *by) : std::string{};
  if (bytes_ - before.size() + after.size() > limits::rights_bytes_max
      || (known == all.end() && all.size() >= limits::users_max))
    return false;
  bytes_ = bytes_ - before.size() + after.size();
  sum_ += hash_of_record(after) - hash_of_record(before);
  [[maybe_unused]] const bool comes_or_goes = known == all.end() || !by;
  if (by)
    all.insert_or_assign(name, std::move(*by));
  else
    all.erase(name);
  if constexpr (std::is_same_v<Record, user>) {
    if (const auto changed = all.find(name); changed != all.end())
      link_roles(changed->second);
  } else if (comes_or_goes) {
    for (auto& each : users_)
      if (has_role(each.second, name))
        link_roles(each.second);
  }
  return true;
}

void registry::link_roles(user& of) const {
  of.is_root = has_role(of, root);
  of.known_roles.clear();
  for (const auto& name : of.roles)
    if (const auto* found = find_role(name))
      of.known_roles.push_back(found);
}

template bool registry::replace(std::map<std::string, user>&, const std::string&,
                                std::optional<user>);
template bool registry::replace(std::map<std::string, role>&, const std::string&,
                                std::optional<role>);

// -- tokens ---------------------------------------------------------------------------------------

errc registry::keep_token(const change& what, std::uint64_t log_time_ms) {
  if (!enabled_)
    return errc::rights_disabled;
  if (!still_counts(what.user, what.revision))
    return errc::wrong_password;
  set_token(what.hash, std::nullopt);
  while (!token_ends_.empty()
         && (token_ends_.begin()->first <= log_time_ms || tokens_.size() >= limits::tokens_max))
    set_token(std::string{token_ends_.begin()->second}, std::nullopt);
  set_token(what.hash, token{what.user, what.revision, log_time_ms + what.ttl_ms});
  return errc::none;
}

void registry::set_token(const std::string& hash, std::optional<token> to) {
  if (const auto known = tokens_.find(hash); known != tokens_.end()) {
    sum_ -= hash_of_record(bytes_of_record(hash, known->second));
    token_ends_.erase({known->second.ends_ms, hash});
    tokens_.erase(known);
  }
  if (!to)
    return;
  sum_ += hash_of_record(bytes_of_record(hash, *to));
  token_ends_.emplace(to->ends_ms, hash);
  tokens_.emplace(hash, std::move(*to));
}

void registry::end_tokens() {
  while (!tokens_.empty())
    set_token(std::string{tokens_.begin()->first}, std::nullopt);
}

// -- what there is --------------------------------------------------------------------------------

bool registry::still_counts(const std::string& name, std::uint64_t checked_at) const {
  const auto* known = find_user(name);
  return known != nullptr && checked_at >= known->since && checked_at >= enabled_at_;
}

const user* registry::find_user(const std::string& name) const {
  const auto found = users_.find(name);
  return found != users_.end() ? &found->second : nullptr;
}

const role* registry::find_role(const std::string& name) const {
  const auto found = roles_.find(name);
  return found != roles_.end() ? &found->second : nullptr;
}

result<report> registry::answer(const question& asked, std::uint64_t log_time_ms) const {
  report out;
  out.enabled = enabled_;
  out.revision = revision_;
  const auto* of_user = find_user(asked.name);
  if (asked.about == topic::users || asked.about == topic::roles) {
    out.names = asked.about == topic::users ? names_in(users_) : names_in(roles_);
  } else if (asked.about == topic::user) {
    if (of_user == nullptr)
      return make_error(errc::unknown_user);
    out.names = of_user->roles;
  } else if (asked.about == topic::role) {
    const auto* of_role = find_role(asked.name);
    if (of_role == nullptr)
      return make_error(errc::unknown_role);
    out.permissions = of_role->permissions;
  } else if (asked.about == topic::password && of_user != nullptr) {
    out.hash = of_user->hash;
  } else if (const auto found = tokens_.find(asked.name);
             asked.about == topic::token && found != tokens_.end()) {
    const auto& [name, since, ends_ms] = found->second;
    if (ends_ms > log_time_ms && still_counts(name, since)) {
      out.holder = {proof::password, name, since};
      out.left_ms = ends_ms - log_time_ms;
    }
  }
  return out;
}

std::uint64_t registry::state_hash() const {
  base::hasher out;
  out.add(std::uint64_t{enabled_});
  out.add(revision_);
  out.add(enabled_at_);
  out.add(sum_);
  return out.value();
}

} // namespace quorate::auth
