#include "runtime/driver/restored/restoration.hpp"

#include "runtime/base/succession.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::driver {

namespace {

/// A process that wasn't awake for longer couldn't hear anybody.
constexpr std::uint64_t asleep_ms_min = 4 * restoration::ask_every_ms;

/// Addresses that a sentence names; it is read by people.
constexpr std::size_t addresses_named_max = 9;

} // namespace

restoration::restoration(const fingerprint& own, std::uint64_t backup,
                         const std::vector<std::string>& addresses, std::uint64_t now_ms)
  : own_(own),
    backup_(backup),
    ticked_ms_(now_ms),
    ask_ms_(now_ms) {
  for (const auto& address : addresses)
    contacts_[address].until_ms = now_ms + patience_ms;
}

// -- events ---------------------------------------------------------------------------------------

std::vector<std::string> restoration::tick(std::uint64_t now_ms) {
  const auto since_ms = now_ms - std::exchange(ticked_ms_, now_ms);
  if (since_ms > asleep_ms_min)
    for (auto& [address, contact] : contacts_)
      contact.until_ms += since_ms;
  if (now_ms < ask_ms_)
    return {};
  ask_ms_ = now_ms + ask_every_ms;
  std::vector<std::string> out;
  out.reserve(contacts_.size());
  for (const auto& [address, contact] : contacts_)
    out.push_back(address);
  return out;
}

/// Null: more than those of a few lists have spoken.
restoration::contact* restoration::contact_at(const std::string& address) {
  const auto found = contacts_.find(address);
  if (found != contacts_.end())
    return &found->second;
  return others_++ < others_max ? &contacts_[address] : nullptr;
}

/// A node may answer from another address than the one it was asked at.
void restoration::on_answer(const std::string& from, const discover_reply& answer,
                            std::uint64_t now_ms) {
  auto* known = answer.cluster == own_ ? nullptr : contact_at(from);
  if (known == nullptr)
    return; // A copy of this storage is noticed otherwise.
  auto& contact = *known;
  contact.until_ms = now_ms + patience_ms;
  if (!answer.cluster && !answer.cluster_name.empty())
    return; // It is founding a cluster, and tells more when that is done.
  contact.answered_ms = now_ms;
  contact.cluster = answer.cluster;
  contact.cluster_name = answer.cluster_name;
}

void restoration::asked_by(const std::string& from, std::uint64_t now_ms) {
  auto* x = contact_at(from);
  if (x == nullptr || std::exchange(x->has_asked, true))
    return; // Once: nobody holds this node up by questions alone.
  x->until_ms = now_ms + patience_ms;
  ask_ms_ = std::min(ask_ms_, now_ms);
}

void restoration::refused_by(const std::string& address, const error& why) {
  const auto found = contacts_.find(address);
  if (found == contacts_.end())
    return;
  if (why.code == errc::cluster_name_differs || why.code == errc::foreign_cluster)
    found->second.refusal = why.message;
  else if (why.code == errc::invalid_argument) // This node itself, by another name; or no node.
    found->second.until_ms = 0;
}

// -- what comes of them ---------------------------------------------------------------------------

/// Of several clusters that may begin, the one with the lowest fingerprint does.
bool restoration::goes_first(const contact& x) const noexcept {
  return x.cluster && std::tie(x.cluster.high, x.cluster.low) < std::tie(own_.high, own_.low);
}

restoration::verdict restoration::decide(std::uint64_t now_ms) const {
  verdict out{decision::begin, {}, {}};
  for (const auto& [address, contact] : contacts_) {
    const bool has_begun = contact.cluster && !contact.cluster_name.empty();
    if (!contact.refusal.empty()
        || (has_begun && !base::is_restored_from(contact.cluster, backup_)))
      return {decision::refuse, address, refusal_for(address, contact)};
    if (has_begun)
      out = {decision::join, address, {}};
    const bool has_answered = contact.answered_ms != 0
                              && now_ms - contact.answered_ms <= answer_valid_ms;
    if (out.what == decision::begin && now_ms < contact.until_ms
        && (!has_answered || goes_first(contact)))
      out.what = decision::wait;
  }
  return out;
}

error restoration::refusal_for(const std::string& address, const contact& x) const {
  const auto lives = x.refusal.empty() ? address + " belongs to cluster " + x.cluster_name + " ("
                                           + to_string(x.cluster) + "), which is running. "
                                       : "Another cluster is running. " + x.refusal + ' ';
  return make_error(
    errc::restored_beside_cluster,
    lives + "This node was restored from a backup as the first node of cluster " + to_string(own_)
      + ", and both clusters would accept writes. To keep the running cluster, start this node "
        "on an empty data directory: it joins. To replace the running cluster, stop all its "
        "nodes permanently, and restart this node. For a test copy, start this node without that "
        "cluster's addresses in --initial-nodes and --seeds.");
}

error restoration::waits_for() const {
  std::string silent;
  std::size_t named = 0;
  for (const auto& [address, contact] : contacts_) {
    if (goes_first(contact))
      return make_error(errc::no_leader,
                        "This node was restored from a backup, and so was the node at " + address
                          + ", whose cluster starts first.");
    if (contact.answered_ms == 0 && named++ < addresses_named_max)
      silent += (silent.empty() ? "" : ", ") + address;
  }
  return make_error(
    errc::no_leader,
    "This node was restored from a backup. Its cluster starts once no other cluster is "
    "found at the configured addresses"
      + (silent.empty() ? "." : ": " + silent + " may still respond."));
}

} // namespace quorate::driver
