#include "runtime/client/sharding/calls/shard_calls.hpp"

#include <iterator>

namespace quorate::calls {

namespace {

/// Placeholder address for calls to this process itself. No real address has this form.
constexpr const char* local_address = "here";

template <class T>
void append(std::vector<T>& to, std::vector<T>&& from) {
  if (to.empty())
    to = std::move(from);
  else
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

} // namespace

void shard_calls::set_owner(std::uint32_t number, std::optional<owner_endpoint> owner,
                            std::uint64_t now_ms) {
  if (owner && owner->process == process_ && !owner->address.empty())
    owner->address = local_address;
  outbound_.set_owner(number, std::move(owner), now_ms);
}

shard_calls::effects shard_calls::take_effects(std::uint64_t now_ms) {
  effects out;
  while (route_effects(out, now_ms)) {
    // nop
  }
  return out;
}

/// Delivers local messages, and appends the other effects to `out`. Returns whether a local
/// delivery may have produced more effects.
bool shard_calls::route_effects(effects& out, std::uint64_t now_ms) {
  bool any = false;
  auto made = outbound_.take_effects();
  for (auto& each : made.connections_to_open) {
    if (each.address != local_address) {
      out.connections_to_open.push_back(std::move(each));
      continue;
    }
    any = true;
    outbound_.on_connection_opened(local_address, now_ms);
  }
  for (auto& call : made.calls_to_send) {
    if (call.address != local_address) {
      out.calls_to_send.push_back(std::move(call));
      continue;
    }
    any = true;
    inbound_.on_request({}, call.message.id, std::move(call.message.content), now_ms);
  }
  append(out.completed_calls, std::move(made.completed_calls));
  append(out.reachability_changes, std::move(made.reachability_changes));
  auto handled = inbound_.take_effects();
  append(out.drained_shards, std::move(handled.drained_shards));
  for (auto& response : handled.replies) {
    if (response.caller) {
      out.replies.push_back(std::move(response));
      continue;
    }
    any = true;
    outbound_.on_reply(response.message.id, std::move(response.message.content), now_ms);
  }
  for (auto& refusal : handled.refusals) {
    if (refusal.caller) {
      out.refusals.push_back(std::move(refusal));
      continue;
    }
    any = true;
    outbound_.on_refused(refusal.message.id, std::move(refusal.message.why), now_ms);
  }
  return any;
}

} // namespace quorate::calls
