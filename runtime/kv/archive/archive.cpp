#include "runtime/kv/archive/archive.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/archive/chunk.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

/// A leader compacts when only this part of the disk's share is left, so that members with the same
/// disks need drop nothing by themselves.
constexpr std::uint64_t headroom_share = 8;
/// Events are far from the caches: so many are fetched from memory together.
constexpr std::size_t cut_at_once = 16;
constexpr std::size_t cut_fetch_bytes = 256;

std::uint64_t age_of(const stored_chunk& x, std::uint64_t log_time_ms) {
  return log_time_ms - std::min(log_time_ms, x.name.log_time_ms);
}

} // namespace

void archive::open(archive_contents found) {
  bytes_max_ = found.bytes_max;
  found_ = std::move(found.chunks);
}

std::vector<archive_order> archive::take_orders() {
  return std::exchange(orders_, {});
}

// -- writing --------------------------------------------------------------------------------------

void archive::begin(const store& of, const fingerprint& cluster) {
  cluster_ = cluster;
  for (const auto& each : std::exchange(found_, {}))
    add(each);
  next_.reset();
  if (of.has_archive() && is_usable())
    next_ = cursor{of.events().from(of.events_from()), {of.events_from(), 0}};
}

/// Chunks of several lives may overlap, and those of another cluster say nothing of this one.
void archive::add(const stored_chunk& next) {
  const auto& name = next.name;
  const auto around = chunks_.lower_bound(name.to);
  const bool is_known = around != chunks_.end() && !(name.from < around->second.name.from);
  if (name.cluster != cluster_ || !(name.from < name.to) || is_known)
    return orders_.push_back({archive_order::verb::drop, name, {}});
  for (auto other = chunks_.upper_bound(name.from);
       other != chunks_.end() && !(name.to < other->first);)
    other = other->second.name.from < name.from ? std::next(other) : erase(other);
  chunks_.emplace(name.to, next);
  bytes_ += next.bytes;
}

bool archive::is_due(const store& of) const {
  if (!next_ || next_->number == of.events_end())
    return false;
  const auto& events = of.events();
  const auto count = of.events_end() - next_->number;
  const auto waiting = events.byte_sum_before(of.events_end())
                       - events.byte_sum_before(next_->number) - count * history::event_bytes;
  constexpr std::uint64_t numbers_bytes = 16;
  return next_->position.at <= of.readable_from()
         || waiting + count * numbers_bytes >= settings_.chunk_bytes;
}

void archive::step(const store& of) {
  const auto& events = of.events();
  auto& [number, position] = *next_;
  const auto at = events.at(number++).at;
  if (number != of.events_end() && events.at(number).at == at)
    position = {
      at, at == position.at && !mutated(mutant::chunk_misnumbers_events) ? position.skip + 1 : 1};
  else
    position = {revision{at.value + 1}, 0};
}

void archive::cut(const store& of, std::uint64_t log_time_ms, bool has_room) {
  QUORATE_CHECK(is_due(of), "log_time_ms", log_time_ms);
  const auto from = next_->position;
  if (const auto* known = find(from)) { // The log is applied again after a start.
    while (next_->number != of.events_end() && next_->position < known->to)
      step(of);
    return;
  }
  const auto& events = of.events();
  chunk_writer out{settings_.chunk_bytes + settings_.chunk_bytes / 16};
  while (next_->number != of.events_end() && out.size() < settings_.chunk_bytes) {
    if (next_->number % cut_at_once == 0)
      events.expect(next_->number, cut_at_once, cut_fetch_bytes);
    if (!mutated(mutant::chunk_omits_an_event) || !events.at(next_->number).erased
        || next_->position == from)
      out.add(events.at(next_->number), events.after(next_->number));
    step(of);
  }
  const chunk_name name{cluster_, from, next_->position, log_time_ms};
  if (!has_room || !(history_position{of.events_kept_from(), 0} < name.to))
    return;
  auto content = out.finish(name);
  add({name, content.size()});
  orders_.push_back({archive_order::verb::write, name, std::move(content)});
}

// -- what goes ------------------------------------------------------------------------------------

revision archive::surplus(std::uint64_t log_time_ms) const {
  revision out;
  auto left = bytes_;
  for (const auto& [end, each] : chunks_) {
    if (age_of(each, log_time_ms) <= settings_.kept_ms
        && left <= bytes_max_ - bytes_max_ / headroom_share)
      break;
    left -= each.bytes;
    out = revision{end.at.value + (end.skip != 0 ? 1 : 0)};
  }
  return out;
}

void archive::trim(const store& of, std::uint64_t log_time_ms) {
  const history_position first{of.events_kept_from(), 0};
  for (auto oldest = chunks_.begin();
       oldest != chunks_.end()
       && (!(first < oldest->first) || bytes_ > bytes_max_
           || age_of(oldest->second, log_time_ms) >= 2 * settings_.kept_ms);)
    oldest = erase(oldest);
}

void archive::end() {
  next_.reset();
  drop_all();
}

void archive::drop_all() {
  for (const auto& each : std::exchange(found_, {}))
    orders_.push_back({archive_order::verb::drop, each.name, {}});
  while (!chunks_.empty())
    erase(chunks_.begin());
}

void archive::drop(const chunk_name& which) {
  const auto found = chunks_.find(which.to);
  if (found != chunks_.end() && found->second.name.from == which.from)
    erase(found);
}

archive::chunks::iterator archive::erase(chunks::iterator which) {
  orders_.push_back({archive_order::verb::drop, which->second.name, {}});
  bytes_ -= which->second.bytes;
  return chunks_.erase(which);
}

// -- reading --------------------------------------------------------------------------------------

const chunk_name* archive::find(const history_position& which) const {
  const auto found = chunks_.upper_bound(which);
  return found != chunks_.end() && found->second.name.has(which) ? &found->second.name : nullptr;
}

} // namespace quorate::kv
