#include "runtime/driver/snapshots/snapshot_taker.hpp"

#include "runtime/base/large_pages.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// While a snapshot is in progress, this many snapshot bytes are encoded for each applied log byte.
/// The cost per put is thus independent of the store's size, and the log grows by at most a quarter
/// of the snapshot's size meanwhile.
constexpr std::uint64_t snapshot_bytes_per_log_byte = 4;
/// A snapshot step encodes at least a quarter of `snapshot_step_bytes`, because resuming the
/// encoding has a fixed cost.
constexpr std::size_t snapshot_min_step_divisor = 4;
/// When disk space is low, a snapshot must free at least `snapshot_log_bytes` divided by this.
constexpr std::uint64_t freed_log_bytes_min_divisor = 16;
/// Number of samples that `log_tail` takes within the retained log.
constexpr std::uint64_t log_tail_sample_count = 16;
/// A snapshot that falls behind the writes encodes up to this many steps at once.
constexpr std::size_t catch_up_steps_max = 16;
/// The backoff after a failed write starts at an election timeout, and doubles this often.
constexpr std::uint32_t write_backoff_doublings_max = 4;

std::uint64_t growth_of(std::uint64_t now, std::uint64_t before) noexcept {
  return now - std::min(now, before);
}

/// Returns `whole * part / of` without overflow, and at most `whole`.
std::uint64_t share_of(std::uint64_t whole, std::uint64_t part, std::uint64_t of) noexcept {
  constexpr std::uint64_t precision = 1 << 16;
  return part >= of ? whole : whole * (part * precision / of) / precision;
}

} // namespace

snapshot_taker::snapshot_taker(const options& settings, raft::core& core, machine::machine& state,
                               disk_io& io, std::uint64_t paged_log_bytes)
  : settings_(settings),
    core_(core),
    state_(state),
    io_(io),
    download_(io),
    applied_log_tail_(settings.log_memory_bytes_min / log_tail_sample_count),
    snapshot_index_(core.current_status().snapshot_index),
    log_bytes_before_snapshot_(paged_log_bytes) {
  for (const auto* found : core.snapshots_in_use())
    last_snapshot_bytes_ = raft::image_bytes_of(*found);
  for (auto index = core.entries().first_index(); index <= snapshot_index_; ++index.value)
    log_bytes_before_snapshot_ += raft::approximate_entry_bytes(core.entries().entry_at(index));
}

// -- events ---------------------------------------------------------------------------------------

void snapshot_taker::on_entry_applied(log_index index, std::size_t bytes) {
  log_bytes_since_snapshot_ += bytes;
  applied_log_tail_.add(index, bytes);
}

void snapshot_taker::on_file_damaged(std::uint64_t file) {
  if (!core_.on_snapshot_damaged(file))
    return;
  ++damage_count_;
  request();
}

void snapshot_taker::on_log_damaged() noexcept {
  ++damage_count_;
  request(); // A restart needs no entries from before the snapshot.
}

void snapshot_taker::on_snapshot_installed(const raft::snapshot& received) {
  abort();
  is_requested_ = false;
  failure_ = {};
  snapshot_index_ = received.last.index;
  last_snapshot_bytes_ = raft::image_bytes_of(received);
  log_bytes_before_snapshot_ = 0;
  log_bytes_since_snapshot_ = 0;
}

// -- the retained log -----------------------------------------------------------------------------

void snapshot_taker::release_log(disk_room space) {
  const auto is_paged = settings_.consensus.has_paged_disk;
  if (!is_paged && running_ && !mutated(mutant::log_freed_under_image))
    return; // The entries after the unfinished snapshot are still needed.
  const auto kept = retained_log_bytes();
  const auto up_to = std::min(applied_log_tail_.last_index_before_tail(kept),
                              state_.applied().index);
  if (is_paged)
    return core_.page_out(up_to, space == disk_room::enough);
  core_.release_catch_up_data(up_to, log_bytes_since_snapshot_
                                       <= std::max(kept, settings_.snapshot_log_bytes / 2));
}

/// Returns how many bytes of applied log to keep in memory for lagging followers.
std::uint64_t snapshot_taker::retained_log_bytes() const noexcept {
  if (settings_.consensus.has_paged_disk)
    return settings_.log_memory_bytes_min;
  constexpr std::uint64_t part_of_snapshot = 4;
  std::uint64_t wanted = state_.estimated_snapshot_bytes() / part_of_snapshot;
  if (const auto limit = machine::effective_memory_limit(state_, settings_.memory_limit_bytes))
    wanted = std::min(wanted, growth_of(limit, machine::memory_bytes(state_)));
  return std::max(settings_.log_memory_bytes_min, wanted);
}

