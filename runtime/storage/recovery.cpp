#include "runtime/storage/recovery.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace quorate::storage {

namespace {

recovered make_damage_report(const std::optional<marker>& identity, errc code, std::string reason) {
  recovered out;
  out.identity = identity;
  out.damage = make_error(code, std::move(reason));
  return out;
}

std::string describe_entry(log_index index) {
  return "entry " + std::to_string(index.value);
}

bool may_follow(const raft::entry& before, const raft::entry& next) noexcept {
  return next.index.value == before.index.value + 1 && next.entry_term >= before.entry_term;
}

/// The intact prefix of the log, and a description of any inconsistency.
struct intact_log_prefix {
  std::vector<raft::entry> entries;
  std::string inconsistency_message;
  bool is_truncated = false; ///< True if an unreadable record follows the prefix.
};

intact_log_prefix read_intact_prefix(std::deque<raw_entry> log) {
  intact_log_prefix out;
  out.entries.reserve(log.size());
  for (auto& record : log) {
    if (!record.intact) {
      out.is_truncated = true;
      continue;
    }
    auto& entry = record.content;
    // A crash tears only the last write, so an intact entry after a bad one means corruption.
    if (out.is_truncated) {
      out.inconsistency_message = "an entry before " + describe_entry(entry.index)
                                  + " is unreadable.";
      return out;
    }
    if (!out.entries.empty()) {
      const auto& before = out.entries.back();
      if (!may_follow(before, entry)) {
        out.inconsistency_message = describe_entry(entry.index) + " stands behind "
                                    + describe_entry(before.index) + '.';
        return out;
      }
    }
    out.entries.push_back(std::move(entry));
  }
  return out;
}

void add_to_prefix(raw_disk_state& disk, raft::entry entry, const paging_options& paging) {
  auto& prefix = disk.prefix;
  if (prefix.empty())
    prefix.first = entry.index;
  else if (prefix.term_ends.back().entry_term == entry.entry_term)
    prefix.term_ends.pop_back();
  prefix.term_ends.push_back({entry.index, entry.entry_term});
  if (disk.snapshot && entry.index <= disk.snapshot->last.index)
    prefix.bytes_up_to_snapshot += entry.payload.size();
  if (entry.config || (paging.retains != nullptr && paging.retains(entry)))
    prefix.retained_entries.push_back(std::move(entry));
}

} // namespace

bool page_out_log(raw_disk_state& disk, log_index before, const paging_options& paging) {
  auto& log = disk.log;
  std::size_t kept = 0;
  for (std::size_t bytes = 0; kept < log.size() && (kept == 0 || bytes < paging.log_tail_bytes);)
    bytes += sizeof(raw_entry) + log[log.size() - ++kept].content.payload.size();
  const auto commit = disk.raft_hard_state.value_or(hard_state{}).commit;
  for (; log.size() > kept; log.pop_front()) {
    // The next entry must not be overwritten later, because it continues the prefix.
    if (log[1].intact && (log[1].content.index >= before || log[0].content.index > commit))
      break;
    if (!log[0].intact || !log[1].intact || !may_follow(log[0].content, log[1].content))
      return false;
    add_to_prefix(disk, std::move(log[0].content), paging);
  }
  return true;
}

write_rules write_rules_for(const recovered& disk, const log_prefix& prefix) {
  if (prefix.empty())
    return write_rules{disk};
  // The rules need only the position of each entry.
  recovered start{disk.identity, disk.lowest, disk.state, disk.image};
  start.entries.push_back({prefix.first, prefix.term_ends.front().entry_term});
  write_rules out{start};
  write_batch next;
  next.entries = start.entries;
  for (const auto& end : prefix.term_ends)
    for (auto& entry = next.entries.front(); entry.index < end.index; out.check(next))
      entry = {log_index{entry.index.value + 1}, end.entry_term};
  next.entries = disk.entries;
  out.check(next);
  return out;
}

recovered recover(raw_disk_state disk) {
  if (!disk.has_data)
    return {};
  if (!disk.identity)
    return make_damage_report(disk.identity, errc::storage_amnesiac,
                              "there is data, and no marker that says whose it is.");
  if (disk.last_readable_write_number < disk.last_acked_write_number)
    return make_damage_report(disk.identity, errc::storage_corrupt,
                              "write " + std::to_string(disk.last_acked_write_number)
                                + " was durable, and what can be read ends with write "
                                + std::to_string(disk.last_readable_write_number) + '.');
  if (!disk.raft_hard_state && (disk.has_hard_state || !disk.log.empty()))
    return make_damage_report(disk.identity, errc::storage_amnesiac,
                              "term and vote are unreadable.");
  if (!disk.is_log_floor_intact)
    return make_damage_report(disk.identity, errc::storage_amnesiac,
                              "the floor is unreadable, below which the node takes no part.");
  if (!disk.is_metadata_current)
    return make_damage_report(
      disk.identity, errc::storage_corrupt,
      "identity, term, vote, floor, snapshot or the log's beginning aren't those of the "
      "last write.");

  auto log = read_intact_prefix(std::move(disk.log));
  if (!log.inconsistency_message.empty())
    return make_damage_report(disk.identity, errc::storage_corrupt, log.inconsistency_message);
  const auto image_end = disk.snapshot ? disk.snapshot->last.index : log_index{};
  const auto first = !disk.prefix.empty()  ? disk.prefix.first
                     : log.entries.empty() ? log_index{image_end.value + 1}
                                           : log.entries.front().index;
  if (first.value > image_end.value + 1)
    return make_damage_report(
      disk.identity, errc::storage_amnesiac,
      "the log begins with " + describe_entry(first)
        + ", and the snapshot before it is missing, truncated, or fails its checksum.");
  const auto last = log.entries.empty() ? image_end : std::max(image_end, log.entries.back().index);
  if (last < disk.last_durable_index && !mutated(mutant::torn_below_durable_mark))
    return make_damage_report(disk.identity, errc::storage_corrupt,
                              describe_entry(disk.last_durable_index)
                                + " was durable, and the log is readable up to "
                                + describe_entry(last) + " only.");
  const auto state = disk.raft_hard_state.value_or(hard_state{});
  if (!log.entries.empty() && state.current_term < log.entries.back().entry_term)
    return make_damage_report(disk.identity, errc::storage_corrupt,
                              "the log is of a later term than the node's.");

  recovered out;
  out.identity = std::move(disk.identity);
  out.lowest = disk.log_floor;
  out.state = state;
  out.image = std::move(disk.snapshot);
  out.entries = std::move(log.entries);
  return out;
}

bool has_only_initial_snapshot(const hard_state& state,
                               const std::shared_ptr<const raft::snapshot>& image,
                               const std::vector<raft::entry>& log) {
  return image != nullptr && log.empty() && !state.voted_for.id
         && state.current_term == image->last.entry_term;
}

} // namespace quorate::storage
