// The rules for accepting a bootstrap entry, and diagnostics for operators.
#include "runtime/base/mutants.hpp"
#include "runtime/membership/bootstrapper.hpp"

#include <algorithm>

namespace quorate::membership {

/// Returns the nodes that can bootstrap a cluster now, this node first; empty if there are too few.
std::vector<initial_member> bootstrapper::available_initial_members() const {
  std::vector<initial_member> out{self_};
  for (const auto& node : config_.nodes) {
    const auto known = peers_.find(node.name);
    if (known == peers_.end() || (is_bootstrap_forced_ && !is_responsive(known->second)))
      continue;
    if (known->second.status.cluster)
      return {}; // A cluster already exists, so this node registers with it.
    if (config_mismatch(known->second).code == errc::none)
      out.push_back(known->second.status.self);
  }
  const bool enough = is_bootstrap_forced_ || mutated(mutant::founded_by_a_majority)
                        ? 2 * out.size() > config_.nodes.size()
                        : out.size() == config_.nodes.size();
  return enough ? out : std::vector<initial_member>{};
}

bool bootstrapper::matches_config(const bootstrap_config& peer_config) const noexcept {
  return peer_config.cluster_name == config_.cluster_name && peer_config.nodes == config_.nodes
         && peer_config.policy == config_.policy;
}

bool bootstrapper::is_initial_node(const std::string& name) const noexcept {
  return std::any_of(config_.nodes.begin(), config_.nodes.end(),
                     [&](const initial_node& node) { return node.name == name; });
}

/// Returns whether the entry matches this node's configured initial nodes, cluster name and policy.
bool bootstrapper::entry_matches_config(const bootstrap_entry& next) const {
  const auto& members = next.members();
  const bool all_named = std::all_of(members.begin(), members.end(), [this](const auto& member) {
    return is_initial_node(member.name);
  });
  const bool enough = next.is_forced() || mutated(mutant::founded_by_a_majority)
                        ? 2 * members.size() > config_.nodes.size()
                        : members.size() == config_.nodes.size()
                            && members.front().name == config_.nodes.front().name;
  return all_named && enough && next.content.identity->name == config_.cluster_name
         && *next.content.policy == config_.policy;
}

/// Returns whether `sender` may propose the entry, and the entry matches this node's configuration.
bool bootstrapper::is_valid_proposal(const bootstrap_entry& next,
                                     const founder_word& sender) const {
  return next.attempt_term > last_accepted_attempt_
         && next.proposer().storage == sender.self.storage && matches_config(sender.config)
         && entry_matches_config(next);
}

/// Returns whether the proposer of the accepted entry has since reported a different entry, or
/// none.
bool bootstrapper::proposer_abandoned_entry() const {
  const auto& proposer = accepted_entry_->proposer();
  const auto known = peers_.find(proposer.name);
  if (known == peers_.end() || known->second.status.self.storage != proposer.storage)
    return false;
  const auto& status = known->second.status;
  return status.attempt_term >= accepted_entry_->attempt_term
         && status.accepted_fingerprint != accepted_entry_->cluster() && !status.cluster;
}

/// Returns whether `next` may replace the accepted entry, which requires that the accepted entry is
/// not and never will be decided.
bool bootstrapper::may_replace_accepted_entry(const bootstrap_entry& next) const {
  if (!accepted_entry_)
    return true;
  // Only its proposer can decide an entry, so the accepted entry is obsolete once its proposer has
  // abandoned it or proposes another.
  const auto& last = accepted_entry_->proposer();
  if (last.storage == self_.storage || last.storage == next.proposer().storage
      || proposer_abandoned_entry())
    return true;
  // The accepted entry is also obsolete if all its members take part in the new entry, because none
  // of them has then started a log. For a forced entry, the proposer must also have lost its disk.
  std::size_t same_name = 0;
  std::size_t same_disk = 0;
  for (const auto& member : accepted_entry_->members()) {
    same_name += next.find_by_name(member.name) != nullptr ? 1 : 0;
    same_disk += next.find_by_storage_id(member.storage) != nullptr ? 1 : 0;
  }
  const auto member_count = accepted_entry_->members().size();
  if (same_name == member_count
      && (!accepted_entry_->is_forced() || next.find_by_storage_id(last.storage) == nullptr))
    return true;
  if (accepted_entry_->is_forced())
    return mutated(mutant::forced_founding_given_up);
  // Otherwise a majority of the accepted entry's members must take part in the new entry. They must
  // still have the same disks, unless an operator has forced the new entry.
  return 2 * (next.is_forced() ? same_name : same_disk) > member_count;
}

// -- diagnostics ----------------------------------------------------------------------------------

namespace {

std::string join_node_names(const std::vector<initial_node>& nodes) {
  std::string out;
  for (const auto& node : nodes)
    out += (out.empty() ? "" : ", ") + node.name;
  return out;
}

std::string format_initial_nodes(const std::vector<initial_node>& nodes) {
  std::string out;
  for (const auto& node : nodes)
    out += (out.empty() ? "" : ",") + node.name + '=' + node.address;
  return out;
}

} // namespace

/// Returns an error that names the option in which `other` differs from this node, or `errc::none`.
error bootstrapper::config_mismatch(const peer_state& other) const {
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
    return differs("was started with --initial-nodes " + format_initial_nodes(peer_config.nodes)
                   + ", and this node with " + format_initial_nodes(config_.nodes)
                   + ": the bootstrap waits until all lists are equal.");
  return differs(
    "was started with another --initial-policy: the bootstrap waits until all policies are equal.");
}

std::vector<initial_node> bootstrapper::unresponsive_nodes() const {
  std::vector<initial_node> out;
  for (const auto& node : config_.nodes) {
    const auto known = peers_.find(node.name);
    if (node.name != self_.name && (known == peers_.end() || !is_responsive(known->second)))
      out.push_back(node);
  }
  return out;
}

std::string bootstrapper::describe_unresponsive_nodes() const {
  const auto silent = unresponsive_nodes();
  return silent.empty() ? std::string{}
                        : format_initial_nodes(silent)
                            + (silent.size() > 1 ? " haven't responded." : " hasn't responded.");
}

error bootstrapper::wait_reason() const {
  if (cluster_ || (!has_initial_node_list() && !accepted_entry_))
    return {};
  if (!has_initial_node_list())
    return make_error(
      errc::initial_nodes_differ,
      "This node has agreed to bootstrap a cluster with the other --initial-nodes: start it with "
      "that list, or in an empty directory.");
  for (const auto& [name, other] : peers_)
    if (is_initial_node(name) && other.status.cluster)
      return {}; // This node registers with the existing cluster.
  for (const auto& [name, other] : peers_)
    if (!other.status.cluster)
      if (auto reason = config_mismatch(other); reason.code != errc::none)
        return reason;
  const auto prefix = join_node_names(config_.nodes) + " bootstrap the cluster together. ";
  if (const auto reason = describe_unresponsive_nodes(); !reason.empty())
    return make_error(errc::initial_nodes_missing, prefix + reason);
  return make_error(errc::initial_nodes_missing, prefix + "The bootstrap is in progress.");
}

} // namespace quorate::membership
