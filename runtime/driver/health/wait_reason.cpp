#include "runtime/driver/health/wait_reason.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

constexpr int error_usefulness_max = 4;

/// Ranks errors by how much they help an operator; higher is more useful.
int error_usefulness(errc code) {
  switch (code) {
  case errc::unreachable:
  case errc::shutting_down:
    return 1;
  case errc::unprovisioned:
    return 2;
  case errc::no_leader:
  case errc::not_leader:
    return 3;
  default:
    return error_usefulness_max;
  }
}

/// Formats a peer's refusal for an operator.
std::string describe_refusal(const std::string& address, const error& refusal) {
  if (refusal.code == errc::unprovisioned)
    return address + " belongs to no cluster";
  if (refusal.code == errc::no_leader)
    return address + " knows no leader";
  return address + " refuses: " + refusal.message;
}

/// Returns whether the reply is an error other than a redirect to the leader.
bool is_non_redirect_error(const error& refusal) {
  return refusal.code != errc::none && refusal.code != errc::not_leader;
}

void add_sentence(std::string& text, const std::string& next) {
  if (!text.empty())
    text += ' ';
  text += next;
  if (!next.empty() && next.back() != '.')
    text += '.';
}

std::string describe_unreached_node(const std::string& name, const std::string& address) {
  return name + " at " + address + " hasn't been reached yet";
}

} // namespace

bool wait_reason::is_register_or_join_reply(const node_mail& incoming) noexcept {
  return std::holds_alternative<membership::register_reply>(incoming.message)
         || std::holds_alternative<membership::join_reply>(incoming.message);
}

void wait_reason::record_peer_reply(const node_mail& incoming) {
  const error* refusal = nullptr;
  if (const auto* x = std::get_if<membership::register_reply>(&incoming.message))
    refusal = &x->refusal;
  else if (const auto* y = std::get_if<membership::join_reply>(&incoming.message))
    refusal = &y->refusal;
  if (refusal == nullptr
      || (last_refusal_by_peer_.size() >= tracked_replies_max
          && last_refusal_by_peer_.count(incoming.from) == 0))
    return;
  last_refusal_by_peer_[incoming.from] = *refusal;
}

error wait_reason::explain(const driver& node, const options& settings,
                           const connection_results& links) const {
  if (node.halt_reason().code != errc::none)
    return {};
  if (node.stopping())
    return node.describe_handover_wait();
  if (auto snapshot = node.describe_snapshot_wait(); snapshot.code != errc::none)
    return snapshot;
  if (node.pending_restoration() != nullptr)
    return node.pending_restoration()->describe_awaited_peers();
  if (!node.identity().id)
    return explain_unregistered(node, settings, links);
  if (node.leader())
    return node.state_machine() != nullptr ? describe_level_wait(node.state_machine()->nodes())
                                           : error{};
  return node.raft_core() != nullptr ? explain_no_leader(node, links)
                                     : explain_unreachable_leader(node, settings, links);
}

error wait_reason::explain_unregistered(const driver& node, const options& settings,
                                        const connection_results& links) const {
  if (auto out = node.group_bootstrap().wait_reason(); out.code != errc::none) {
    for (const auto& missing : node.group_bootstrap().unresponsive_nodes())
      if (const auto link = links.find(missing.address); link != links.end())
        add_sentence(out.message, link->second.message);
    return out;
  }
  std::vector<std::string> addresses;
  for (const auto& seed : settings.seeds)
    if (seed != settings.address)
      addresses.push_back(seed);
  if (addresses.empty())
    return make_error(
      errc::unprovisioned,
      "The node belongs to no cluster, and has no seeds: bootstrap a cluster on it, or "
      "give it seeds.");
  auto out = describe_contact_attempts(addresses, links);
  out.message = "The node isn't registered yet. " + out.message;
  if (out.code == errc::unprovisioned)
    add_sentence(out.message, "Bootstrap a cluster on one of them");
  return out;
}

