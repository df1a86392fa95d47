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
/// How long the proposer waits for responsive members to accept its first log entry. After this
/// time, the proposer assumes that they have accepted a competing entry.
constexpr std::uint64_t accept_timeout_ms = 5 * query_backoff_ms_max;
/// Maximum number of peers whose status is tracked: enough even if the nodes were configured with
/// two different lists of initial nodes.
constexpr std::size_t tracked_peers_max = std::size_t{2} * limits::members_max;

} // namespace

bootstrapper::bootstrapper(bootstrap_config config, initial_member self,
                           const storage::recovered& disk, base::random rng, std::uint64_t now_ms)
  : config_(std::move(config)),
    self_(std::move(self)),
    rng_(rng),
    now_ms_(now_ms),
    entry_accepted_at_ms_(now_ms) {
  const bool registered = disk.identity && disk.identity->id;
  if (registered)
    cluster_ = disk.identity->cluster;
  else
    last_accepted_attempt_ = highest_seen_attempt_ = disk.state.current_term;
  if (disk.entries.empty() || disk.entries.front().index != log_index{1})
    return;
  const auto& first = disk.entries.front();
  auto found = decode_bootstrap_entry(first.entry_term, first.payload);
  if (found && (!registered || found->cluster() == cluster_))
    accepted_entry_ = std::move(*found);
}

// -- events ---------------------------------------------------------------------------------------

void bootstrapper::tick(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (now_ms_ < next_tick_ms())
    return;
  advance_bootstrap();
  query_all_peers();
  backoff_ms_ = base::backoff{query_backoff_ms_min, query_backoff_ms_max}.next_delay_ms(
    backoff_ms_);
  next_query_ms_ = now_ms_ + backoff_ms_;
}

void bootstrapper::on(const std::string& from, const founder_word& m) {
  if (m.self.storage == self_.storage || !record_peer_status(from, m))
    return;
  if (m.wants_reply)
    send_reply(from, m);
  advance_bootstrap();
}

void bootstrapper::on(const std::string& from, first_entry& m) {
  if (m.sender.self.storage == self_.storage || !record_peer_status(from, m.sender))
    return;
  if (cluster_ && !m.is_decided)
    send_reply(from, m.sender);
  if (cluster_ || pending_write_)
    return;
  auto next = decode_bootstrap_entry(m.attempt_term, std::move(m.encoded_delta));
  const auto* local_row = next ? next->find_by_storage_id(self_.storage) : nullptr;
  const bool is_new = !accepted_entry_ || (next && accepted_entry_->cluster() != next->cluster());
  const bool is_named = local_row != nullptr && local_row->name == self_.name;
  if (is_named && m.is_decided) {
    // Adopt the decided entry. It may replace a different accepted entry only if the sender is a
    // member of that entry, which then can never be decided.
    if (!accepted_entry_ || !is_new
        || accepted_entry_->find_by_storage_id(m.sender.self.storage) != nullptr)
      schedule_write(bootstrap_write::kind::decide, std::move(*next));
  } else if (is_named && is_new && is_valid_proposal(*next, m.sender)
             && may_replace_accepted_entry(*next)) {
    schedule_write(bootstrap_write::kind::accept, std::move(*next));
  } else {
    send(from, local_status(false));
  }
}

void bootstrapper::on_write_durable() {
  QUORATE_CHECK(pending_write_ && write_in_flight_);
  auto done = std::move(*pending_write_);
  pending_write_.reset();
  write_in_flight_ = false;
  if (done.action == bootstrap_write::kind::abandon) {
    accepted_entry_.reset();
    return advance_bootstrap();
  }
  accepted_entry_ = std::move(done.entry);
  if (done.action == bootstrap_write::kind::accept) {
    entry_accepted_at_ms_ = now_ms_;
    last_accepted_attempt_ = std::max(last_accepted_attempt_, accepted_entry_->attempt_term);
    highest_seen_attempt_ = std::max(highest_seen_attempt_, last_accepted_attempt_);
    // The proposer sends the entry to all members. Other nodes report their acceptance, for which
    // the proposer waits.
    for (const auto& member : accepted_entry_->members())
      if (member.storage != self_.storage)
        is_proposer() ? send_first_entry(address_of(member), false)
                      : send(address_of(member), local_status(false));
    return advance_bootstrap();
  }
  cluster_ = accepted_entry_->cluster();
  if (!is_proposer())
    // Notify the proposer, which waits until a majority of the members have started their logs.
    return send(address_of(accepted_entry_->proposer()), local_status(false));
  for (const auto& member : accepted_entry_->members())
    if (member.storage != self_.storage)
      send_first_entry(address_of(member), true);
}

void bootstrapper::on_joined_cluster(const fingerprint& cluster) {
  QUORATE_CHECK(!has_undecided_entry());
  cluster_ = cluster;
}

