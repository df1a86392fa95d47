#include "runtime/driver/counters.hpp"

#include "quorate/internal/node_health.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate::driver {

namespace {

// Approximate fixed overhead (ids, versions, boot numbers, lengths) of each structure.
constexpr std::uint64_t envelope_overhead_bytes = 96;
constexpr std::uint64_t entry_overhead_bytes = 16;
constexpr std::uint64_t node_record_overhead_bytes = 48;
constexpr std::uint64_t small_message_bytes = 64;

std::uint64_t bytes_of_entries(const std::vector<raft::entry>& entries) {
  std::uint64_t sum = 0;
  for (const auto& e : entries)
    sum += entry_overhead_bytes + e.payload.size();
  return sum;
}

std::uint64_t estimated_bytes(const node_record& row) {
  return node_record_overhead_bytes + row.name.size() + row.address.size();
}

struct message_size_estimator {
  std::uint64_t operator()(const raft::envelope& m) const {
    if (const auto* x = std::get_if<raft::append>(&m.content))
      return envelope_overhead_bytes + bytes_of_entries(x->entries);
    if (const auto* x = std::get_if<raft::install_snapshot>(&m.content))
      return envelope_overhead_bytes + x->bytes.size();
    return envelope_overhead_bytes;
  }
  std::uint64_t operator()(const membership::register_request& m) const {
    return small_message_bytes + m.cluster_name.size() + m.name.size() + m.address.size();
  }
  std::uint64_t operator()(const membership::register_reply& m) const {
    return small_message_bytes + m.refusal.message.size() + m.refusal.leader_address.size();
  }
  std::uint64_t operator()(const membership::join_request& m) const {
    return small_message_bytes + m.address.size();
  }
  std::uint64_t operator()(const membership::join_reply& m) const {
    auto sum = small_message_bytes + m.refusal.message.size() + m.refusal.leader_address.size();
    for (const auto& row : m.current.members)
      sum += estimated_bytes(row);
    return m.current.own ? sum + estimated_bytes(*m.current.own) : sum;
  }
  std::uint64_t operator()(const discover_request&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const discover_reply& m) const {
    return small_message_bytes + m.cluster_name.size();
  }
  std::uint64_t operator()(const storage_in_use& m) const {
    return small_message_bytes + m.other_address.size();
  }
  std::uint64_t operator()(const membership::stop_request&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const membership::stop_reply&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const goodbye&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const procedure_list& m) const {
    auto sum = small_message_bytes;
    for (const auto& name : m.names)
      sum += name.size();
    return sum;
  }
  std::uint64_t operator()(const faulty_call& m) const {
    return small_message_bytes + m.procedure.size();
  }
  std::uint64_t operator()(const hash_report&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const tls_required&) const {
    return small_message_bytes;
  }
  std::uint64_t operator()(const kv::archive_message& m) const {
    const auto* reply = std::get_if<kv::chunk_reply>(&m.content);
    return small_message_bytes + (reply != nullptr ? reply->content.size() : 0);
  }
  std::uint64_t operator()(const membership::founder_word& m) const {
    auto sum = node_record_overhead_bytes + m.self.name.size() + m.self.address.size();
    for (const auto& node : m.config.nodes)
      sum += node.name.size() + node.address.size();
    return sum;
  }
  std::uint64_t operator()(const membership::first_entry& m) const {
    return (*this)(m.sender) + m.encoded_delta.size();
  }
};

/// Estimates the wire size of a message. Strings, payloads and snapshot data are counted exactly,
/// and the fixed fields approximately. O(entries + rows).
std::uint64_t estimated_bytes(const node_message& message) {
  return std::visit(message_size_estimator{}, message);
}

/// Estimates the size of a write batch on disk.
std::uint64_t estimated_bytes(const storage::write_batch& batch) {
  auto sum = bytes_of_entries(batch.entries);
  if (batch.identity)
    sum += small_message_bytes + batch.identity->name.size();
  if (batch.image != nullptr)
    sum += batch.image->image.size();
  return sum;
}

/// Returns whether the message carries the member list rather than only its version.
bool carries_member_list(const node_message& message) {
  const auto* reply = std::get_if<membership::join_reply>(&message);
  return reply != nullptr && !reply->current.members.empty();
}

} // namespace

void counters::count(lifecycle_event transition) {
  ++lifecycle_event_counts_[transition];
}

