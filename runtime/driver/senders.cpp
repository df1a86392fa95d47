#include "runtime/driver/senders.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

namespace quorate::driver {

namespace {

/// The sender that a message claims to have.
struct claimed_sender {
  /// Empty if the message implies the receiver's cluster, or the sender has no cluster yet.
  fingerprint cluster;
  /// The sender's node id and storage id. Each is set only if the message includes it.
  raft::replica node;
  std::optional<boot_number> boot; ///< The sender's boot number, if the message includes one.
};

struct sender_extractor {
  claimed_sender operator()(const raft::envelope& m) const {
    return {m.cluster, m.from, m.from_boot};
  }
  claimed_sender operator()(const membership::register_request& m) const {
    return {m.cluster, {node_id{}, m.storage}, m.boot};
  }
  claimed_sender operator()(const membership::join_request& m) const {
    return {m.cluster, m.from, m.boot};
  }
  /// Only a leader sends views, and each view names that leader.
  claimed_sender operator()(const membership::join_reply& m) const {
    return {{}, {m.current.leader, storage_id{}}, {}};
  }
  claimed_sender operator()(const membership::stop_request& m) const {
    return {m.cluster, m.from, m.boot};
  }
  claimed_sender operator()(const membership::stop_reply& m) const {
    return {{}, {m.leader, storage_id{}}, {}};
  }
  claimed_sender operator()(const goodbye& m) const {
    return {m.cluster, m.from, m.boot};
  }
  claimed_sender operator()(const procedure_list& m) const {
    return {m.cluster, m.from, {}};
  }
  claimed_sender operator()(const hash_report& m) const {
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

/// The node name that belongs to a node id or storage id never changes, so the check is safe with
/// stale node records.
bool is_impersonating(const node_mail& incoming, const fingerprint& own_cluster,
                      const membership::nodes_config* nodes, const membership::view& known) {
  if (incoming.speaker == nullptr)
    return false;
  const auto& name = *incoming.speaker;
  if (const auto* status = std::get_if<membership::founder_word>(&incoming.message))
    return status->self.name != name;
  if (const auto* first = std::get_if<membership::first_entry>(&incoming.message))
    return first->sender.self.name != name;
  auto claimed = std::visit(sender_extractor{}, incoming.message);
  if (claimed.cluster && claimed.cluster != own_cluster)
    claimed.node.id = node_id{}; // Node ids are unique only within a cluster.
  if (nodes != nullptr) {
    const auto* row = nodes->find(claimed.node.id);
    if (row != nullptr && (row->name != name || row->storage == claimed.node.storage))
      return row->name != name;
    row = nodes->find_by_storage_id(claimed.node.storage);
    if (row != nullptr)
      return row->name != name;
  }
  return std::any_of(known.members.begin(), known.members.end(), [&](const node_record& row) {
    return (row.id == claimed.node.id || row.storage == claimed.node.storage) && row.name != name;
  });
}

std::optional<storage_in_use> peer_processes::check_sender(const node_mail& incoming,
                                                           const receiver_info& self) {
  const auto sender = std::visit(sender_extractor{}, incoming.message);
  const auto& storage = sender.node.storage;
  const bool is_local_storage = storage == self.identity.storage;
  // Only the leader processes heartbeats and registrations; other nodes just reply with a hint,
  // unless the heartbeat shows that a stopped node is back.
  const bool counts_everywhere = std::holds_alternative<raft::envelope>(incoming.message)
                                 || std::holds_alternative<goodbye>(incoming.message)
                                 || std::holds_alternative<membership::stop_request>(
                                   incoming.message)
                                 || shutdowns_.count(storage) != 0;
  if (!sender.boot || (!self.is_leader && !counts_everywhere && !is_local_storage))
    return std::nullopt;
  // Ignore other clusters: the directory from which this cluster was recovered may still be in use.
  if (sender.cluster && sender.cluster != self.identity.cluster)
    return std::nullopt;
  if (is_local_storage && *sender.boot == self.boot)
    return std::nullopt;
  if (is_local_storage)
    return storage_in_use{storage, *sender.boot, self.boot, self.address};
  const auto* other = find_conflicting_process(storage, *sender.boot, incoming.from, self.now_ms,
                                               self.previous_process_timeout_ms);
  if (other == nullptr)
    return std::nullopt;
  return storage_in_use{storage, *sender.boot, other->boot, other->address};
}

const peer_processes::process* peer_processes::find_conflicting_process(const storage_id& disk,
                                                                        const boot_number& boot,
                                                                        const std::string& from,
                                                                        std::uint64_t now_ms,
                                                                        std::uint64_t window_ms) {
  auto found = process_by_storage_.find(disk);
  if (found == process_by_storage_.end()) {
    evict_silent_processes(now_ms, window_ms);
    if (process_by_storage_.size() < tracked_processes_max)
      process_by_storage_.emplace(disk, process{boot, from, now_ms});
    clear_shutdown_if_restarted(disk, boot);
    return nullptr;
  }
  auto& known = found->second;
  if (boot == known.boot) {
    known.last_contact_ms = now_ms;
  } else {
    const bool restarted = from == known.address || now_ms - known.last_contact_ms > window_ms;
    if (boot.counter <= known.boot.counter || !restarted)
      return &known;
    known = {boot, from, now_ms};
  }
  clear_shutdown_if_restarted(disk, boot);
  return nullptr;
}

/// Evicts silent processes if the table is full. Runs at most once per `window_ms`, so that
/// messages from untracked senders don't each cause a scan.
void peer_processes::evict_silent_processes(std::uint64_t now_ms, std::uint64_t window_ms) {
  if (process_by_storage_.size() < tracked_processes_max || now_ms - last_eviction_ms_ < window_ms)
    return;
  last_eviction_ms_ = now_ms;
  for (auto it = process_by_storage_.begin(); it != process_by_storage_.end();)
    it = now_ms - it->second.last_contact_ms > window_ms ? process_by_storage_.erase(it)
                                                         : std::next(it);
}

// -- shutdown notices -----------------------------------------------------------------------------

void peer_processes::on_stop_request(const storage_id& disk, const boot_number& boot) {
  shutdowns_.try_emplace(disk, shutdown{boot}); // The request may arrive after the notice.
}

bool peer_processes::is_stopping(const storage_id& disk) const {
  const auto found = shutdowns_.find(disk);
  return found != shutdowns_.end() && !found->second.is_complete;
}

void peer_processes::on_shutdown_notice(const storage_id& disk, const boot_number& boot,
                                        bool has_failed_handover) {
  shutdowns_[disk] = {boot, true, has_failed_handover};
}

bool peer_processes::has_failed_handover(const storage_id& disk) const {
  return has_shut_down(disk) && shutdowns_.at(disk).has_failed_handover;
}

bool peer_processes::has_shut_down(const storage_id& disk) const {
  const auto found = shutdowns_.find(disk);
  return found != shutdowns_.end() && found->second.is_complete;
}

bool peer_processes::has_shut_down(const storage_id& disk, const boot_number& boot) const {
  return has_shut_down(disk) && shutdowns_.at(disk).boot == boot;
}

void peer_processes::clear_shutdown_if_restarted(const storage_id& disk, const boot_number& boot) {
  const auto found = shutdowns_.find(disk);
  if (found != shutdowns_.end() && !(found->second.boot == boot)
      && !mutated(mutant::goodbye_trusted_for_ever))
    shutdowns_.erase(found);
}

void peer_processes::report_shutdowns(const membership::nodes_config& nodes,
                                      membership::nodes_seen& report) {
  for (auto it = shutdowns_.begin(); it != shutdowns_.end();) {
    const auto* row = nodes.find_by_storage_id(it->first);
    if (row == nullptr) {
      it = shutdowns_.erase(it);
      continue;
    }
    (it->second.is_complete ? report.gone : report.stopping).push_back(row->id);
    ++it;
  }
}

} // namespace quorate::driver
