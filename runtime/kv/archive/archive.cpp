#include "runtime/kv/archive/archive.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/archive/chunk.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

/// The leader compacts when less than 1/8 of its disk quota is free, so that members with equal
/// disks never have to drop uncompacted chunks.
constexpr std::uint64_t quota_headroom_divisor = 8;
/// Events are rarely in the CPU cache, so they are prefetched in batches.
constexpr std::size_t prefetch_event_count = 16;
constexpr std::size_t prefetch_value_bytes = 256;

std::uint64_t age_of(const stored_chunk& x, std::uint64_t log_time_ms) {
  return log_time_ms - std::min(log_time_ms, x.descriptor.log_time_ms);
}

} // namespace

void archive::open(archive_contents found) {
  disk_quota_bytes_ = found.bytes_max;
  unindexed_chunks_ = std::move(found.chunks);
}

std::vector<archive_io_request> archive::take_disk_requests() {
  return std::exchange(disk_requests_, {});
}

// -- writing --------------------------------------------------------------------------------------

void archive::start(const store& source, const fingerprint& cluster) {
  cluster_ = cluster;
  for (const auto& each : std::exchange(unindexed_chunks_, {}))
    add_chunk_to_index(each);
  write_cursor_.reset();
  if (source.has_archive() && is_configured())
    write_cursor_ = event_cursor{source.events().first_at_or_after(source.oldest_event_revision()),
                                 {source.oldest_event_revision(), 0}};
}

/// Adds a chunk to the index. Deletes chunks that belong to another cluster or are covered by
/// another chunk. Chunks written before and after a restart may overlap.
void archive::add_chunk_to_index(const stored_chunk& next) {
  const auto& name = next.descriptor;
  const auto around = chunks_.lower_bound(name.to);
  const bool is_known = around != chunks_.end() && !(name.from < around->second.descriptor.from);
  if (name.cluster != cluster_ || !(name.from < name.to) || is_known)
    return disk_requests_.push_back({archive_io_request::operation::drop_chunk, name, {}});
  for (auto other = chunks_.upper_bound(name.from);
       other != chunks_.end() && !(name.to < other->first);)
    other = other->second.descriptor.from < name.from ? std::next(other) : erase(other);
  chunks_.emplace(name.to, next);
  used_bytes_ += next.size_bytes;
}

bool archive::is_chunk_due(const store& source) const {
  if (!write_cursor_ || write_cursor_->number == source.events_end_number())
    return false;
  const auto& events = source.events();
  const auto count = source.events_end_number() - write_cursor_->number;
  const auto waiting = events.byte_sum_before(source.events_end_number())
                       - events.byte_sum_before(write_cursor_->number)
                       - count * history::event_overhead_bytes;
  constexpr std::uint64_t numbers_bytes = 16;
  return write_cursor_->position.at_revision <= source.oldest_revision_in_memory()
         || waiting + count * numbers_bytes >= settings_.chunk_bytes;
}

void archive::advance_cursor(const store& source) {
  const auto& events = source.events();
  auto& [number, position] = *write_cursor_;
  const auto rev = events.event_at(number++).rev;
  if (number != source.events_end_number() && events.event_at(number).rev == rev)
    position = {rev, rev == position.at_revision && !mutated(mutant::chunk_misnumbers_events)
                       ? position.event_offset + 1
                       : 1};
  else
    position = {revision{rev.value + 1}, 0};
}

void archive::write_chunk(const store& source, std::uint64_t log_time_ms, bool has_disk_space) {
  QUORATE_CHECK(is_chunk_due(source), "log_time_ms", log_time_ms);
  const auto from = write_cursor_->position;
  // After a restart, log replay recreates events that are already archived.
  if (const auto* known = find_chunk(from)) {
    while (write_cursor_->number != source.events_end_number()
           && write_cursor_->position < known->to)
      advance_cursor(source);
    return;
  }
  const auto& events = source.events();
  chunk_writer out{settings_.chunk_bytes + settings_.chunk_bytes / 16};
  while (write_cursor_->number != source.events_end_number()
         && out.size() < settings_.chunk_bytes) {
    if (write_cursor_->number % prefetch_event_count == 0)
      events.prefetch(write_cursor_->number, prefetch_event_count, prefetch_value_bytes);
    if (!mutated(mutant::chunk_omits_an_event)
        || !events.event_at(write_cursor_->number).is_deletion || write_cursor_->position == from)
      out.add(events.event_at(write_cursor_->number), events.content_after(write_cursor_->number));
    advance_cursor(source);
  }
  const chunk_descriptor name{cluster_, from, write_cursor_->position, log_time_ms};
  if (!has_disk_space || !(history_position{source.oldest_watchable_revision(), 0} < name.to))
    return;
  auto content = out.finish(name);
  add_chunk_to_index({name, content.size()});
  disk_requests_.push_back({archive_io_request::operation::write_chunk, name, std::move(content)});
}

// -- retention ------------------------------------------------------------------------------------

revision archive::compaction_target(std::uint64_t log_time_ms) const {
  revision out;
  auto left = used_bytes_;
  for (const auto& [end, each] : chunks_) {
    if (age_of(each, log_time_ms) <= settings_.retention_ms
        && left <= disk_quota_bytes_ - disk_quota_bytes_ / quota_headroom_divisor)
      break;
    left -= each.size_bytes;
    out = revision{end.at_revision.value + (end.event_offset != 0 ? 1 : 0)};
  }
  return out;
}

void archive::delete_old_chunks(const store& source, std::uint64_t log_time_ms) {
  const history_position first{source.oldest_watchable_revision(), 0};
  for (auto oldest = chunks_.begin();
       oldest != chunks_.end()
       && (!(first < oldest->first) || used_bytes_ > disk_quota_bytes_
           || age_of(oldest->second, log_time_ms) >= 2 * settings_.retention_ms);)
    oldest = erase(oldest);
}

void archive::stop_and_delete_chunks() {
  write_cursor_.reset();
  drop_all_chunks();
}

void archive::drop_all_chunks() {
  for (const auto& each : std::exchange(unindexed_chunks_, {}))
    disk_requests_.push_back({archive_io_request::operation::drop_chunk, each.descriptor, {}});
  while (!chunks_.empty())
    erase(chunks_.begin());
}

void archive::drop_chunk(const chunk_descriptor& name) {
  const auto found = chunks_.find(name.to);
  if (found != chunks_.end() && found->second.descriptor.from == name.from)
    erase(found);
}

archive::chunk_map::iterator archive::erase(chunk_map::iterator it) {
  disk_requests_.push_back({archive_io_request::operation::drop_chunk, it->second.descriptor, {}});
  used_bytes_ -= it->second.size_bytes;
  return chunks_.erase(it);
}

// -- reading --------------------------------------------------------------------------------------

const chunk_descriptor* archive::find_chunk(const history_position& position) const {
  const auto found = chunks_.upper_bound(position);
  return found != chunks_.end() && found->second.descriptor.contains(position)
           ? &found->second.descriptor
           : nullptr;
}

} // namespace quorate::kv
