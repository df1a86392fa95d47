#include "runtime/driver/health/wait_reason.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

constexpr int weight_max = 4;

/// Of several reasons, the one that says most of what is to be done.
int weight_of(errc code) {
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
    return weight_max;
  }
}

/// What the other node said, as somebody would tell it.
std::string told(const std::string& address, const error& refusal) {
  if (refusal.code == errc::unprovisioned)
    return address + " belongs to no cluster";
  if (refusal.code == errc::no_leader)
    return address + " knows no leader";
  return address + " refuses: " + refusal.message;
}

/// Whether a refusal says more than to ask somebody else, whose own answer counts.
bool is_news(const error& refusal) {
  return refusal.code != errc::none && refusal.code != errc::not_leader;
}

void add_sentence(std::string& to, const std::string& next) {
  if (!to.empty())
    to += ' ';
  to += next;
  if (!next.empty() && next.back() != '.')
    to += '.';
}

std::string unreached(const std::string& name, const std::string& address) {
  return name + " at " + address + " hasn't been reached yet";
}

} // namespace

bool wait_reason::concerns(const node_mail& mail) noexcept {
  return std::holds_alternative<membership::register_reply>(mail.message)
         || std::holds_alternative<membership::join_reply>(mail.message);
}

void wait_reason::observe(const node_mail& mail) {
  const error* refusal = nullptr;
  if (const auto* x = std::get_if<membership::register_reply>(&mail.message))
    refusal = &x->refusal;
  else if (const auto* y = std::get_if<membership::join_reply>(&mail.message))
    refusal = &y->refusal;
  if (refusal == nullptr || (answers_.size() >= answers_max && answers_.count(mail.from) == 0))
    return;
  answers_[mail.from] = *refusal;
}

error wait_reason::why(const driver& node, const options& from, const connections& links) const {
  if (node.halted().code != errc::none || node.stopping())
    return {};
  if (node.restoring() != nullptr)
    return node.restoring()->waits_for();
  if (!node.identity().id)
    return unregistered(node, from, links);
  if (node.leader())
    return {};
  return node.consensus() != nullptr ? leaderless(node, links) : out_of_touch(node, from, links);
}

error wait_reason::unregistered(const driver& node, const options& from,
                                const connections& links) const {
  if (auto out = node.founders().waits_for(); out.code != errc::none) {
    for (const auto& missing : node.founders().missing())
      if (const auto link = links.find(missing.address); link != links.end())
        add_sentence(out.message, link->second.message);
    return out;
  }
  std::vector<std::string> whom;
  for (const auto& seed : from.seeds)
    if (seed != from.address)
      whom.push_back(seed);
  if (whom.empty())
    return make_error(
      errc::unprovisioned,
      "The node belongs to no cluster, and has no seeds: bootstrap a cluster on it, or "
      "give it seeds.");
  auto out = ask_each(whom, links);
  out.message = "The node isn't registered yet. " + out.message;
  if (out.code == errc::unprovisioned)
    add_sentence(out.message, "Bootstrap a cluster on one of them");
  return out;
}

error wait_reason::out_of_touch(const driver& node, const options& from,
                                const connections& links) const {
  std::vector<std::string> whom;
  for (const auto& row : node.known().members)
    whom.push_back(row.address);
  for (const auto& seed : from.seeds)
    if (std::find(whom.begin(), whom.end(), seed) == whom.end())
      whom.push_back(seed);
  whom.erase(std::remove(whom.begin(), whom.end(), from.address), whom.end());
  auto out = ask_each(whom, links);
  out.message = "The node is registered, but can't reach a leader. " + out.message;
  return out;
}

/// A majority of the voters has to be reached, this node included.
error wait_reason::leaderless(const driver& node, const connections& links) const {
  const auto& voters = node.consensus()->active_config().voters;
  std::string others;
  std::size_t there = 0;
  std::size_t named = 0;
  for (const auto& voter : voters) {
    if (voter.id == node.identity().id) {
      ++there;
      continue;
    }
    const auto* row = node.state()->nodes().find(voter.id);
    const auto address = row != nullptr ? row->address : std::string{};
    const auto link = links.find(address);
    const bool connected = link != links.end() && link->second.code == errc::none;
    there += connected ? 1 : 0;
    if (named++ >= named_max)
      continue;
    const auto name = row != nullptr ? row->name : to_string(voter.id);
    add_sentence(others, connected             ? name + " is connected"
                         : link == links.end() ? unreached(name, address)
                                               : name + " at " + link->second.message);
  }
  const auto needed = voters.size() / 2 + 1;
  std::string out = "There is no leader. An election needs " + std::to_string(needed) + " of "
                    + std::to_string(voters.size()) + " members, and "
                    + (there >= needed
                         ? "enough are reachable, but the election hasn't finished yet."
                         : std::to_string(there) + " can be reached from this node.");
  add_sentence(out, others);
  return make_error(errc::no_leader, std::move(out));
}

/// What each of them said, or why it can't say anything; what matters most first.
error wait_reason::ask_each(const std::vector<std::string>& whom, const connections& links) const {
  std::vector<error> found;
  std::vector<error> untried;
  auto left = answers_;
  for (const auto& address : whom) {
    const auto link = links.find(address);
    const auto answer = left.find(address);
    if (link != links.end() && link->second.code != errc::none)
      found.push_back(link->second);
    else if (answer != left.end() && is_news(answer->second))
      found.push_back(make_error(answer->second.code, told(address, answer->second)));
    else if (link == links.end() && answer == left.end())
      untried.push_back(make_error(errc::unreachable, address + " hasn't been reached yet"));
    left.erase(address);
  }
  // Those that were pointed to, or that go by another address than the one they were asked at.
  for (const auto& [address, refusal] : left)
    if (is_news(refusal))
      found.push_back(make_error(refusal.code, told(address, refusal)));
  // Who decides has been found, so nobody else has to be asked.
  const bool decided = std::any_of(found.begin(), found.end(),
                                   [](const error& x) { return weight_of(x.code) == weight_max; });
  if (!decided)
    found.insert(found.end(), untried.begin(), untried.end());
  if (found.empty())
    return make_error(errc::no_leader, "The contacted nodes haven't responded yet.");
  std::stable_sort(found.begin(), found.end(), [](const error& a, const error& b) {
    return weight_of(a.code) > weight_of(b.code);
  });
  error out;
  out.code = found.front().code;
  for (std::size_t i = 0; i < found.size() && i < named_max; ++i)
    add_sentence(out.message, found[i].message);
  return out;
}

} // namespace quorate::driver
