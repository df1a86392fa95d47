#include "actors/durable/operator_guard.hpp"

#include "quorate/access_control.hpp"
#include "actors/sharding/calls/incoming_call.hpp"
#include "runtime/durable/keys.hpp"

#include <utility>

namespace quorate::api {

result<void> check_operator_access(client store, const std::string& set, operator_access needed) {
  const auto key = durable::set_keys{set}.prefix(durable::folder::state); // No entity has this key.
  const auto checked = store.run(
    needed == operator_access::read
      ? txn{{}, {range_request{only(key)}}, {}}
      : txn{{}, {range_request{only(key)}, erase_request{only(key)}}, {}});
  return checked ? result<void>{} : checked.error();
}

/// Fails closed: a request that names no caller might have been relayed.
result<void> operator_guard::authorize(const client& store, const std::string& set,
                                       const incoming_call& call, const durable::caller_info& from,
                                       operator_access needed) {
  if (from.is_relayed || from.caller.empty() || from.port.source != detail::request_source::native)
    return make_error(errc::permission_denied,
                      "An operator's request needs a direct connection to the entity's owner.");
  const auto user = incoming_call::state::principal_of(call);
  if (user.by == proof::trusted)
    return {};
  if (user.by == proof::invalid)
    return make_error(errc::unreachable, "The operator's connection has closed.");
  if (needed == operator_access::read)
    return check_operator_access(store.on_behalf_of(user), set, needed);
  return authorize_writer(store, set, user);
}

/// Only the first check after a change of users or roles needs a quorum.
result<void> operator_guard::authorize_writer(const client& store, const std::string& set,
                                              const principal& user) {
  constexpr std::chrono::seconds permission_age_max{1};
  const std::lock_guard guard{mutex_};
  const auto now = std::chrono::steady_clock::now();
  if (const auto known = writers_.find(user.user); known != writers_.end() && now < known->second)
    return {};
  const auto auth = access_control{store}.admit(user, clearance::any_user, read_level::local);
  if (!auth)
    return auth.error();
  if (std::exchange(auth_revision_, auth->revision) != auth->revision)
    writers_.clear();
  if (auth->enabled && writers_.count(user.user) == 0)
    if (auto allowed = check_operator_access(store.on_behalf_of(user), set, operator_access::write);
        !allowed)
      return allowed;
  writers_[user.user] = now + permission_age_max;
  return {};
}

} // namespace quorate::api
