#include "runtime/driver/store/housekeeper.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Minimum interval between compactions, each of which is a log entry.
constexpr std::uint64_t compaction_interval_ms = 1'000;

/// The compaction interval while the history exceeds its limit by more than
/// `history_excess_bytes_max`. It is short because busy writers would add many times that amount in
/// a second.
constexpr std::uint64_t urgent_compaction_interval_ms = 20;
constexpr std::uint64_t history_excess_bytes_max = std::uint64_t{1} << 20;

/// History is retained for this long after the last watch, in case its client reconnects.
constexpr std::uint64_t watch_reconnect_grace_ms = 60'000;

/// Watchers get this much time to read a revision that is too large to retain.
constexpr std::uint64_t oversized_revision_grace_ms = 2'000;

/// While full disks block writes, the history is limited to `snapshot_log_bytes` divided by this.
constexpr std::uint64_t full_disk_history_divisor = 16;

} // namespace

void housekeeper::on_elected() {
  last_run_ms_ = 0;
  last_compaction_ms_ = 0;
  last_session_trim_ = {};
  oversized_revision_ = {};
  last_watched_ms_.reset();
  history_expiry_ = {};
  // An oversized history suggests that the previous leader had watchers, so keep the history for
  // them.
  if (has_large_surplus(false))
    record_watch_activity();
}

void housekeeper::propose() {
  if (!node_.leads() || last_run_ms_ == node_.now_ms())
    return;
  last_run_ms_ = node_.now_ms();
  // Keep-alives wait for a partly applied entry, so no lease expires while one entry takes long.
  const auto applied = node_.state().applied().index;
  const bool is_blocked = std::exchange(applied_at_last_run_, applied) == applied
                          && node_.state().has_partly_applied_entry();
  const auto refusal = node_.check_disk_space().code;
  if (refusal != errc::none && (refusal != errc::storage_full || !node_.can_use_disk_reserve()))
    return;
  kv::housekeeping entry;
  if (refusal == errc::none && !is_blocked)
    archive_.propose_changes();
  // Expiry and compaction may use the disk's reserve, because they shrink the next snapshot.
  if (!is_blocked) {
    entry.expired_leases = leases_.take_expired();
    leases_.propose_checkpoint();
  }
  trim_sessions();
  if (refusal == errc::none)
    expire_idle_sessions();
  entry.compact_to = take_compaction_target();
  if (!entry.compact_to && entry.expired_leases.empty())
    return;
  auto expired = entry.expired_leases;
  const auto position = node_.propose(kv::make_housekeeping_entry(std::move(entry)));
  leases_.on_expiry_proposed(std::move(expired), position ? position->index : log_index{});
}

/// Trims to three quarters of the limit, so that the next trim isn't due immediately.
void housekeeper::trim_sessions() {
  const auto& state = node_.state();
  const auto limit = machine::sessions_memory_limit(node_.memory_limit());
  if (state.sessions().memory_bytes() <= limit || last_session_trim_ > state.applied().index)
    return;
  if (const auto position = node_.propose(kv::make_session_trim_entry({limit / 4 * 3})))
    last_session_trim_ = position->index;
}

/// Cached replies may contain deleted values, and only a session's entry closes idle sessions. So
/// an idle cluster with a maximum age opens an empty session.
void housekeeper::expire_idle_sessions() {
  const auto used_ms = node_.state().sessions().oldest_use_ms();
  if (node_.settings().history_age_ms_max == 0 || !used_ms
      || node_.log_time_ms() <= *used_ms + limits::session_idle_ms_max
      || last_session_trim_ > node_.state().applied().index)
    return;
  if (const auto position = node_.propose(kv::make_open_session_entry()))
    last_session_trim_ = position->index;
}

/// Returns the revision to compact to, or 0 if no compaction is due.
revision housekeeper::take_compaction_target() {
  if (take_local_history_demand())
    record_watch_activity();
  const auto by_age = target_by_age();
  const bool watched = is_watched();
  const auto interval_ms = has_large_surplus(watched) ? urgent_compaction_interval_ms
                                                      : compaction_interval_ms;
  if (node_.now_ms() - last_compaction_ms_ < interval_ms)
    return {};
  last_compaction_ms_ = node_.now_ms();
  const auto retained_bytes = bytes_to_retain(watched);
  const auto target = node_.store().compaction_target(retained_bytes);
  return std::max(by_age, target ? target : target_past_oversized_revision(retained_bytes));
}

/// An event holds the value that it replaced, so the target is the revision after the expired one.
revision housekeeper::target_by_age() {
  const auto age_ms_max = node_.settings().history_age_ms_max;
  if (age_ms_max == 0)
    return {};
  const auto& store = node_.store();
  const auto expired = history_expiry_.advance(store.current_revision(), node_.now_ms(),
                                               age_ms_max);
  const auto target = std::min(revision{expired.value + 1}, newest_compaction_target());
  return target > store.oldest_event_revision() ? target : revision{};
}

revision housekeeper::newest_compaction_target() const {
  return revision{node_.store().current_revision().value + 1};
}

/// The history starts with a whole revision, and one range deletion may hold all former data. When
/// memory or disk space is scarce, that revision is dropped too, even if it is the newest.
revision housekeeper::target_past_oversized_revision(std::uint64_t retained_bytes) {
  const auto& store = node_.store();
  if (store.history_bytes() <= 2 * retained_bytes)
    return {};
  const auto oldest = store.oldest_event_revision();
  if (std::exchange(oversized_revision_, oldest) != oldest)
    oversized_since_ms_ = node_.now_ms();
  const bool is_scarce = node_.is_any_disk_low()
                         || machine::is_history_memory_scarce(node_.state(), node_.memory_limit());
  if (!is_scarce || oldest >= newest_compaction_target()
      || node_.now_ms() - oversized_since_ms_ < oversized_revision_grace_ms)
    return {};
  return revision{oldest.value + 1};
}

bool housekeeper::take_watched_flag(bool is_to_leader) noexcept {
  return node_.elected_in() ? is_watched() : is_to_leader && take_local_history_demand();
}

std::uint64_t housekeeper::history_limit_bytes() const noexcept {
  if (node_.elected_in())
    return bytes_to_retain(is_watched());
  return bytes_to_retain(node_.last_leader_contact().cluster_has_watchers || watches_.size() > 0);
}

bool housekeeper::is_watched() const noexcept {
  return last_watched_ms_ && node_.now_ms() - *last_watched_ms_ < watch_reconnect_grace_ms;
}

/// etcd clients may start a watch at any time, so without an archive they always need history.
bool housekeeper::take_local_history_demand() noexcept {
  return watches_.take_history_demand() || archive_.is_wanted_but_unusable();
}

std::uint64_t housekeeper::bytes_to_retain(bool watched) const noexcept {
  const auto bytes = machine::history_bytes_to_retain(node_.state(), node_.memory_limit(), watched);
  if (!node_.leads() || node_.check_disk_space().code != errc::storage_full)
    return bytes;
  return std::min(bytes, node_.settings().snapshot_log_bytes / full_disk_history_divisor);
}

bool housekeeper::has_large_surplus(bool watched) const {
  return node_.has_log()
         && node_.store().history_bytes() > history_excess_bytes_max + bytes_to_retain(watched);
}

} // namespace quorate::driver
