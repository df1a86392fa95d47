#include "runtime/membership/bootstrapper.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/plan.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate::membership {

namespace {

/// Backoff between status queries: short at first, growing to a second while a node is missing.
constexpr std::uint64_t query_backoff_ms_min = 50;
constexpr std::uint64_t query_backoff_ms_max = 1'000;
/// A node that hasn't responded for this long counts as missing.
constexpr std::uint64_t contact_timeout_ms = 3 * query_backoff_ms_max;
/// Responsive members that haven't accepted an entry after this long never will, because they are
/// bound to another entry.
constexpr std::uint64_t accept_timeout_ms = 5 * query_backoff_ms_max;
/// Maximum number of tracked nodes: enough for two different lists.
constexpr std::size_t contacts_max = std::size_t{2} * limits::members_max;

} // namespace

bootstrapper::bootstrapper(bootstrap_config config, initial_member self,
                           const storage::recovered& disk, base::random rng, std::uint64_t now_ms)
  : config_(std::move(config)),
    self_(std::move(self)),
    rng_(rng),
    now_ms_(now_ms),
    accepted_ms_(now_ms) {
  const bool registered = disk.identity && disk.identity->id;
  if (registered)
    cluster_ = disk.identity->cluster;
  else
    attempt_ = highest_attempt_ = disk.state.current_term;
  if (disk.entries.empty() || disk.entries.front().index != log_index{1})
    return;
  const auto& first = disk.entries.front();
  auto found = decode_bootstrap_entry(first.entry_term, first.payload);
  if (found && (!registered || found->cluster() == cluster_))
    accepted_ = std::move(*found);
}

// -- events ---------------------------------------------------------------------------------------

void bootstrapper::tick(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (now_ms_ < due_ms())
    return;
  proceed();
  query_all();
  backoff_ms_ = base::backoff{query_backoff_ms_min, query_backoff_ms_max}.next_delay_ms(
    backoff_ms_);
  next_query_ms_ = now_ms_ + backoff_ms_;
}

void bootstrapper::on(const std::string& from, const founder_word& m) {
  if (m.self.storage == self_.storage || !record_status(from, m))
    return;
  if (m.wants_reply)
    send_reply(from, m);
  proceed();
}

void bootstrapper::on(const std::string& from, first_entry& m) {
  if (m.sender.self.storage == self_.storage || !record_status(from, m.sender))
    return;
  if (cluster_ && !m.decided)
    send_reply(from, m.sender);
  if (cluster_ || write_)
    return;
  auto next = decode_bootstrap_entry(m.attempt, std::move(m.change));
  const auto* local_row = next ? next->find(self_.storage) : nullptr;
  const bool is_new = !accepted_ || (next && accepted_->cluster() != next->cluster());
  const bool is_named = local_row != nullptr && local_row->name == self_.name;
  if (is_named && m.decided) {
    // A different accepted entry that includes the sender can never be decided, because the sender
    // already has another log.
    if (!accepted_ || !is_new || accepted_->find(m.sender.self.storage) != nullptr)
      write(bootstrap_write::kind::decide, std::move(*next));
  } else if (is_named && is_new && is_valid_proposal(*next, m.sender) && may_supersede(*next)) {
    write(bootstrap_write::kind::accept, std::move(*next));
  } else {
    send(from, local_status(false));
  }
}

void bootstrapper::written() {
  QUORATE_CHECK(write_ && write_in_flight_);
  auto done = std::move(*write_);
  write_.reset();
  write_in_flight_ = false;
  if (done.action == bootstrap_write::kind::abandon) {
    accepted_.reset();
    return proceed();
  }
  accepted_ = std::move(done.entry);
  if (done.action == bootstrap_write::kind::accept) {
    accepted_ms_ = now_ms_;
    attempt_ = std::max(attempt_, accepted_->attempt);
    highest_attempt_ = std::max(highest_attempt_, attempt_);
    // The proposer waits until all members have reported their acceptance.
    for (const auto& member : accepted_->members())
      if (member.storage != self_.storage)
        is_proposer() ? send_first_entry(address_of(member), false)
                      : send(address_of(member), local_status(false));
    return proceed();
  }
  cluster_ = accepted_->cluster();
  if (!is_proposer())
    // The proposer waits for a majority to start.
    return send(address_of(accepted_->proposer()), local_status(false));
  for (const auto& member : accepted_->members())
    if (member.storage != self_.storage)
      send_first_entry(address_of(member), true);
}

void bootstrapper::joined(const fingerprint& cluster) {
  QUORATE_CHECK(!has_undecided_entry());
  cluster_ = cluster;
}

