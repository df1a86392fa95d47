#include "runtime/membership/founders.hpp"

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

/// The pauses between two questions to the others: short at first, about a second while one is
/// missing.
constexpr std::uint64_t ask_ms_min = 50;
constexpr std::uint64_t ask_ms_max = 1'000;
/// A node that was silent for so long counts as not there.
constexpr std::uint64_t silent_ms_max = 3 * ask_ms_max;
/// Members that answer, and haven't accepted an entry after so long, never will: they are bound to
/// another one.
constexpr std::uint64_t refused_ms_max = 5 * ask_ms_max;
/// Those that are heard: the nodes of two lists.
constexpr std::size_t heard_max = std::size_t{2} * limits::members_max;

} // namespace

founders::founders(charter wants, founder self, const storage::recovered& disk, base::random rng,
                   std::uint64_t now_ms)
  : wants_(std::move(wants)),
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
  auto found = read_agreement(first.entry_term, first.payload);
  if (found && (!registered || found->cluster() == cluster_))
    accepted_ = std::move(*found);
}

// -- events ---------------------------------------------------------------------------------------

void founders::tick(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (now_ms_ < due_ms())
    return;
  proceed();
  query_all();
  pause_ms_ = base::backoff{ask_ms_min, ask_ms_max}.next(pause_ms_);
  ask_ms_ = now_ms_ + pause_ms_;
}

void founders::on(const std::string& from, const founder_word& m) {
  if (m.self.storage == self_.storage || !record(from, m))
    return;
  if (m.asks)
    answer(from, m);
  proceed();
}

void founders::on(const std::string& from, first_entry& m) {
  if (m.by.self.storage == self_.storage || !record(from, m.by))
    return;
  if (cluster_ && !m.decided)
    answer(from, m.by);
  if (cluster_ || write_)
    return;
  auto next = read_agreement(m.attempt, std::move(m.change));
  const auto* own = next ? next->find(self_.storage) : nullptr;
  const bool is_new = !accepted_ || (next && accepted_->cluster() != next->cluster());
  const bool is_named = own != nullptr && own->name == self_.name;
  if (is_named && m.decided) {
    // An entry that was accepted since then can't come to count: one of its members has another
    // log.
    if (!accepted_ || !is_new || accepted_->find(m.by.self.storage) != nullptr)
      write(founding_write::kind::found, std::move(*next));
  } else if (is_named && is_new && check(*next, m.by) && may_leave(*next)) {
    write(founding_write::kind::accept, std::move(*next));
  } else {
    send(from, own_word(false));
  }
}

void founders::written() {
  QUORATE_CHECK(write_ && taken_);
  auto done = std::move(*write_);
  write_.reset();
  taken_ = false;
  if (done.what == founding_write::kind::give_up) {
    accepted_.reset();
    return proceed();
  }
  accepted_ = std::move(done.on);
  if (done.what == founding_write::kind::accept) {
    accepted_ms_ = now_ms_;
    attempt_ = std::max(attempt_, accepted_->attempt);
    highest_attempt_ = std::max(highest_attempt_, attempt_);
    // The proposer waits until all of them have reported that.
    for (const auto& member : accepted_->members())
      if (member.storage != self_.storage)
        proposes() ? send_first_entry(address_of(member), false)
                   : send(address_of(member), own_word(false));
    return proceed();
  }
  cluster_ = accepted_->cluster();
  if (!proposes())
    return send(address_of(accepted_->proposer()), own_word(false)); // It waits for a majority.
  for (const auto& member : accepted_->members())
    if (member.storage != self_.storage)
      send_first_entry(address_of(member), true);
}

void founders::joined(const fingerprint& cluster) {
  QUORATE_CHECK(!bound());
  cluster_ = cluster;
}

result<void> founders::force() {
  QUORATE_CHECK(has_list() && !cluster_);
  std::size_t there = 1;
  for (const auto& [name, other] : contacts_) {
    if (!answers(other))
      continue;
    if (other.word.cluster)
      return make_error(errc::peer_has_cluster,
                        name + " at " + other.address
                          + " belongs to a cluster, and this node joins it.");
    if (auto reason = difference(other); reason.code != errc::none)
      return reason;
    there += names(name) ? 1 : 0;
  }
  if (2 * there <= wants_.nodes.size())
    return make_error(errc::initial_nodes_missing,
                      std::to_string(there) + " of " + std::to_string(wants_.nodes.size())
                        + " initial nodes are reachable, and a majority is needed. " + silence());
  forced_ = true;
  proceed();
  return {};
}

