// What founders agree to, and what they say of it to people.
#include "runtime/base/mutants.hpp"
#include "runtime/membership/founders.hpp"

#include <algorithm>

namespace quorate::membership {

/// The nodes with which this one can found a cluster now, itself first; empty: they are too few.
std::vector<founder> founders::participants() const {
  std::vector<founder> out{self_};
  for (const auto& node : wants_.nodes) {
    const auto known = contacts_.find(node.name);
    if (known == contacts_.end() || (forced_ && !answers(known->second)))
      continue;
    if (known->second.word.cluster)
      return {}; // There is a cluster already, and this node registers there.
    if (difference(known->second).code == errc::none)
      out.push_back(known->second.word.self);
  }
  const bool enough = forced_ || mutated(mutant::founded_by_a_majority)
                        ? 2 * out.size() > wants_.nodes.size()
                        : out.size() == wants_.nodes.size();
  return enough ? out : std::vector<founder>{};
}

bool founders::agrees(const charter& theirs) const noexcept {
  return theirs.cluster_name == wants_.cluster_name && theirs.nodes == wants_.nodes
         && theirs.policy == wants_.policy;
}

bool founders::names(const std::string& name) const noexcept {
  return std::any_of(wants_.nodes.begin(), wants_.nodes.end(),
                     [&](const initial_node& node) { return node.name == name; });
}

/// Whether that is what this node's list wants.
bool founders::fits(const agreement& next) const {
  const auto& members = next.members();
  const bool all_named = std::all_of(members.begin(), members.end(),
                                     [this](const auto& member) { return names(member.name); });
  const bool enough = next.forced() || mutated(mutant::founded_by_a_majority)
                        ? 2 * members.size() > wants_.nodes.size()
                        : members.size() == wants_.nodes.size()
                            && members.front().name == wants_.nodes.front().name;
  return all_named && enough && next.content.identity->name == wants_.cluster_name
         && *next.content.policy == wants_.policy;
}

/// Whether the other node may propose that, and this one agrees.
bool founders::check(const agreement& next, const founder_word& by) const {
  return next.attempt > attempt_ && next.proposer().storage == by.self.storage && agrees(by.wants)
         && fits(next);
}

/// Whether the proposer of the entry that this node has accepted said that it has another in mind,
/// or none.
bool founders::is_given_up() const {
  const auto& by = accepted_->proposer();
  const auto known = contacts_.find(by.name);
  if (known == contacts_.end() || known->second.word.self.storage != by.storage)
    return false;
  const auto& word = known->second.word;
  return word.attempt >= accepted_->attempt && word.accepted != accepted_->cluster()
         && !word.cluster;
}

/// Whether the entry that this node has accepted may give way to that one: it doesn't count
/// anywhere, and won't.
bool founders::may_leave(const agreement& next) const {
  if (!accepted_)
    return true;
  // Only its proposer makes it count, and that one has something else in mind by now.
  const auto& last = accepted_->proposer();
  if (last.storage == self_.storage || last.storage == next.proposer().storage || is_given_up())
    return true;
  // Or its proposer's disk is lost. Whoever is a member of the new one has no log.
  std::size_t asked = 0;
  std::size_t same_disk = 0;
  for (const auto& member : accepted_->members()) {
    asked += next.find_name(member.name) != nullptr ? 1 : 0;
    same_disk += next.find(member.storage) != nullptr ? 1 : 0;
  }
  const auto all = accepted_->members().size();
  if (asked == all && (!accepted_->forced() || next.find(last.storage) == nullptr))
    return true;
  if (accepted_->forced())
    return mutated(mutant::forced_founding_given_up);
  // Too few are left that could have made it count; or an operator says so of them.
  return 2 * (next.forced() ? asked : same_disk) > all;
}

// -- for people -----------------------------------------------------------------------------------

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

/// Says in which option the other node differs from this one; `none`: in none.
error founders::difference(const contact& other) const {
  const auto& theirs = other.word.wants;
  const auto differs = [&](const std::string& text) {
    return make_error(errc::initial_nodes_differ,
                      other.word.self.name + " at " + other.address + ' ' + text);
  };
  if (agrees(theirs))
    return {};
  if (theirs.nodes.empty())
    return differs("was started without --initial-nodes.");
  if (!(theirs.nodes == wants_.nodes))
    return differs("was started with --initial-nodes " + text_of(theirs.nodes)
                   + ", and this node with " + text_of(wants_.nodes)
                   + ": the bootstrap waits until all lists are equal.");
  return differs(
    "was started with another --initial-policy: the bootstrap waits until all policies are equal.");
}

std::vector<initial_node> founders::missing() const {
  std::vector<initial_node> out;
  for (const auto& node : wants_.nodes) {
    const auto known = contacts_.find(node.name);
    if (node.name != self_.name && (known == contacts_.end() || !answers(known->second)))
      out.push_back(node);
  }
  return out;
}

std::string founders::silence() const {
  const auto silent = missing();
  return silent.empty()
           ? std::string{}
           : text_of(silent) + (silent.size() > 1 ? " haven't responded." : " hasn't responded.");
}

error founders::waits_for() const {
  if (cluster_ || (!has_list() && !accepted_))
    return {};
  if (!has_list())
    return make_error(
      errc::initial_nodes_differ,
      "This node has agreed to bootstrap a cluster with the other --initial-nodes: start it with "
      "that list, or in an empty directory.");
  for (const auto& [name, other] : contacts_)
    if (names(name) && other.word.cluster)
      return {}; // This node registers there.
  for (const auto& [name, other] : contacts_)
    if (!other.word.cluster)
      if (auto reason = difference(other); reason.code != errc::none)
        return reason;
  const auto all = names_of(wants_.nodes) + " bootstrap the cluster together. ";
  if (const auto reason = silence(); !reason.empty())
    return make_error(errc::initial_nodes_missing, all + reason);
  return make_error(errc::initial_nodes_missing, all + "The bootstrap is in progress.");
}

} // namespace quorate::membership