result<void> bootstrapper::force() {
  QUORATE_CHECK(has_list() && !cluster_);
  std::size_t reachable = 1;
  for (const auto& [name, other] : contacts_) {
    if (!is_responsive(other))
      continue;
    if (other.status.cluster)
      return make_error(errc::peer_has_cluster,
                        name + " at " + other.address
                          + " belongs to a cluster, and this node joins it.");
    if (auto reason = config_mismatch(other); reason.code != errc::none)
      return reason;
    reachable += is_listed(name) ? 1 : 0;
  }
  if (2 * reachable <= config_.nodes.size())
    return make_error(errc::initial_nodes_missing,
                      std::to_string(reachable) + " of " + std::to_string(config_.nodes.size())
                        + " initial nodes are reachable, and a majority is needed. "
                        + describe_missing());
  forced_ = true;
  proceed();
  return {};
}

bool bootstrapper::may_lead() const {
  if (!cluster_ || !is_proposer())
    return false;
  const auto& members = accepted_->members();
  const auto begun = std::count_if(members.begin(), members.end(), [this](const auto& member) {
    const auto known = contacts_.find(member.name);
    return member.storage == self_.storage
           || (known != contacts_.end() && known->second.status.self.storage == member.storage
               && known->second.status.cluster == cluster_);
  });
  return 2 * static_cast<std::size_t>(begun) > members.size();
}

// -- outputs --------------------------------------------------------------------------------------

std::vector<bootstrapper::outgoing_message> bootstrapper::take_messages() {
  return std::exchange(outgoing_, {});
}

const bootstrap_write* bootstrapper::take_write() {
  return write_ && !std::exchange(write_in_flight_, true) ? &*write_ : nullptr;
}

std::uint64_t bootstrapper::due_ms() const noexcept {
  return cluster_ || (!has_list() && !accepted_) ? std::numeric_limits<std::uint64_t>::max()
                                                 : next_query_ms_;
}

// -- messages -------------------------------------------------------------------------------------

/// Records a node's status. Returns false if the message is stale or too many nodes are tracked.
bool bootstrapper::record_status(const std::string& from, const founder_word& m) {
  highest_attempt_ = std::max(highest_attempt_, m.attempt);
  const auto known = contacts_.find(m.self.name);
  if (known == contacts_.end() && contacts_.size() >= contacts_max)
    return false;
  if (known != contacts_.end() && known->second.status.self.storage == m.self.storage) {
    const auto& last = known->second.status;
    if (m.self.boot.counter < last.self.boot.counter
        || (!m.cluster && (last.cluster || m.attempt < last.attempt)))
      return false;
  }
  contacts_[m.self.name] = {m, from, now_ms_};
  return true;
}

bool bootstrapper::is_responsive(const contact& peer) const noexcept {
  return now_ms_ - peer.last_contact_ms <= contact_timeout_ms;
}

founder_word bootstrapper::local_status(bool wants_reply) const {
  founder_word out;
  out.config = config_;
  out.self = self_;
  out.wants_reply = wants_reply;
  out.attempt = attempt_;
  out.cluster = cluster_;
  if (!cluster_ && accepted_)
    out.accepted = accepted_->cluster();
  return out;
}

/// Replies with the first entry if the sender is a member that still needs it, and otherwise with
/// this node's status.
void bootstrapper::send_reply(const std::string& from, const founder_word& m) {
  const bool is_member = !m.cluster && accepted_ && accepted_->find(m.self.storage) != nullptr;
  if (is_member && (cluster_ || (is_proposer() && !has_accepted(m.self.name))))
    send_first_entry(from, static_cast<bool>(cluster_));
  else
    send(from, local_status(false));
}

void bootstrapper::send(std::string to, node_message message) {
  outgoing_.push_back({std::move(to), std::move(message)});
}

void bootstrapper::send_first_entry(std::string to, bool decided) {
  send(std::move(to),
       first_entry{local_status(!decided), accepted_->attempt, accepted_->change, decided});
}

std::string bootstrapper::address_of(const node_record& member) const {
  const auto known = contacts_.find(member.name);
  return known != contacts_.end() ? known->second.address : member.address;
}

void bootstrapper::query_all() {
  std::map<std::string, std::string> recipients;
  if (accepted_)
    for (const auto& member : accepted_->members())
      recipients[member.name] = address_of(member);
  for (const auto& node : config_.nodes) {
    const auto known = contacts_.find(node.name);
    recipients[node.name] = known != contacts_.end() && is_responsive(known->second)
                              ? known->second.address
                              : node.address;
  }
  recipients.erase(self_.name);
  for (const auto& [name, address] : recipients) {
    if (is_proposer() && accepted_->find_name(name) != nullptr && !has_accepted(name))
      send_first_entry(address, false);
    else
      send(address, local_status(true));
  }
}

// -- decisions ------------------------------------------------------------------------------------

