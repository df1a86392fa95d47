#include "runtime/wire/principals.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::wire {

void gather_principals(kv::watch_calls& x) {
  x.by.clear();
  for (const auto& each : x.all)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      x.by.push_back(begun->by);
  if (std::all_of(x.by.begin(), x.by.end(), is_trusted))
    x.by.clear();
}

void settle_principals(message& x, peer_role role, const std::string& name, bool knows_rights) {
  const auto settle = [&](principal& named) {
    if (role == peer_role::client) {
      // One that believes that it acts for another must not get its own rights instead.
      const bool is_own = is_trusted(named)
                          || (named.by == proof::connection && named.user == name);
      named = {is_own ? proof::connection : proof::invalid, name, 0};
    } else if (role == peer_role::node && !knows_rights) {
      named = {proof::none, {}, 0};
    }
  };
  if (auto* one_key = std::get_if<call<kv::request>>(&x))
    return settle(one_key->by);
  if (auto* of_store = std::get_if<call<kv::store_request>>(&x))
    return settle(of_store->by);
  auto* watches = std::get_if<kv::watch_calls>(&x);
  if (watches == nullptr)
    return;
  auto named = std::exchange(watches->by, {});
  auto next = named.begin();
  for (auto& each : watches->all)
    if (auto* begun = std::get_if<kv::watch_begin>(&each)) {
      if (next != named.end())
        begun->by = std::move(*next++);
      settle(begun->by);
    }
}

} // namespace quorate::wire