result<void> bootstrapper::force_bootstrap() {
  QUORATE_CHECK(has_initial_node_list() && !cluster_);
  std::size_t reachable = 1;
  for (const auto& [name, other] : peers_) {
    if (!is_responsive(other))
      continue;
    if (other.status.cluster)
      return make_error(errc::peer_has_cluster,
                        name + " at " + other.address
                          + " belongs to a cluster, and this node joins it.");
    if (auto reason = config_mismatch(other); reason.code != errc::none)
      return reason;
    reachable += is_initial_node(name) ? 1 : 0;
  }
  if (2 * reachable <= config_.nodes.size())
    return make_error(errc::initial_nodes_missing,
                      std::to_string(reachable) + " of " + std::to_string(config_.nodes.size())
                        + " initial nodes are reachable, and a majority is needed. "
                        + describe_unresponsive_nodes());
  is_bootstrap_forced_ = true;
  advance_bootstrap();
  return {};
}

bool bootstrapper::may_start_first_election() const {
  if (!cluster_ || !is_proposer())
    return false;
  const auto& members = accepted_entry_->members();
  const auto begun = std::count_if(members.begin(), members.end(), [this](const auto& member) {
    const auto known = peers_.find(member.name);
    return member.storage == self_.storage
           || (known != peers_.end() && known->second.status.self.storage == member.storage
               && known->second.status.cluster == cluster_);
  });
  return 2 * static_cast<std::size_t>(begun) > members.size();
}

// -- outputs --------------------------------------------------------------------------------------

std::vector<bootstrapper::outgoing_message> bootstrapper::take_messages() {
  return std::exchange(outgoing_messages_, {});
}

const bootstrap_write* bootstrapper::take_pending_write() {
  return pending_write_ && !std::exchange(write_in_flight_, true) ? &*pending_write_ : nullptr;
}

std::uint64_t bootstrapper::next_tick_ms() const noexcept {
  return cluster_ || (!has_initial_node_list() && !accepted_entry_)
           ? std::numeric_limits<std::uint64_t>::max()
           : next_query_ms_;
}

// -- messages -------------------------------------------------------------------------------------

/// Records a node's status. Returns false if the message is stale or too many nodes are tracked.
bool bootstrapper::record_peer_status(const std::string& from, const founder_word& m) {
  highest_seen_attempt_ = std::max(highest_seen_attempt_, m.attempt_term);
  const auto known = peers_.find(m.self.name);
  if (known == peers_.end() && peers_.size() >= tracked_peers_max)
    return false;
  if (known != peers_.end() && known->second.status.self.storage == m.self.storage) {
    const auto& last = known->second.status;
    if (m.self.boot.counter < last.self.boot.counter
        || (!m.cluster && (last.cluster || m.attempt_term < last.attempt_term)))
      return false;
  }
  peers_[m.self.name] = {m, from, now_ms_};
  return true;
}

bool bootstrapper::is_responsive(const peer_state& peer) const noexcept {
  return now_ms_ - peer.last_contact_ms <= contact_timeout_ms;
}

founder_word bootstrapper::local_status(bool wants_reply) const {
  founder_word out;
  out.config = config_;
  out.self = self_;
  out.wants_reply = wants_reply;
  out.attempt_term = last_accepted_attempt_;
  out.cluster = cluster_;
  if (!cluster_ && accepted_entry_)
    out.accepted_fingerprint = accepted_entry_->cluster();
  return out;
}

/// Replies with the first entry if the sender is a member that still needs it, and otherwise with
/// this node's status.
void bootstrapper::send_reply(const std::string& from, const founder_word& m) {
  const bool is_member = !m.cluster && accepted_entry_
                         && accepted_entry_->find_by_storage_id(m.self.storage) != nullptr;
  if (is_member && (cluster_ || (is_proposer() && !peer_has_accepted(m.self.name))))
    send_first_entry(from, static_cast<bool>(cluster_));
  else
    send(from, local_status(false));
}

void bootstrapper::send(std::string to, node_message message) {
  outgoing_messages_.push_back({std::move(to), std::move(message)});
}

void bootstrapper::send_first_entry(std::string to, bool decided) {
  send(std::move(to), first_entry{local_status(!decided), accepted_entry_->attempt_term,
                                  accepted_entry_->encoded_delta, decided});
}

std::string bootstrapper::address_of(const node_record& member) const {
  const auto known = peers_.find(member.name);
  return known != peers_.end() ? known->second.address : member.address;
}

void bootstrapper::query_all_peers() {
  std::map<std::string, std::string> recipients;
  if (accepted_entry_)
    for (const auto& member : accepted_entry_->members())
      recipients[member.name] = address_of(member);
  for (const auto& node : config_.nodes) {
    const auto known = peers_.find(node.name);
    recipients[node.name] = known != peers_.end() && is_responsive(known->second)
                              ? known->second.address
                              : node.address;
  }
  recipients.erase(self_.name);
  for (const auto& [name, address] : recipients) {
    if (is_proposer() && accepted_entry_->find_by_name(name) != nullptr && !peer_has_accepted(name))
      send_first_entry(address, false);
    else
      send(address, local_status(true));
  }
}

// -- decisions ------------------------------------------------------------------------------------

