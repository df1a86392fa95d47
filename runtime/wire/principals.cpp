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

bool is_anonymous(const request_sender& sender) noexcept {
  if (sender.role != peer_role::node)
    return !sender.over_tls;
  return sender.feature_level
         < (sender.over_tls ? auth::feature_level : auth::without_tls_feature_level);
}

void settle_principals(message& x, const request_sender& sender) {
  const auto settle = [&](principal& named) {
    if (is_anonymous(sender)) {
      named = {proof::none, {}, 0, named.needs_rights};
    } else if (sender.role == peer_role::client) {
      // One that believes that it acts for another must not get its own rights instead.
      const bool is_own = is_trusted(named)
                          || (named.by == proof::connection && named.user == sender.name);
      named = {is_own ? proof::connection : proof::invalid, std::string{sender.name}, 0};
    }
  };
  if (auto* change = std::get_if<call<membership::reconfigure_request>>(&x))
    return sender.over_tls ? void() : settle(change->by);
  if (auto* transfer = std::get_if<call<ops::transfer_request>>(&x))
    return sender.over_tls ? void() : settle(transfer->by);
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
