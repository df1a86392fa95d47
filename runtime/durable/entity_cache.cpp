#include "runtime/durable/entity_cache.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

constexpr std::size_t activation_index_bytes = 200; // Its nodes in the maps and the list.
constexpr std::size_t many_rows_bytes = std::size_t{64} << 10;
constexpr std::size_t wakeup_turns = 64;
constexpr std::size_t load_window_divisor = 32; ///< Of the share.
constexpr std::size_t row_pages_min = 4;
constexpr std::size_t row_page_memory_bytes = 2 * limits::range_page_bytes; // Its reply and rows.

/// Returns whether the entity's work ends by itself. A running handler may hang, and a delivery may
/// wait for another entity's load.
bool is_completing(const activation& entity) {
  return !entity.is_running
         && (entity.is_loaded ? entity.is_scheduled || !entity.staged.empty()
                              : entity.keeps_rows && entity.load);
}

} // namespace

/// An entity that exceeds the share needs its memory for each request anyway, so it stays.
std::size_t entity_cache::limit_bytes() const noexcept {
  return std::max(share_bytes_,
                  largest_ != nullptr ? largest_->cached_bytes + share_bytes_ / 4 : 0);
}

bool entity_cache::has_many_rows(const activation& entity) const noexcept {
  return entity.rows.bytes() > std::min(many_rows_bytes, share_bytes_ / 16);
}

// -- accounting -----------------------------------------------------------------------------------

void entity_cache::measure(activation& entity) {
  if (entity.idle_position)
    return;
  bytes_ -= entity.cached_bytes;
  entity.cached_bytes = sizeof(activation) + activation_index_bytes
                        + 2 * entity.location.second.size() + entity.state.size()
                        + entity.questions.bytes() + entity.parked.bytes() + entity.rows.bytes()
                        + entity.decoded_bytes() + entity.reminder_bytes;
  bytes_ += entity.cached_bytes;
  if (largest_ == nullptr || entity.cached_bytes > largest_->cached_bytes)
    largest_ = &entity;
  if (has_many_rows(entity))
    large_busy_.insert(&entity);
  else
    large_busy_.erase(&entity);
}

void entity_cache::add_idle(activation& entity, std::uint64_t now_ms) {
  // Decoding an entity is cheaper than loading it, so decoded states must not displace many.
  if (decoded_bytes_ + entity.decoded_bytes() > std::min(idle_bytes_max_, share_bytes_) / 4)
    entity.decoded = nullptr;
  entity.reminder_bytes = entity.reminders->memory_bytes();
  for (const auto& [name, letter] : entity.dead_reminders)
    entity.reminder_bytes += activation_index_bytes + name.size() + letter.size();
  measure(entity);
  large_busy_.erase(&entity);
  leave_window(entity);
  entity.idle_position = idle_.insert(idle_.end(), &entity);
  entity.idle_since_ms = now_ms;
  idle_bytes_ += entity.cached_bytes;
  decoded_bytes_ += entity.decoded_bytes();
}

void entity_cache::remove_idle(activation& entity) {
  if (const auto position = std::exchange(entity.idle_position, std::nullopt)) {
    idle_.erase(*position);
    idle_bytes_ -= entity.cached_bytes;
    decoded_bytes_ -= entity.decoded_bytes();
  }
}

void entity_cache::remove(activation& entity) {
  remove_idle(entity);
  bytes_ -= entity.cached_bytes;
  large_busy_.erase(&entity);
  leave_window(entity);
  if (const auto yielded = yielding_.extract(entity.id))
    yielding_bytes_ -= yielded.mapped().bytes;
  if (largest_ == &entity)
    largest_ = nullptr;
}

// -- idle entities --------------------------------------------------------------------------------

activation* entity_cache::next_to_passivate(std::uint64_t now_ms) {
  if (idle_.empty())
    return nullptr;
  if (idle_bytes_ > idle_bytes_max_ || now_ms >= due_ms())
    return idle_.front();
  if (bytes_ <= limit_bytes())
    return nullptr;
  ++displaced_total_;
  return idle_.front();
}

std::uint64_t entity_cache::due_ms() const noexcept {
  return idle_.empty() ? never : idle_.front()->idle_since_ms + idle_timeout_ms_;
}

// -- busy entities --------------------------------------------------------------------------------

/// An entity first completes the work for which it was loaded. A rollback grants no new turns.
void entity_cache::on_loaded(activation& entity) {
  expected_state_bytes_ = std::max(entity.state.size(),
                                   expected_state_bytes_ - expected_state_bytes_ / 4);
  if (entity.turns_left)
    return;
  entity.turns_left = entity.mailbox.size() + (entity.wakeup ? wakeup_turns : 0);
  leave_window(entity);
  window_.emplace(entity.id, counted_entity{&entity, entity.state.size()});
  window_bytes_ += entity.state.size();
}

void entity_cache::leave_window(const activation& entity) {
  if (const auto left = window_.extract(entity.id))
    window_bytes_ -= left.mapped().bytes;
}

bool entity_cache::take_turn(activation& entity) {
  if (entity.turns_left > std::size_t{0}) {
    --*entity.turns_left;
    return true;
  }
  leave_window(entity); // Otherwise an entity that is never idle would hold up all loads.
  if (yielding_.count(entity.id) != 0)
    return false;
  if (busy_bytes() <= limit_bytes() || busy_bytes() - limit_bytes() <= yielding_bytes_
      || !has_many_rows(entity))
    return true;
  yielding_.emplace(entity.id, counted_entity{&entity, entity.cached_bytes});
  yielding_bytes_ += entity.cached_bytes;
  return false;
}

std::vector<activation*> entity_cache::take_yielded() {
  std::vector<activation*> out;
  for (auto next = yielding_.begin(); next != yielding_.end();) {
    const auto current = next++;
    if (const auto [entity, bytes] = current->second; entity->staged.empty()) {
      out.push_back(entity);
      yielding_bytes_ -= bytes;
      yielding_.erase(current);
    }
  }
  return out;
}

void entity_cache::unload(activation& entity) {
  entity.rows = {};
  entity.turns_left.reset();
  measure(entity);
  ++displaced_total_;
}

/// Partly loaded entities serve no requests, so they get only half of the share.
std::size_t entity_cache::row_pages_max() const {
  if (const auto limit = limit_bytes(); busy_bytes() <= limit)
    return std::max(row_pages_min,
                    (limit / 2 - std::min(limit / 2, busy_bytes())) / row_page_memory_bytes);
  return std::any_of(large_busy_.begin(), large_busy_.end(),
                     [](const activation* entity) { return is_completing(*entity); })
           ? 0
           : 1;
}

std::size_t entity_cache::state_loads_max() const {
  if (const auto limit = share_bytes_ / load_window_divisor; window_bytes_ <= limit)
    return std::max<std::size_t>(1, (limit - window_bytes_) / expected_state_bytes_);
  // After a rollback, an entity in the window needs a load itself.
  const auto will_leave = [](const auto& x) {
    return x.second.entity->is_loaded && is_completing(*x.second.entity);
  };
  return std::ranges::any_of(window_, will_leave) ? 0 : 1;
}

} // namespace quorate::durable
