// Whom a call is for, and how its request comes there: directly, or by way of another node.
#include "runtime/client/caller.hpp"
#include "runtime/client/replies.hpp"
#include "runtime/client/requests.hpp"

#include <utility>
#include <variant>

namespace quorate::client_side {

/// A local read goes to the process's own node, else to any; once that has refused, as all others.
std::string caller::target_of(pending_call& pending, std::uint64_t now_ms) {
  if (const auto& only = required_node_of(pending.request); !only.empty()) {
    pending.allows_follower = true;
    return only;
  }
  pending.allows_follower = is_local(pending.request) && pending.last_error.empty();
  if (!pending.allows_follower)
    return leader_or_next_node(now_ms);
  if (!options_.local_node.empty() || options_.nodes.empty())
    return options_.local_node;
  return options_.nodes[rng_.below(options_.nodes.size())];
}

std::string caller::leader_or_next_node(std::uint64_t now_ms) {
  if (!leader_.empty())
    return leader_;
  if (options_.nodes.empty())
    return {};
  for (std::size_t i = 1; i < options_.nodes.size(); ++i)
    if (const auto& next = options_.nodes[next_node_++ % options_.nodes.size()];
        routes_.should_try_directly(next, now_ms))
      return next;
  return options_.nodes[next_node_++ % options_.nodes.size()];
}

/// Where another node would forward the request, a connection that doesn't come about is waited for
/// only so long.
void caller::choose_route(outgoing_request& out, pending_call& pending, std::uint64_t now_ms) {
  pending.forwarder = routes_.forwarder_for(pending.target);
  if (pending.forwarder.empty()) {
    out.address = pending.target;
    if (routes_.can_forward_to(pending.target))
      out.connect_until_ms = now_ms + options_.connect_ms_max;
    return;
  }
  out.address = pending.forwarder;
  out.forward_to = pending.target;
  if (routes_.take_due_probe(pending.target, now_ms))
    send_direct_probe(pending.target, now_ms);
}

/// Beside the calls, which go on by way of another node: so none of them waits for the outcome.
void caller::send_direct_probe(const std::string& address, std::uint64_t now_ms) {
  attempts_.erase(direct_probe_attempt_);
  direct_probe_attempt_ = next_attempt_++;
  direct_probe_address_ = address;
  attempts_.emplace(direct_probe_attempt_, direct_probe_call);
  outgoing_request out;
  out.address = address;
  out.attempt = direct_probe_attempt_;
  out.content = kv::request{kv::read_request{"?", kv::consistency::linearizable}};
  out.deadline_ms = now_ms + options_.deadline_ms;
  effects_.requests.push_back(std::move(out));
}

void caller::on_direct_probe_reply(const reply_content& reply) {
  attempts_.erase(direct_probe_attempt_);
  if (!std::holds_alternative<error>(reply))
    routes_.on_direct_reply(direct_probe_address_);
}

/// Nodes answer with replies; a plain error comes from the connection, here or behind the node that
/// forwards.
void caller::update_routes(pending_call& pending, const reply_content& reply,
                           std::uint64_t now_ms) {
  const auto* failed = std::get_if<error>(&reply);
  if (failed == nullptr) {
    if (pending.forwarder.empty() && pending.target != options_.local_node)
      routes_.on_direct_reply(pending.target);
    return;
  }
  const bool too_old = failed->code == errc::feature_level_too_low;
  if (pending.forwarder.empty() && failed->code == errc::unreachable)
    routes_.on_connect_failed(pending.target, now_ms);
  else if (!pending.forwarder.empty() && (too_old || failed->code == errc::unreachable))
    routes_.drop_forwarder(pending.forwarder);
  pending.unsupported_forwards += !pending.forwarder.empty() && too_old ? 1 : 0;
}

/// The node couldn't be reached, and another one forwards what is for it from now on.
bool caller::will_be_forwarded(const pending_call& pending) const {
  return pending.forwarder.empty() && !routes_.forwarder_for(pending.target).empty();
}

} // namespace quorate::client_side
