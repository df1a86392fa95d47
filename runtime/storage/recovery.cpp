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
      if (entry.index.value != before.index.value + 1 || entry.entry_term < before.entry_term) {
        out.inconsistency_message = describe_entry(entry.index) + " stands behind "
                                    + describe_entry(before.index) + '.';
        return out;
      }
    }
    out.entries.push_back(std::move(entry));
  }
  return out;
}

} // namespace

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
  const auto first = log.entries.empty() ? log_index{image_end.value + 1}
                                         : log.entries.front().index;
  if (first.value > image_end.value + 1)
    return make_damage_report(disk.identity, errc::storage_amnesiac,
                              "the log begins with " + describe_entry(first)
                                + ", and no snapshot has what was before.");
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