void counters::count(errc refusal) {
  ++refusal_counts_[refusal];
}

void counters::count_message_dropped() {
  ++messages_dropped_;
}

void counters::count_raft_log_dropped() {
  ++raft_logs_dropped_;
}

void counters::count_bytes_encoded(std::uint64_t bytes) {
  bytes_encoded_ += bytes;
}

void counters::count_bytes_stored(const storage::write_batch& batch) {
  bytes_stored_ += estimated_bytes(batch);
}

void counters::count_bytes_stored(const storage::io_request& request) {
  if (const auto* piece = std::get_if<storage::append_piece>(&request.operation))
    bytes_stored_ += piece->bytes.size();
}

void counters::count_disk_sync(std::uint64_t took_us) {
  sync_latencies_.record(took_us);
}

void counters::count_disk_stall(bool begins) {
  ++(begins ? disk_stalls_ : disk_stalls_ended_);
}

void counters::count_message_sent(const node_message& message) {
  bytes_sent_ += estimated_bytes(message);
  ++messages_sent_;
  if (std::holds_alternative<membership::register_request>(message))
    ++registrations_sent_;
  if (std::holds_alternative<membership::join_request>(message))
    ++heartbeats_sent_;
  if (carries_member_list(message))
    ++member_lists_sent_;
}

std::vector<ops::counter> counters::all_counters() const {
  using base::metric;
  std::vector<ops::counter> out;
  append_counter(out, metric::bytes_total, bytes_encoded_, "encoded");
  append_counter(out, metric::bytes_total, bytes_sent_, "mailed");
  append_counter(out, metric::bytes_total, bytes_stored_, "stored");
  append_counter(out, metric::heartbeats_sent_total, heartbeats_sent_);
  append_counter(out, metric::logs_retired_total, raft_logs_dropped_);
  append_counter(out, metric::messages_misdirected_total, messages_dropped_);
  append_counter(out, metric::messages_sent_total, messages_sent_);
  for (const auto& [code, value] : refusal_counts_)
    append_counter(out, metric::refusals_total, value, std::string{to_string(code)});
  append_counter(out, metric::registrations_sent_total, registrations_sent_);
  append_counter(out, metric::storage_hangs_ended_total, disk_stalls_ended_);
  append_counter(out, metric::storage_hangs_total, disk_stalls_);
  sync_latencies_.export_counters(out, metric::storage_sync_us_bucket,
                                  metric::storage_sync_us_total);
  append_counter(out, metric::storage_syncs_total, sync_latencies_.count());
  for (const auto& [event, value] : lifecycle_event_counts_)
    append_counter(out, metric::transitions_total, value, std::string{to_string(event)});
  append_counter(out, metric::views_sent_total, member_lists_sent_);
  return out;
}

} // namespace quorate::driver

namespace quorate {

namespace {

using base::metric;

/// Returns the counter's value, or zero if the status doesn't include it.
std::uint64_t counter_value(const node_status& x, metric wanted) noexcept {
  for (const auto& entry : x.counters)
    if (entry.name == name_of(wanted))
      return entry.value;
  return 0;
}

} // namespace

bool disk_hangs(const node_status& x) noexcept {
  return counter_value(x, metric::storage_hangs_total)
         > counter_value(x, metric::storage_hangs_ended_total);
}

replica_condition condition_of(const node_status& x) noexcept {
  const auto level = counter_value(x, metric::feature_level);
  if (counter_value(x, metric::load_remaining_bytes) != 0
      || counter_value(x, metric::load_remaining_entries) != 0
      || (level != 0 && level < membership::feature_level_min))
    return replica_condition::loading;
  if (counter_value(x, metric::local_state_diverged) != 0)
    return replica_condition::diverged;
  if (counter_value(x, metric::storage_slow) != 0)
    return replica_condition::slow_disk;
  return counter_value(x, metric::replica_lagging) != 0 ? replica_condition::lagging
                                                        : replica_condition::ready;
}

std::string served_at(const node_status& x, std::string_view protocol) {
  for (const auto& each : x.serves)
    if (each.protocol == protocol)
      return each.at;
  return {};
}

double memory_taken(const node_status& x) noexcept {
  const auto taken = static_cast<double>(counter_value(x, metric::memory_bytes));
  const auto limit = static_cast<double>(counter_value(x, metric::memory_limit_bytes));
  return limit > 0 ? taken / limit : 0;
}

} // namespace quorate
