#include "runtime/queues/key_feed.hpp"

#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <utility>

namespace quorate::queues {

static_assert(kv::job_claim_key_prefix < kv::entity_keys && kv::entity_keys < kv::job_key_prefix,
              "the scan starts with the claims, and ends with the jobs");

namespace {

std::optional<parsed_key> parse_indexed_key(std::string_view key) {
  auto out = parse_key(key);
  return out ? std::move(out) : parse_asked_key(key);
}

} // namespace

key_feed::key_feed(const kv::store& store)
  : next_event_(store.events_end_number()),
    next_scan_key_(kv::job_claim_key_prefix) {
  // nop
}

bool key_feed::feed_events(const kv::store& store, std::size_t count_max,
                           const key_receiver& receive) {
  const auto& events = store.events();
  if (next_event_ < events.first_event_number())
    return false;
  for (; count_max > 0 && next_event_ < store.events_end_number(); --count_max, ++next_event_) {
    const auto& event = events.event_at(next_event_);
    const auto key = parse_indexed_key(event.key->first);
    if (key && key->kind != key_kind::done)
      receive(*key, event.key->second.current, &event.previous_content);
  }
  return true;
}

void key_feed::scan(const kv::store& store, std::size_t count_max, const key_receiver& receive) {
  const auto end = kv::prefix_range(kv::job_key_prefix).to;
  while (next_scan_key_ && count_max > 0) {
    const auto from = *std::exchange(next_scan_key_, std::nullopt);
    store.visit_keys_from(from, [&](const kv::key_entry& entry) {
      if (entry.first >= end)
        return false;
      if (count_max == 0) {
        next_scan_key_ = entry.first;
        return false;
      }
      --count_max;
      const auto key = parse_indexed_key(entry.first);
      if (key && key->kind == key_kind::done) // The index needs no completed jobs.
        next_scan_key_ = queue_keys{key->queue}.done_jobs_range().to;
      else if (key)
        receive(*key, entry.second.current, nullptr);
      return !next_scan_key_;
    });
  }
}

} // namespace quorate::queues
