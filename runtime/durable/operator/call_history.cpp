#include "runtime/durable/operator/call_history.hpp"

#include "runtime/base/hash.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

/// Keeps a reply far below the limit of a shard call, although its JSON is larger.
constexpr std::size_t found_calls_bytes_max = std::size_t{256} << 10;

std::uint64_t history_hash_of(std::string_view key) {
  base::hasher hash;
  hash.add(key);
  return hash.value();
}

std::size_t memory_of(const call_record& call) {
  // The entry, the reference counts, and the allocator's headers.
  constexpr std::size_t overhead_bytes = 64;
  return overhead_bytes + sizeof call + call.bytes.capacity();
}

} // namespace

entity_history to_entity_history(const found_calls& found) {
  entity_history out{{}, found.start, found.since_ms};
  out.calls.resize(found.calls.size());
  bool is_erased = false;
  for (auto index = found.calls.size(); index-- > 0;) {
    auto& call = out.calls[index] = to_recorded_call(*found.calls[index]);
    if (is_erased)
      call.message_json = call.reply_json = {};
    is_erased = is_erased || call.erases;
  }
  return out;
}

void call_history::add(std::string_view key, shared_call_record call) {
  if (options_.is_logged)
    effects_.logged_calls.push_back(call);
  if (options_.bytes_max != 0)
    append({history_hash_of(key), std::move(call)});
}

void call_history::append(entry added) {
  bytes_ += memory_of(*added.call);
  entries_.push_back(std::move(added));
  for (; bytes_ > options_.bytes_max; entries_.pop_front()) {
    const auto& oldest = *entries_.front().call;
    bytes_ -= memory_of(oldest);
    start_ = history_start::displaced;
    dropped_until_ms_ = std::max(dropped_until_ms_, oldest.time_ms);
  }
}

void call_history::remove(std::string_view key, std::uint64_t wall_ms) {
  if (options_.bytes_max == 0)
    return;
  const auto hash = history_hash_of(key);
  const auto is_removed = [&](const entry& x) {
    const bool matches = x.key_hash == hash && key_of(*x.call) == key;
    bytes_ -= matches ? memory_of(*x.call) : 0;
    return matches;
  };
  entries_.erase(std::remove_if(entries_.begin(), entries_.end(), is_removed), entries_.end());
  append({hash, std::make_shared<call_record>(call_record{wall_ms})});
}

void call_history::clear(std::uint64_t wall_ms) {
  if (entries_.empty())
    return;
  entries_.clear();
  bytes_ = 0;
  start_ = history_start::removed;
  dropped_until_ms_ = wall_ms;
}

found_calls call_history::find(std::string_view key, revision token, std::uint64_t acquired_ms,
                               std::size_t limit) const {
  if (options_.bytes_max == 0)
    return {};
  found_calls out{history_start::acquired, acquired_ms};
  const auto start_at = [&out](history_start cause, std::uint64_t time_ms) {
    if (time_ms >= out.since_ms) {
      out.start = cause;
      out.since_ms = time_ms;
    }
  };
  start_at(start_, dropped_until_ms_);
  const auto hash = history_hash_of(key);
  std::size_t bytes = 0;
  for (auto next = entries_.rbegin(); next != entries_.rend(); ++next) {
    if (next->key_hash != hash)
      continue;
    const auto& call = *next->call;
    if (call.bytes.empty()) {
      start_at(history_start::removed, call.time_ms);
      break;
    }
    if (call.token != token || key_of(call) != key)
      continue;
    if (out.calls.size() >= limit || bytes >= found_calls_bytes_max) {
      out.start = history_start::limited;
      out.since_ms = call.time_ms;
      break;
    }
    bytes += call.bytes.size();
    out.calls.push_back(next->call);
  }
  std::reverse(out.calls.begin(), out.calls.end());
  return out;
}

} // namespace quorate::durable