error wait_reason::explain_unreachable_leader(const driver& node, const options& settings,
                                              const connection_results& links) const {
  std::vector<std::string> addresses;
  for (const auto& row : node.cluster_view().members)
    addresses.push_back(row.address);
  for (const auto& seed : settings.seeds)
    if (std::find(addresses.begin(), addresses.end(), seed) == addresses.end())
      addresses.push_back(seed);
  addresses.erase(std::remove(addresses.begin(), addresses.end(), settings.address),
                  addresses.end());
  auto out = describe_contact_attempts(addresses, links);
  out.message = "The node is registered, but can't reach a leader. " + out.message;
  return out;
}

/// Reports how many voters are reachable, including this node, and how many an election needs.
error wait_reason::explain_no_leader(const driver& node, const connection_results& links) const {
  const auto& voters = node.raft_core()->active_config().voters;
  std::string details;
  std::size_t reachable = 0;
  std::size_t named = 0;
  for (const auto& voter : voters) {
    if (voter.id == node.identity().id) {
      ++reachable;
      continue;
    }
    const auto* row = node.state_machine()->nodes().find(voter.id);
    const auto address = row != nullptr ? row->address : std::string{};
    const auto link = links.find(address);
    const bool connected = link != links.end() && link->second.code == errc::none;
    reachable += connected ? 1 : 0;
    if (named++ >= listed_addresses_max)
      continue;
    const auto name = row != nullptr ? row->name : to_string(voter.id);
    add_sentence(details, connected             ? name + " is connected"
                          : link == links.end() ? describe_unreached_node(name, address)
                                                : name + " at " + link->second.message);
  }
  const auto needed = voters.size() / 2 + 1;
  std::string out = "There is no leader. An election needs " + std::to_string(needed) + " of "
                    + std::to_string(voters.size()) + " members, and "
                    + (reachable >= needed
                         ? "enough are reachable, but the election hasn't finished yet."
                         : std::to_string(reachable) + " can be reached from this node.");
  add_sentence(out, details);
  return make_error(errc::no_leader, std::move(out));
}

/// Describes each address's refusal or connection error, the most useful first.
error wait_reason::describe_contact_attempts(const std::vector<std::string>& addresses,
                                             const connection_results& links) const {
  std::vector<error> found;
  std::vector<error> untried;
  auto left = last_refusal_by_peer_;
  for (const auto& address : addresses) {
    const auto link = links.find(address);
    const auto answer = left.find(address);
    if (link != links.end() && link->second.code != errc::none)
      found.push_back(link->second);
    else if (answer != left.end() && is_non_redirect_error(answer->second))
      found.push_back(make_error(answer->second.code, describe_refusal(address, answer->second)));
    else if (link == links.end() && answer == left.end())
      untried.push_back(make_error(errc::unreachable, address + " hasn't been reached yet"));
    left.erase(address);
  }
  // Add hinted leaders, and peers that replied from a different address.
  for (const auto& [address, refusal] : left)
    if (is_non_redirect_error(refusal))
      found.push_back(make_error(refusal.code, describe_refusal(address, refusal)));
  // After a definite refusal, the addresses that weren't tried don't matter.
  const bool decided = std::any_of(found.begin(), found.end(), [](const error& x) {
    return error_usefulness(x.code) == error_usefulness_max;
  });
  if (!decided)
    found.insert(found.end(), untried.begin(), untried.end());
  if (found.empty())
    return make_error(errc::no_leader, "The contacted nodes haven't responded yet.");
  std::stable_sort(found.begin(), found.end(), [](const error& a, const error& b) {
    return error_usefulness(a.code) > error_usefulness(b.code);
  });
  error out;
  out.code = found.front().code;
  for (std::size_t i = 0; i < found.size() && i < listed_addresses_max; ++i)
    add_sentence(out.message, found[i].message);
  return out;
}

} // namespace quorate::driver
