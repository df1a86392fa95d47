#include "tests/sim/models/auth_model.hpp"

#include <iterator>

namespace quorate::sim {

namespace {

constexpr std::string_view writer_prefix = "written by ";

} // namespace

std::string make_value_naming_writer(const principal& requester, std::uint64_t number) {
  return std::string{writer_prefix} + requester.user + '#' + std::to_string(number);
}

std::optional<principal> writer_of(std::string_view value) {
  if (value.substr(0, writer_prefix.size()) != writer_prefix)
    return std::nullopt;
  value.remove_prefix(writer_prefix.size());
  std::string user{value.substr(0, value.find('#'))};
  return principal{user.empty() ? proof::none : proof::certificate, std::move(user)};
}

bool is_access_denial(errc code) noexcept {
  return code == errc::permission_denied || code == errc::unauthenticated;
}

void auth_model::apply(log_index index, revision store, const auth::change& change) {
  using auth::operation;
  auto next = states_by_index_.rbegin()->second;
  next.store_revision = store;
  const std::pair permission{change.role, change.permission.keys.from};
  if (change.op == operation::enable || change.op == operation::disable)
    next.enabled = change.op == operation::enable;
  if (change.op == operation::add_user)
    next.users.insert(change.user);
  if (change.op == operation::remove_user)
    next.users.erase(change.user);
  if (change.op == operation::grant_role)
    next.users_with_role.insert(change.user);
  if (change.op == operation::revoke_role || change.op == operation::remove_user)
    next.users_with_role.erase(change.user);
  if (change.op == operation::grant_keys)
    next.permissions[permission] = change.permission.allowed_access;
  if (change.op == operation::revoke_keys)
    next.permissions.erase(permission);
  states_by_index_.emplace(index, std::move(next));
}

bool auth_model::auth_state::allows(const principal& requester, auth::mode wanted,
                                    const std::string& key) const {
  if (!enabled)
    return true;
  if (users.count(requester.user) == 0 || users_with_role.count(requester.user) == 0)
    return false;
  const auto granted = permissions.find({requester.user, key});
  return granted != permissions.end()
         && (granted->second == wanted || granted->second == auth::mode::read_write);
}

bool auth_model::allows(log_index index, const principal& requester, auth::mode wanted,
                        const std::string& key) const {
  return std::prev(states_by_index_.upper_bound(index))->second.allows(requester, wanted, key);
}

bool auth_model::was_readable_since(revision written, const principal& requester,
                                    const std::string& key) const {
  for (auto each = states_by_index_.rbegin(); each != states_by_index_.rend(); ++each) {
    if (each->second.allows(requester, auth::mode::read, key))
      return true;
    if (each->second.store_revision < written)
      break;
  }
  return false;
}

} // namespace quorate::sim