/// Returns the index up to which the log must be dropped with the running snapshot, or zero.
log_index snapshot_taker::limit_log_before_snapshot(disk_room space) {
  if (running_->is_urgent && space != disk_room::enough) {
    log_bytes_before_snapshot_ = 0;
    return running_->index;
  }
  const auto kept = retained_log_bytes();
  if (log_bytes_before_snapshot_ <= std::max(kept, settings_.snapshot_log_bytes / 2))
    return {};
  log_bytes_before_snapshot_ = kept;
  return applied_log_tail_.last_index_before_tail(kept);
}

// -- starting -------------------------------------------------------------------------------------

/// A snapshot is worth its own size if it replaces much log, or a much larger snapshot.
bool snapshot_taker::would_free_disk_space() const noexcept {
  const auto snapshot_bytes = state_.estimated_snapshot_bytes();
  const auto gain_min = settings_.snapshot_log_bytes / freed_log_bytes_min_divisor;
  return state_.applied().index > snapshot_index_
         && (log_bytes_before_snapshot_ + log_bytes_since_snapshot_ >= gain_min + snapshot_bytes / 2
             || last_snapshot_bytes_ >= gain_min + 2 * snapshot_bytes);
}

bool snapshot_taker::is_due(std::uint64_t now_ms, bool is_urgent) const noexcept {
  const bool is_log_long = state_.applied().index.value
                             >= snapshot_index_.value + settings_.snapshot_entries
                           || (log_bytes_since_snapshot_ >= settings_.snapshot_log_bytes
                               && !mutated(mutant::snapshot_ignores_log_bytes));
  const bool is_periodic = is_log_long
                           && log_bytes_since_snapshot_
                                >= settings_.snapshot_log_ratio * state_.estimated_snapshot_bytes();
  return download_.needs_new_snapshot()
         || ((is_periodic || is_urgent || is_requested_) && now_ms >= next_attempt_ms_);
}

void snapshot_taker::begin_if_due(std::uint64_t now_ms, disk_room space) {
  if (running_ || state_.has_partly_applied_entry()
      || (settings_.consensus.has_paged_disk && core_.is_receiving_snapshot()))
    return;
  const bool is_urgent = space != disk_room::enough && would_free_disk_space();
  if (is_due(now_ms, is_urgent))
    begin(now_ms, is_urgent);
}

void snapshot_taker::begin(std::uint64_t now_ms, bool is_urgent) {
  auto& next = running_.emplace(running_snapshot{});
  next.index = state_.applied().index;
  next.started_ms = now_ms;
  next.is_urgent = is_urgent;
  next.is_download_only = download_.needs_snapshot_in_memory();
  next.previous_index = std::exchange(snapshot_index_, next.index);
  next.replaced_log_bytes = std::exchange(log_bytes_since_snapshot_, 0);
  log_bytes_before_snapshot_ += next.replaced_log_bytes;
  next.live_bytes_at_start = state_.store().allocated_bytes();
  next.history_bytes_at_start = state_.store().allocated_history_bytes();
  state_.begin_snapshot();
  next.bytes_max = state_.snapshot_bytes_max();
  if (settings_.consensus.has_paged_disk && !next.is_download_only)
    next.file.emplace(io_, state_.estimated_snapshot_bytes(), false);
  else // Reserve up front: reallocating 100 MB takes as long as a thousand writes.
    base::reserve_in_large_pages(next.buffer, next.bytes_max);
  download_.on_snapshot_started(state_);
}

// -- pacing ---------------------------------------------------------------------------------------

/// Returns the memory of the replaced values that the snapshot retains. Values that were only
/// deleted don't count, because they used that memory before too.
std::uint64_t snapshot_taker::memory_growth() const noexcept {
  const auto history = state_.store().allocated_history_bytes();
  return std::min(growth_of(history, running_->history_bytes_at_start),
                  growth_of(history + state_.store().allocated_bytes(),
                            running_->history_bytes_at_start + running_->live_bytes_at_start));
}

/// The allowed growth rises with the progress, so that writes slow down instead of stopping.
bool snapshot_taker::is_behind() const noexcept {
  if (!running_ || !running_->file || !state_.is_snapshotting())
    return false;
  const auto quarter = machine::snapshot_growth_bytes_max(settings_.memory_limit_bytes) / 4;
  return memory_growth()
         > quarter + share_of(3 * quarter, running_->encoded_bytes, running_->bytes_max);
}

