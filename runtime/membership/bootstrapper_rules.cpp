// The rules for accepting a bootstrap entry, and diagnostics for operators.
#include "runtime/base/mutants.hpp"
#include "runtime/membership/bootstrapper.hpp"

#include <algorithm>

namespace quorate::membership {

/// Returns the nodes that can bootstrap a cluster now, this node first; empty if there are too few.
std::vector<initial_member> bootstrapper::participants() const {
  std::vector<initial_member> out{self_};
  for (const auto& node : config_.nodes) {
    const auto known = contacts_.find(node.name);
    if (known == contacts_.end() || (forced_ && !is_responsive(known->second)))
      continue;
    if (known->second.status.cluster)
      return {}; // A cluster already exists, so this node registers with it.
    if (config_mismatch(known->second).code == errc::none)
      out.push_back(known->second.status.self);
  }
  const bool enough = forced_ || mutated(mutant::founded_by_a_majority)
                        ? 2 * out.size() > config_.nodes.size()
                        : out.size() == config_.nodes.size();
  return enough ? out : std::vector<initial_member>{};
}

bool bootstrapper::matches_config(const bootstrap_config& peer_config) const noexcept {
  return peer_config.cluster_name == config_.cluster_name && peer_config.nodes == config_.nodes
         && peer_config.policy == config_.policy;
}

bool bootstrapper::is_listed(const std::string& name) const noexcept {
  return std::any_of(config_.nodes.begin(), config_.nodes.end(),
                     [&](const initial_node& node) { return node.name == name; });
}

/// Returns whether the entry matches this node's list, cluster name and policy.
bool bootstrapper::entry_matches_config(const bootstrap_entry& next) const {
  const auto& members = next.members();
  const bool all_named = std::all_of(members.begin(), members.end(),
                                     [this](const auto& member) { return is_listed(member.name); });
  const bool enough = next.forced() || mutated(mutant::founded_by_a_majority)
                        ? 2 * members.size() > config_.nodes.size()
                        : members.size() == config_.nodes.size()
                            && members.front().name == config_.nodes.front().name;
  return all_named && enough && next.content.identity->name == config_.cluster_name
         && *next.content.policy == config_.policy;
}

/// Returns whether `sender` may propose the entry, and the entry matches this node's configuration.
bool bootstrapper::is_valid_proposal(const bootstrap_entry& next,
                                     const founder_word& sender) const {
  return next.attempt > attempt_ && next.proposer().storage == sender.self.storage
         && matches_config(sender.config) && entry_matches_config(next);
}

/// Returns whether the proposer of the accepted entry has since reported a different entry, or
/// none.
bool bootstrapper::proposer_has_abandoned() const {
  const auto& proposer = accepted_->proposer();
  const auto known = contacts_.find(proposer.name);
  if (known == contacts_.end() || known->second.status.self.storage != proposer.storage)
    return false;
  const auto& status = known->second.status;
  return status.attempt >= accepted_->attempt && status.accepted != accepted_->cluster()
         && !status.cluster;
}

/// Returns whether `next` may replace the accepted entry, which requires that the accepted entry is
/// not and never will be decided.
bool bootstrapper::may_supersede(const bootstrap_entry& next) const {
  if (!accepted_)
    return true;
  // Only its proposer can decide an entry, so the entry is obsolete once the proposer has moved on.
  const auto& last = accepted_->proposer();
  if (last.storage == self_.storage || last.storage == next.proposer().storage
      || proposer_has_abandoned())
    return true;
  // The entry is also obsolete if its proposer's disk is lost. No member of the new entry has a
  // log.
  std::size_t same_name = 0;
  std::size_t same_disk = 0;
  for (const auto& member : accepted_->members()) {
    same_name += next.find_name(member.name) != nullptr ? 1 : 0;
    same_disk += next.find(member.storage) != nullptr ? 1 : 0;
  }
  const auto member_count = accepted_->members().size();
  if (same_name == member_count && (!accepted_->forced() || next.find(last.storage) == nullptr))
    return true;
  if (accepted_->forced())
    return mutated(mutant::forced_founding_given_up);
  // Too few members remain to have decided the entry, or an operator has declared them lost.
  return 2 * (next.forced() ? same_name : same_disk) > member_count;
}

// -- diagnostics ----------------------------------------------------------------------------------

namespace {

std::string names_of(const std::vector<initial_node>& nodes) {
  std::string out;
  for (const auto& node : nodes)
    out += (out.empty() ? "" : ", ") + node.name;
  return out;
}

std::string text_of(const std::vector<initial_node>& nodes) {
  std::string out;
  for (const auto& node : nodes)
    out += (out.empty() ? "" : ",") + node.name + '=' + node.address;
  return out;
}

} // namespace

/// Returns an error that names the option in which `other` differs from this node, or `errc::none`.
error bootstrapper::config_mismatch(const contact& other) const {
  const auto& peer_config = other.status.config;
  const auto differs = [&](const std::string& text) {
    return make_error(errc::initial_nodes_differ,
                      other.status.self.name + " at " + other.address + ' ' + text);
  };
  if (matches_config(peer_config))
    return {};
  if (peer_config.nodes.empty())
    return differs("was started without --initial-nodes.");
  if (!(peer_config.nodes == config_.nodes))
    return differs("was started with --initial-nodes " + text_of(peer_config.nodes)
                   + ", and this node with " + text_of(config_.nodes)
                   + ": the bootstrap waits until all lists are equal.");
  return differs(
    "was started with another --initial-policy: the bootstrap waits until all policies are equal.");
}

std::vector<initial_node> bootstrapper::missing() const {
  std::vector<initial_node> out;
  for (const auto& node : config_.nodes) {
    const auto known = contacts_.find(node.name);
    if (node.name != self_.name && (known == contacts_.end() || !is_responsive(known->second)))
      out.push_back(node);
  }
  return out;
}

std::string bootstrapper::describe_missing() const {
  const auto silent = missing();
  return silent.empty()
           ? std::string{}
           : text_of(silent) + (silent.size() > 1 ? " haven't responded." : " hasn't responded.");
}

error bootstrapper::wait_reason() const {
  if (cluster_ || (!has_list() && !accepted_))
    return {};
  if (!has_list())
    return make_error(
      errc::initial_nodes_differ,
      "This node has agreed to bootstrap a cluster with the other --initial-nodes: start it with "
      "that list, or in an empty directory.");
  for (const auto& [name, other] : contacts_)
    if (is_listed(name) && other.status.cluster)
      return {}; // This node registers with the existing cluster.
  for (const auto& [name, other] : contacts_)
    if (!other.status.cluster)
      if (auto reason = config_mismatch(other); reason.code != errc::none)
        return reason;
  const auto prefix = names_of(config_.nodes) + " bootstrap the cluster together. ";
  if (const auto reason = describe_missing(); !reason.empty())
    return make_error(errc::initial_nodes_missing, prefix + reason);
  return make_error(errc::initial_nodes_missing, prefix + "The bootstrap is in progress.");
}

} // namespace quorate::membership