void bootstrapper::advance_bootstrap() {
  if (cluster_ || pending_write_ || resolve_entry_from_peers() || decide_if_all_accepted())
    return;
  if (has_initial_node_list() && (config_.nodes.front().name == self_.name || is_bootstrap_forced_))
    propose_first_entry();
  if (!pending_write_ && is_proposer() && should_abandon_entry())
    // Frees the other nodes to accept another entry.
    schedule_write(bootstrap_write::kind::abandon, *accepted_entry_);
}

/// Infers the fate of the accepted entry from peers that already belong to a cluster, and decides
/// or abandons the entry accordingly. Returns whether a write was started.
bool bootstrapper::resolve_entry_from_peers() {
  if (!accepted_entry_)
    return false;
  bool peer_has_cluster = false;
  for (const auto& [name, other] : peers_) {
    peer_has_cluster |= static_cast<bool>(other.status.cluster);
    const bool is_decided = other.status.cluster == accepted_entry_->cluster();
    if (other.status.cluster
        && (is_decided
            || accepted_entry_->find_by_storage_id(other.status.self.storage) != nullptr)) {
      schedule_write(is_decided ? bootstrap_write::kind::decide : bootstrap_write::kind::abandon,
                     *accepted_entry_);
      return true;
    }
  }
  // Abandon the entry if another cluster exists and either the proposer has abandoned the entry, or
  // the proposer's disk is lost and no other member has started a log with the entry.
  const auto& members = accepted_entry_->members();
  const auto is_lost = [this](const node_record& member) {
    const auto known = peers_.find(member.name);
    return known != peers_.end() && known->second.status.self.storage != member.storage;
  };
  const bool left_behind = peer_has_cluster
                           && (proposer_abandoned_entry()
                               || (is_lost(accepted_entry_->proposer())
                                   && std::all_of(members.begin(), members.end(),
                                                  [this](const auto& member) {
                                                    return member.storage == self_.storage
                                                           || peers_.count(member.name) != 0;
                                                  })));
  if (left_behind)
    schedule_write(bootstrap_write::kind::abandon, *accepted_entry_);
  return left_behind;
}

/// If this node is the proposer and all members have stored its entry, makes the entry final and
/// returns true. No node starts its log before this decision.
bool bootstrapper::decide_if_all_accepted() {
  if (!is_proposer())
    return false;
  const auto& members = accepted_entry_->members();
  const auto count = static_cast<std::size_t>(
    std::count_if(members.begin(), members.end(), [this](const node_record& member) {
      return member.storage == self_.storage || peer_has_accepted(member.name);
    }));
  if (count < members.size()
      && !(mutated(mutant::founded_by_a_majority) && 2 * count > members.size()))
    return false;
  schedule_write(bootstrap_write::kind::decide, *accepted_entry_);
  return true;
}

/// Returns whether this node proposed the accepted entry, and is therefore responsible for deciding
/// it.
bool bootstrapper::is_proposer() const noexcept {
  return accepted_entry_ && accepted_entry_->proposer().storage == self_.storage;
}

bool bootstrapper::peer_has_accepted(const std::string& name) const {
  const auto known = peers_.find(name);
  const auto* member = accepted_entry_->find_by_name(name);
  return known != peers_.end() && known->second.status.self.storage == member->storage
         && known->second.status.accepted_fingerprint == accepted_entry_->cluster();
}

/// Returns whether the accepted entry can no longer be decided, or an operator has chosen not to
/// wait for it.
bool bootstrapper::should_abandon_entry() const {
  const auto& last = *accepted_entry_;
  const bool waited = is_proposer() && now_ms_ - entry_accepted_at_ms_ > accept_timeout_ms
                      && unresponsive_nodes().empty();
  const auto cannot_accept = [&](const node_record& member) {
    if (member.storage == self_.storage)
      return false;
    const auto known = peers_.find(member.name);
    if (known == peers_.end() || !is_responsive(known->second))
      return is_bootstrap_forced_;
    const auto& status = known->second.status;
    return status.self.storage != member.storage
           || (status.accepted_fingerprint != last.cluster()
               && status.attempt_term >= last.attempt_term);
  };
  return waited || !entry_matches_config(last)
         || std::any_of(last.members().begin(), last.members().end(), cannot_accept);
}

void bootstrapper::propose_first_entry() {
  if (accepted_entry_ && !should_abandon_entry())
    return;
  const auto members = available_initial_members();
  if (members.empty())
    return;
  const fingerprint cluster{rng_.next(), rng_.next() | 1};
  const auto change = make_bootstrap_delta({cluster, config_.cluster_name}, members, config_.policy,
                                           is_bootstrap_forced_);
  if (!change)
    return;
  bootstrap_entry next{quorate::term{highest_seen_attempt_.value + 1},
                       shared_bytes{base::encode(*change)}, *change};
  if (may_replace_accepted_entry(next))
    schedule_write(bootstrap_write::kind::accept, std::move(next));
}

void bootstrapper::schedule_write(bootstrap_write::kind action, bootstrap_entry entry) {
  QUORATE_CHECK(!pending_write_ && !cluster_);
  const auto* local_row = entry.find_by_storage_id(self_.storage);
  const auto id = local_row != nullptr ? local_row->id : node_id{};
  pending_write_ = bootstrap_write{action, std::move(entry), id};
}

} // namespace quorate::membership