/// A snapshot is encoded at full speed only if a follower, a download or the disk waits for it.
/// Otherwise the encoding advances in proportion to log growth, memory growth and elapsed time, and
/// meets the configured maximum duration even on an idle node.
std::size_t snapshot_taker::bytes_to_encode(std::uint64_t now_ms) const noexcept {
  if (!running_ || !state_.is_snapshotting())
    return 0;
  const auto& file = running_->file;
  if (file && file->unstored_bytes() >= settings_.consensus.unstored_snapshot_bytes_max)
    return 0;
  const std::uint64_t step = settings_.snapshot_step_bytes;
  const auto growth_max = machine::snapshot_growth_bytes_max(settings_.memory_limit_bytes);
  const auto by_memory = file ? share_of(running_->bytes_max, memory_growth(), growth_max / 2) : 0;
  if (const auto lag = growth_of(by_memory, running_->encoded_bytes); lag > step)
    return std::min(lag, catch_up_steps_max * step);
  const auto age_ms = now_ms - running_->started_ms;
  if (is_requested_ || running_->is_urgent || download_.is_waiting_for_snapshot() || is_behind()
      || age_ms >= settings_.snapshot_duration_ms_max)
    return step;
  const auto by_pace = snapshot_bytes_per_log_byte * log_bytes_since_snapshot_
                       + step * (age_ms / settings_.tick_ms);
  const auto in_time = running_->bytes_max * age_ms / settings_.snapshot_duration_ms_max;
  const auto due = growth_of(std::max(by_pace, in_time), running_->encoded_bytes);
  return due > step / snapshot_min_step_divisor ? std::min(step, due) : 0;
}

// -- encoding -------------------------------------------------------------------------------------

std::size_t snapshot_taker::advance(std::uint64_t now_ms, disk_room space) {
  if (!running_)
    return 0;
  auto& file = running_->file;
  auto& buffer = running_->buffer;
  if (auto written = file ? file->poll() : result<void>{}; !written) {
    on_write_failed(written.error(), now_ms);
    return 0;
  }
  const auto before = buffer.size();
  const auto step = bytes_to_encode(now_ms);
  if (step != 0 && file && buffer.empty())
    buffer.reserve(
      std::min<std::uint64_t>(settings_.disk_piece_bytes + 2 * step, running_->bytes_max));
  const bool is_last = step != 0 && state_.continue_snapshot(buffer, step);
  const auto encoded = buffer.size() - before;
  running_->encoded_bytes += encoded;
  if (file && (is_last || buffer.size() >= settings_.disk_piece_bytes))
    file->append(std::exchange(buffer, {}), is_last);
  if (file ? static_cast<bool>(file->finished_file()) : is_last)
    finish(space);
  return encoded;
}

void snapshot_taker::finish(disk_room space) {
  const auto file = running_->file ? running_->file->finished_file() : raft::snapshot_file{};
  shared_bytes image{std::move(running_->buffer)};
  download_.on_snapshot_completed(running_->index, image, file);
  if (running_->is_download_only)
    return abort();
  last_snapshot_bytes_ = running_->encoded_bytes;
  is_requested_ = false;
  failure_ = {};
  failures_in_a_row_ = 0;
  const log_index index{running_->index.value - (mutated(mutant::snapshot_labelled_early) ? 1 : 0)};
  const auto retain_after = limit_log_before_snapshot(space);
  running_.reset();
  if (file)
    core_.compact(index, file, retain_after);
  else
    core_.compact(index, std::move(image), retain_after);
}

void snapshot_taker::abort() {
  if (!running_)
    return;
  snapshot_index_ = running_->previous_index;
  log_bytes_before_snapshot_ -= running_->replaced_log_bytes;
  log_bytes_since_snapshot_ += running_->replaced_log_bytes;
  running_.reset();
  state_.abort_snapshot();
  download_.on_snapshot_aborted();
}

/// A backup needs no disk space if the snapshot fits into the unused part of the memory limit.
void snapshot_taker::on_write_failed(const error& cause, std::uint64_t now_ms) {
  const auto timeout_ms = settings_.consensus.election_ticks * settings_.tick_ms;
  next_attempt_ms_ = now_ms
                     + (timeout_ms << std::min(failures_in_a_row_++, write_backoff_doublings_max));
  failure_ = make_error(cause.code, "The node can't write a snapshot: " + cause.message);
  abort();
  if (fits_into_memory(state_.estimated_snapshot_bytes()))
    download_.use_memory();
  else
    download_.fail(
      make_error(cause.code, failure_.message + " Free disk space, or back up another member."));
}

bool snapshot_taker::fits_into_memory(std::uint64_t bytes) const noexcept {
  const auto limit = settings_.memory_limit_bytes;
  return limit == 0
         || state_.store().allocated_bytes() + bytes
              <= limit + machine::snapshot_growth_bytes_max(limit);
}

void snapshot_taker::add_files_in_use(std::set<std::uint64_t>& out) const {
  if (running_ && running_->file)
    out.insert(running_->file->number());
  out.insert(download_.file().number);
}

} // namespace quorate::driver
