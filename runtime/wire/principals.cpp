#include "runtime/wire/principals.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::wire {

void collect_watch_principals(kv::watch_request_batch& batch) {
  batch.principals.clear();
  for (const auto& each : batch.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      batch.principals.push_back(begun->caller);
  if (std::all_of(batch.principals.begin(), batch.principals.end(), is_trusted))
    batch.principals.clear();
}

void resolve_principals(message& request, const request_sender& sender) {
  const auto resolve = [&](principal& claimed) {
    if (sender.role != peer_role::node && !sender.over_tls) {
      claimed = {proof::none, {}, 0, claimed.needs_rights};
    } else if (sender.role == peer_role::client) {
      // A client that claims to act for another user must not fall back to its own permissions.
      const bool is_own = is_trusted(claimed)
                          || (claimed.by == proof::connection && claimed.user == sender.name);
      claimed = {is_own ? proof::connection : proof::invalid, std::string{sender.name}, 0};
    }
  };
  if (auto* change = std::get_if<call<membership::reconfigure_request>>(&request))
    return sender.over_tls ? void() : resolve(change->by);
  if (auto* transfer = std::get_if<call<ops::transfer_request>>(&request))
    return sender.over_tls ? void() : resolve(transfer->by);
  if (auto* one_key = std::get_if<call<kv::request>>(&request))
    return resolve(one_key->by);
  if (auto* of_store = std::get_if<call<kv::store_request>>(&request))
    return resolve(of_store->by);
  auto* watches = std::get_if<kv::watch_request_batch>(&request);
  if (watches == nullptr)
    return;
  auto claimed = std::exchange(watches->principals, {});
  auto next = claimed.begin();
  for (auto& each : watches->requests)
    if (auto* begun = std::get_if<kv::watch_begin>(&each)) {
      if (next != claimed.end())
        begun->caller = std::move(*next++);
      resolve(begun->caller);
    }
}

} // namespace quorate::wire
