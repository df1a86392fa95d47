// Chooses the target node of a call, and whether to send the request directly or through a
// forwarder.
#include "runtime/client/caller.hpp"
#include "runtime/client/replies.hpp"
#include "runtime/client/requests.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::client_side {

/// Returns the node that should handle the call. A local read goes to this process's node, or to a
/// random node if there is none. Once refused, it goes to the leader like other calls.
std::string caller::choose_target_node(pending_call& pending, std::uint64_t now_ms) {
  if (const auto& only = required_node_of(pending.request); !only.empty()) {
    pending.allows_follower = true;
    return only;
  }
  const bool skips_local_node = now_ms < skip_local_node_until_ms_ && !leader_address_.empty();
  pending.allows_follower = may_any_replica_serve(pending.request) && pending.last_error.empty()
                            && !skips_local_node;
  if (!pending.allows_follower)
    return leader_or_next_node(now_ms);
  if (!options_.local_node.empty() || options_.nodes.empty())
    return options_.local_node;
  return options_.nodes[rng_.below(options_.nodes.size())];
}

std::string caller::leader_or_next_node(std::uint64_t now_ms) {
  if (!leader_address_.empty())
    return leader_address_;
  if (options_.nodes.empty())
    return {};
  const auto is_unreachable = [this](const std::string& x) { return routes_.is_unreachable(x); };
  if (!named_replicas_.empty() && std::ranges::all_of(options_.nodes, is_unreachable)) {
    const auto index = next_node_index_++ % (named_replicas_.size() + options_.nodes.size());
    return index < named_replicas_.size() ? named_replicas_[index]
                                          : options_.nodes[index - named_replicas_.size()];
  }
  for (std::size_t i = 1; i < options_.nodes.size(); ++i)
    if (const auto& next = options_.nodes[next_node_index_++ % options_.nodes.size()];
        routes_.should_try_directly(next, now_ms))
      return next;
  return options_.nodes[next_node_index_++ % options_.nodes.size()];
}

/// Routes the request. If a forwarder is available, a direct connection gets only a short timeout.
void caller::choose_route(outgoing_request& out, pending_call& pending, std::uint64_t now_ms) {
  pending.forwarder = routes_.forwarder_for(pending.target);
  if (pending.forwarder.empty()) {
    out.address = pending.target;
    if (routes_.can_forward_to(pending.target))
      out.connect_deadline_ms = now_ms + options_.connect_timeout_ms;
    return;
  }
  out.address = pending.forwarder;
  out.forward_to = pending.target;
  if (routes_.start_probe_if_due(pending.target, now_ms))
    send_direct_probe(pending.target, now_ms);
}

/// Tests the direct connection with a separate request, so that user calls don't wait for the
/// result.
void caller::send_direct_probe(const std::string& address, std::uint64_t now_ms) {
  calls_by_attempt_.erase(direct_probe_attempt_);
  direct_probe_attempt_ = next_attempt_id_++;
  direct_probe_address_ = address;
  calls_by_attempt_.emplace(direct_probe_attempt_, direct_probe_call_id);
  outgoing_request out;
  out.address = address;
  out.attempt_id = direct_probe_attempt_;
  out.content = kv::request{kv::read_request{kv::leader_probe_key, kv::consistency::linearizable}};
  out.deadline_ms = now_ms + options_.deadline_ms;
  effects_.requests.push_back(std::move(out));
}

void caller::on_direct_probe_reply(const reply_content& reply) {
  calls_by_attempt_.erase(direct_probe_attempt_);
  if (!std::holds_alternative<error>(reply))
    routes_.on_direct_reply(direct_probe_address_);
}

/// Updates the routes from a reply. Nodes wrap their errors in typed replies, so a bare
/// `error` means that the client's or the forwarder's connection failed.
void caller::update_routes(pending_call& pending, const reply_content& reply,
                           std::uint64_t now_ms) {
  const auto* failed = std::get_if<error>(&reply);
  if (failed == nullptr) {
    if (pending.forwarder.empty() && pending.target != options_.local_node)
      routes_.on_direct_reply(pending.target);
    if (const auto* renewed = std::get_if<kv::lease_reply>(std::get_if<kv::store_reply>(&reply));
        renewed != nullptr && !renewed->replica_addresses.empty())
      named_replicas_ = renewed->replica_addresses;
    return;
  }
  if (pending.forwarder.empty() && failed->code == errc::unreachable)
    routes_.on_connect_failed(pending.target, now_ms);
  else if (!pending.forwarder.empty() && failed->code == errc::unreachable)
    routes_.drop_forwarder(pending.forwarder);
}

/// Returns whether the call was sent directly, but its target now needs a forwarder.
bool caller::retry_needs_forwarder(const pending_call& pending) const {
  return pending.forwarder.empty() && !routes_.forwarder_for(pending.target).empty();
}

} // namespace quorate::client_side