bool founders::may_lead() const {
  if (!cluster_ || !proposes())
    return false;
  const auto& members = accepted_->members();
  const auto begun = std::count_if(members.begin(), members.end(), [this](const auto& member) {
    const auto known = contacts_.find(member.name);
    return member.storage == self_.storage
           || (known != contacts_.end() && known->second.word.self.storage == member.storage
               && known->second.word.cluster == cluster_);
  });
  return 2 * static_cast<std::size_t>(begun) > members.size();
}

// -- what comes of them ---------------------------------------------------------------------------

std::vector<founders::outgoing_message> founders::take_messages() {
  return std::exchange(outgoing_, {});
}

const founding_write* founders::take_write() {
  return write_ && !std::exchange(taken_, true) ? &*write_ : nullptr;
}

std::uint64_t founders::due_ms() const noexcept {
  return cluster_ || (!has_list() && !accepted_) ? std::numeric_limits<std::uint64_t>::max()
                                                 : ask_ms_;
}

// -- what is said and heard -----------------------------------------------------------------------

/// False: it is from an earlier time than what is known of that node.
bool founders::record(const std::string& from, const founder_word& m) {
  highest_attempt_ = std::max(highest_attempt_, m.attempt);
  const auto known = contacts_.find(m.self.name);
  if (known == contacts_.end() && contacts_.size() >= heard_max)
    return false;
  if (known != contacts_.end() && known->second.word.self.storage == m.self.storage) {
    const auto& last = known->second.word;
    if (m.self.boot.counter < last.self.boot.counter
        || (!m.cluster && (last.cluster || m.attempt < last.attempt)))
      return false;
  }
  contacts_[m.self.name] = {m, from, now_ms_};
  return true;
}

bool founders::answers(const contact& who) const noexcept {
  return now_ms_ - who.at_ms <= silent_ms_max;
}

founder_word founders::own_word(bool asks) const {
  founder_word out;
  out.wants = wants_;
  out.self = self_;
  out.asks = asks;
  out.attempt = attempt_;
  out.cluster = cluster_;
  if (!cluster_ && accepted_)
    out.accepted = accepted_->cluster();
  return out;
}

/// With more than a word, if the other one lacks the entry that this node has begun with, or
/// proposes.
void founders::answer(const std::string& from, const founder_word& m) {
  const bool is_member = !m.cluster && accepted_ && accepted_->find(m.self.storage) != nullptr;
  if (is_member && (cluster_ || (proposes() && !has_accepted(m.self.name))))
    send_first_entry(from, static_cast<bool>(cluster_));
  else
    send(from, own_word(false));
}

void founders::send(std::string to, node_message what) {
  outgoing_.push_back({std::move(to), std::move(what)});
}

void founders::send_first_entry(std::string to, bool decided) {
  send(std::move(to),
       first_entry{own_word(!decided), accepted_->attempt, accepted_->change, decided});
}

std::string founders::address_of(const node_record& member) const {
  const auto known = contacts_.find(member.name);
  return known != contacts_.end() ? known->second.address : member.address;
}

void founders::query_all() {
  std::map<std::string, std::string> whom;
  if (accepted_)
    for (const auto& member : accepted_->members())
      whom[member.name] = address_of(member);
  for (const auto& node : wants_.nodes) {
    const auto known = contacts_.find(node.name);
    whom[node.name] = known != contacts_.end() && answers(known->second) ? known->second.address
                                                                         : node.address;
  }
  whom.erase(self_.name);
  for (const auto& [name, address] : whom) {
    if (proposes() && accepted_->find_name(name) != nullptr && !has_accepted(name))
      send_first_entry(address, false);
    else
      send(address, own_word(true));
  }
}

// -- what follows from it -------------------------------------------------------------------------

