#include "runtime/driver/senders.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

namespace quorate::driver {

namespace {

/// From whom a message says that it is.
struct claimed_sender {
  fingerprint cluster;             ///< None: the receiver's own, or not yet one.
  raft::replica node;              ///< Without an id or a storage if the message doesn't say.
  std::optional<boot_number> boot; ///< None: the message speaks for no process.
};

struct claim_in {
  claimed_sender operator()(const raft::envelope& m) const {
    return {m.cluster, m.from, m.from_boot};
  }
  claimed_sender operator()(const membership::register_request& m) const {
    return {m.cluster, {node_id{}, m.storage}, m.boot};
  }
  claimed_sender operator()(const membership::join_request& m) const {
    return {m.cluster, m.from, m.boot};
  }
  /// Only a leader gives out views, and each names it.
  claimed_sender operator()(const membership::join_reply& m) const {
    return {{}, {m.current.leader, storage_id{}}, {}};
  }
  claimed_sender operator()(const goodbye& m) const {
    return {m.cluster, m.from, m.boot};
  }
  claimed_sender operator()(const procedure_list& m) const {
    return {m.cluster, m.from, {}};
  }
  claimed_sender operator()(const faulty_call& m) const {
    return {m.cluster, m.from, {}};
  }
  claimed_sender operator()(const kv::archive_message& m) const {
    return {m.cluster, m.from, {}};
  }
  template <class Other>
  claimed_sender operator()(const Other&) const {
    return {};
  }
};

} // namespace

/// An id and a storage have one name for ever, so old rows are as good as new ones.
bool speaks_for_another(const node_mail& mail, const fingerprint& own_cluster,
                        const membership::nodes_config* nodes, const membership::view& known) {
  if (mail.speaker == nullptr)
    return false;
  const auto& name = *mail.speaker;
  if (const auto* word = std::get_if<membership::founder_word>(&mail.message))
    return word->self.name != name;
  if (const auto* first = std::get_if<membership::first_entry>(&mail.message))
    return first->by.self.name != name;
  auto said = std::visit(claim_in{}, mail.message);
  if (said.cluster && said.cluster != own_cluster)
    said.node.id = node_id{}; // Another cluster gives the same ids to others.
  if (nodes != nullptr) {
    const auto* row = nodes->find(said.node.id);
    if (row != nullptr && (row->name != name || row->storage == said.node.storage))
      return row->name != name;
    row = nodes->find_storage(said.node.storage);
    if (row != nullptr)
      return row->name != name;
  }
  return std::any_of(known.members.begin(), known.members.end(), [&](const node_record& row) {
    return (row.id == said.node.id || row.storage == said.node.storage) && row.name != name;
  });
}

std::optional<storage_in_use> processes::contradict(const node_mail& mail, const listener& self) {
  const auto sender = std::visit(claim_in{}, mail.message);
  const auto& storage = sender.node.storage;
  const bool own = storage == self.identity.storage;
  // Heartbeats and registrations count at the leader only; others just show the way.
  const bool counts_everywhere = std::holds_alternative<raft::envelope>(mail.message)
                                 || std::holds_alternative<goodbye>(mail.message);
  if (!sender.boot || (!self.leads && !counts_everywhere && !own))
    return std::nullopt;
  // The directory of which this cluster was recovered may still be there, and no word of it counts.
  if (sender.cluster && sender.cluster != self.identity.cluster)
    return std::nullopt;
  if (own && *sender.boot == self.boot)
    return std::nullopt;
  if (own)
    return storage_in_use{storage, *sender.boot, self.boot, self.address};
  const auto* other = other_than(storage, *sender.boot, mail.from, self.now_ms, self.silence_ms);
  if (other == nullptr)
    return std::nullopt;
  return storage_in_use{storage, *sender.boot, other->boot, other->address};
}

const processes::process* processes::other_than(const storage_id& whose, const boot_number& boot,
                                                const std::string& from, std::uint64_t now_ms,
                                                std::uint64_t window_ms) {
  auto found = known_.find(whose);
  if (found == known_.end()) {
    sweep(now_ms, window_ms);
    if (known_.size() < processes_max)
      known_.emplace(whose, process{boot, from, now_ms});
    is_back(whose, boot);
    return nullptr;
  }
  auto& known = found->second;
  if (boot == known.boot) {
    known.heard_ms = now_ms;
  } else {
    const bool restarted = from == known.address || now_ms - known.heard_ms > window_ms;
    if (boot.counter <= known.boot.counter || !restarted)
      return &known;
    known = {boot, from, now_ms};
  }
  is_back(whose, boot);
  return nullptr;
}

/// At most once in a window, so that whoever is beyond the limit costs no more than a look.
void processes::sweep(std::uint64_t now_ms, std::uint64_t window_ms) {
  if (known_.size() < processes_max || now_ms - swept_ms_ < window_ms)
    return;
  swept_ms_ = now_ms;
  for (auto it = known_.begin(); it != known_.end();)
    it = now_ms - it->second.heard_ms > window_ms ? known_.erase(it) : std::next(it);
}

// -- goodbyes -------------------------------------------------------------------------------------

void processes::said_goodbye(const storage_id& whose, const boot_number& boot) {
  gone_[whose] = boot;
}

bool processes::is_gone(const storage_id& whose, const boot_number& boot) const {
  const auto found = gone_.find(whose);
  return found != gone_.end() && found->second == boot;
}

void processes::is_back(const storage_id& whose, const boot_number& boot) {
  const auto found = gone_.find(whose);
  if (found != gone_.end() && !(found->second == boot)
      && !mutated(mutant::goodbye_trusted_for_ever))
    gone_.erase(found);
}

std::vector<node_id> processes::gone_nodes(const membership::nodes_config& nodes) {
  std::vector<node_id> out;
  for (auto it = gone_.begin(); it != gone_.end();) {
    const auto* row = nodes.find_storage(it->first);
    if (row == nullptr) {
      it = gone_.erase(it);
      continue;
    }
    out.push_back(row->id);
    ++it;
  }
  return out;
}

} // namespace quorate::driver