void bootstrapper::proceed() {
  if (cluster_ || write_ || adopt_peer_outcome() || decide())
    return;
  if (has_list() && (config_.nodes.front().name == self_.name || forced_))
    propose();
  if (!write_ && is_proposer() && should_abandon())
    write(bootstrap_write::kind::abandon, *accepted_); // Nodes that have accepted the entry may
                                                       // then accept another one.
}

/// Decides or abandons the accepted entry if another node's cluster shows its outcome. Returns
/// whether a write was started.
bool bootstrapper::adopt_peer_outcome() {
  if (!accepted_)
    return false;
  bool peer_has_cluster = false;
  for (const auto& [name, other] : contacts_) {
    peer_has_cluster |= static_cast<bool>(other.status.cluster);
    const bool is_decided = other.status.cluster == accepted_->cluster();
    if (other.status.cluster
        && (is_decided || accepted_->find(other.status.self.storage) != nullptr)) {
      write(is_decided ? bootstrap_write::kind::decide : bootstrap_write::kind::abandon,
            *accepted_);
      return true;
    }
  }
  // Abandon the entry if another cluster exists and either the proposer has abandoned the entry, or
  // the proposer's disk is lost and no other member has started a log with the entry.
  const auto& members = accepted_->members();
  const auto is_lost = [this](const node_record& member) {
    const auto known = contacts_.find(member.name);
    return known != contacts_.end() && known->second.status.self.storage != member.storage;
  };
  const bool left_behind = peer_has_cluster
                           && (proposer_has_abandoned()
                               || (is_lost(accepted_->proposer())
                                   && std::all_of(members.begin(), members.end(),
                                                  [this](const auto& member) {
                                                    return member.storage == self_.storage
                                                           || contacts_.count(member.name) != 0;
                                                  })));
  if (left_behind)
    write(bootstrap_write::kind::abandon, *accepted_);
  return left_behind;
}

/// On the proposer, decides the entry once all members have stored it. No node starts its log
/// earlier.
bool bootstrapper::decide() {
  if (!is_proposer())
    return false;
  const auto& members = accepted_->members();
  const auto count = static_cast<std::size_t>(
    std::count_if(members.begin(), members.end(), [this](const node_record& member) {
      return member.storage == self_.storage || has_accepted(member.name);
    }));
  if (count < members.size()
      && !(mutated(mutant::founded_by_a_majority) && 2 * count > members.size()))
    return false;
  write(bootstrap_write::kind::decide, *accepted_);
  return true;
}

/// Returns whether this node proposed the accepted entry, and is therefore responsible for deciding
/// it.
bool bootstrapper::is_proposer() const noexcept {
  return accepted_ && accepted_->proposer().storage == self_.storage;
}

bool bootstrapper::has_accepted(const std::string& name) const {
  const auto known = contacts_.find(name);
  const auto* member = accepted_->find_name(name);
  return known != contacts_.end() && known->second.status.self.storage == member->storage
         && known->second.status.accepted == accepted_->cluster();
}

/// Returns whether the accepted entry can no longer be decided, or an operator has chosen not to
/// wait for it.
bool bootstrapper::should_abandon() const {
  const auto& last = *accepted_;
  const bool waited = is_proposer() && now_ms_ - accepted_ms_ > accept_timeout_ms
                      && missing().empty();
  const auto cannot_accept = [&](const node_record& member) {
    if (member.storage == self_.storage)
      return false;
    const auto known = contacts_.find(member.name);
    if (known == contacts_.end() || !is_responsive(known->second))
      return forced_;
    const auto& status = known->second.status;
    return status.self.storage != member.storage
           || (status.accepted != last.cluster() && status.attempt >= last.attempt);
  };
  return waited || !entry_matches_config(last)
         || std::any_of(last.members().begin(), last.members().end(), cannot_accept);
}

void bootstrapper::propose() {
  if (accepted_ && !should_abandon())
    return;
  const auto members = participants();
  if (members.empty())
    return;
  const fingerprint cluster{rng_.next(), rng_.next() | 1};
  const auto change = make_provision({cluster, config_.cluster_name}, members, config_.policy,
                                     forced_);
  if (!change)
    return;
  bootstrap_entry next{quorate::term{highest_attempt_.value + 1},
                       shared_bytes{base::encode(*change)}, *change};
  if (may_supersede(next))
    write(bootstrap_write::kind::accept, std::move(next));
}

void bootstrapper::write(bootstrap_write::kind action, bootstrap_entry entry) {
  QUORATE_CHECK(!write_ && !cluster_);
  const auto* local_row = entry.find(self_.storage);
  const auto id = local_row != nullptr ? local_row->id : node_id{};
  write_ = bootstrap_write{action, std::move(entry), id};
}

} // namespace quorate::membership