void founders::proceed() {
  if (cluster_ || write_ || follow_evidence() || decide())
    return;
  if (has_list() && (wants_.nodes.front().name == self_.name || forced_))
    propose();
  if (!write_ && proposes() && is_hopeless())
    write(founding_write::kind::give_up, *accepted_); // Nodes that have accepted the entry may then
                                                      // accept another one.
}

/// Whether somebody's log says what becomes of the entry that this node has accepted.
bool founders::follow_evidence() {
  if (!accepted_)
    return false;
  bool others_have_one = false;
  for (const auto& [name, other] : contacts_) {
    others_have_one |= static_cast<bool>(other.word.cluster);
    const bool counts = other.word.cluster == accepted_->cluster();
    if (other.word.cluster && (counts || accepted_->find(other.word.self.storage) != nullptr)) {
      write(counts ? founding_write::kind::found : founding_write::kind::give_up, *accepted_);
      return true;
    }
  }
  // There is a cluster without this node. The entry's proposer has given it up; or the disk is lost
  // that could have made it count, and nobody else has begun with it.
  const auto& members = accepted_->members();
  const auto is_lost = [this](const node_record& member) {
    const auto known = contacts_.find(member.name);
    return known != contacts_.end() && known->second.word.self.storage != member.storage;
  };
  const bool left_behind = others_have_one
                           && (is_given_up()
                               || (is_lost(accepted_->proposer())
                                   && std::all_of(members.begin(), members.end(),
                                                  [this](const auto& member) {
                                                    return member.storage == self_.storage
                                                           || contacts_.count(member.name) != 0;
                                                  })));
  if (left_behind)
    write(founding_write::kind::give_up, *accepted_);
  return left_behind;
}

/// Once all have it on their disks, its proposer begins a log with it, and nobody before that.
bool founders::decide() {
  if (!proposes())
    return false;
  const auto& members = accepted_->members();
  const auto count = static_cast<std::size_t>(
    std::count_if(members.begin(), members.end(), [this](const node_record& member) {
      return member.storage == self_.storage || has_accepted(member.name);
    }));
  if (count < members.size()
      && !(mutated(mutant::founded_by_a_majority) && 2 * count > members.size()))
    return false;
  write(founding_write::kind::found, *accepted_);
  return true;
}

/// Whether it is for this node to make the entry count that it has accepted.
bool founders::proposes() const noexcept {
  return accepted_ && accepted_->proposer().storage == self_.storage;
}

bool founders::has_accepted(const std::string& name) const {
  const auto known = contacts_.find(name);
  const auto* member = accepted_->find_name(name);
  return known != contacts_.end() && known->second.word.self.storage == member->storage
         && known->second.word.accepted == accepted_->cluster();
}

/// Whether the entry that this node has accepted can't come to count, or an operator doesn't want
/// to wait for it.
bool founders::is_hopeless() const {
  const auto& last = *accepted_;
  const bool waited = proposes() && now_ms_ - accepted_ms_ > refused_ms_max && missing().empty();
  const auto cant = [&](const node_record& member) {
    if (member.storage == self_.storage)
      return false;
    const auto known = contacts_.find(member.name);
    if (known == contacts_.end() || !answers(known->second))
      return forced_;
    const auto& word = known->second.word;
    return word.self.storage != member.storage
           || (word.accepted != last.cluster() && word.attempt >= last.attempt);
  };
  return waited || !fits(last) || std::any_of(last.members().begin(), last.members().end(), cant);
}

void founders::propose() {
  if (accepted_ && !is_hopeless())
    return;
  const auto whom = participants();
  if (whom.empty())
    return;
  const fingerprint cluster{rng_.next(), rng_.next() | 1};
  const auto change = make_provision({cluster, wants_.cluster_name}, whom, wants_.policy, forced_);
  if (!change)
    return;
  agreement next{quorate::term{highest_attempt_.value + 1}, shared_bytes{base::encode(*change)},
                 *change};
  if (may_leave(next))
    write(founding_write::kind::accept, std::move(next));
}

void founders::write(founding_write::kind what, agreement on) {
  QUORATE_CHECK(!write_ && !cluster_);
  const auto* own = on.find(self_.storage);
  const auto id = own != nullptr ? own->id : node_id{};
  write_ = founding_write{what, std::move(on), id};
}

} // namespace quorate::membership
