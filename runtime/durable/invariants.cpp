// The invariants of a set's durable entities, which checked builds assert after each event.
#include "runtime/base/debug_check.hpp"
#include "runtime/durable/engine.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::durable {

namespace {

/// Checks the entity's tasks, and returns the memory of its requests.
std::size_t check_tasks(const activation& entity) {
  const auto& key = entity.location.second;
  std::size_t request_bytes = 0;
  std::size_t deliveries = 0;
  std::map<std::string, std::size_t> by_idempotency_key;
  for (const auto* tasks : {&entity.mailbox, &entity.staged})
    for (const auto& each : *tasks) {
      if (each.origin == task::source::request)
        request_bytes += request_size(entity, each) + each.reply.size();
      else if (each.origin != task::source::purge)
        ++deliveries;
      if (!each.idempotency_key.empty())
        ++by_idempotency_key[each.idempotency_key];
      for (const auto& replied : each.replied_keys)
        ++by_idempotency_key[replied];
    }
  // The woken requests are at the front of the mailbox, the oldest first.
  const task* previous = nullptr;
  for (auto next = std::next(entity.mailbox.begin(), entity.started_count());
       next != entity.mailbox.end(); previous = &*next++)
    QUORATE_CHECK(!next->wait.has_waited() || previous == nullptr
                    || (previous->wait.has_waited() && !(next->wait.id < previous->wait.id)),
                  "key", key);
  const auto erasures = std::count_if(entity.staged.begin(), entity.staged.end(),
                                      [](const task& x) { return x.erases; });
  QUORATE_CHECK(!entity.is_loaded
                  || entity.committed_erasure_count + static_cast<std::uint64_t>(erasures)
                       == entity.erasure_count,
                "key", key);
  // Each staged reply waits for a commit.
  QUORATE_CHECK(entity.staged.empty() || entity.staged.front().has_changes, "key", key);
  QUORATE_CHECK(deliveries == 0 || entity.wakeup, "key", key);
  QUORATE_CHECK(!entity.wakeup
                  || entity.wakeup->tasks == deliveries + entity.wakeup->deliveries.size(),
                "key", key);
  QUORATE_CHECK(by_idempotency_key.size() == entity.lookups.size(), "key", key);
  for (const auto& [idempotency_key, lookup] : entity.lookups)
    QUORATE_CHECK(lookup.tasks == by_idempotency_key[idempotency_key], "key", key);
  return request_bytes;
}

void check_flags(const activation& entity) {
  const auto& key = entity.location.second;
  QUORATE_CHECK(!entity.is_delivering || entity.is_running, "key", key);
  QUORATE_CHECK(!entity.is_result_stale || entity.is_running, "key", key);
  // A handler sees only a loaded state, and an entity with unfinished work is never evicted.
  QUORATE_CHECK(!entity.is_running || entity.is_result_stale
                  || (entity.is_loaded && !entity.mailbox.empty()),
                "key", key);
  QUORATE_CHECK(
    !entity.idle_position
      || (entity.mailbox.empty() && entity.staged.empty() && !entity.is_running && !entity.wakeup),
    "key", key);
}

} // namespace

void engine::check_invariants() const {
  writer_.check_invariants();
  if (!base::should_scan_invariants(activations_.size()
                                    + mailboxes_.request_bytes() / sizeof(task)))
    return;
  QUORATE_CHECK(by_address_.size() == activations_.size(), "set", options_.set);
  std::size_t request_bytes = 0;
  std::size_t cached_bytes = 0;
  std::size_t idle = 0;
  std::size_t waking = 0;
  for (const auto& [id, entity] : activations_) {
    const auto& [shard, key] = entity.location;
    // No cached state outlasts the ownership under which it was loaded.
    const auto owned = shards_.find(shard);
    QUORATE_CHECK(owned != shards_.end() && owned->second.token == entity.token, "key", key);
    QUORATE_CHECK(entity.wakeup.has_value() == (wakeups_.active().count(id) != 0), "key", key);
    // Requests wait for a due question only while a wake-up is on its way to that question.
    QUORATE_CHECK(entity.wakeup || !entity.is_loaded || entity.parked.first_due() == nullptr
                    || agenda_.has_inbox(entity.location),
                  "key", key);
    check_flags(entity);
    request_bytes += check_tasks(entity);
    cached_bytes += entity.idle_position ? entity.cached_bytes : 0;
    idle += entity.idle_position ? 1 : 0;
    waking += entity.wakeup ? 1 : 0;
  }
  QUORATE_CHECK(request_bytes == mailboxes_.request_bytes(), request_bytes, "counted",
                mailboxes_.request_bytes());
  QUORATE_CHECK(cached_bytes == cache_.idle_bytes(), cached_bytes, "counted", cache_.idle_bytes());
  QUORATE_CHECK(idle == cache_.idle_count(), idle, "of", cache_.idle_count());
  QUORATE_CHECK(waking == wakeups_.active().size(), waking, "of", wakeups_.active().size());
}

void group_commit::check_invariants() const {
  if (!base::should_scan_invariants(staged_.size() + held_.size()))
    return;
  const bool has_batch = phase_ != phase::idle && phase_ != phase::revoking;
  QUORATE_CHECK(has_batch == (batch_size_ > 0), "batch", batch_size_);
  QUORATE_CHECK(batch_size_ <= staged_.size(), "batch", batch_size_, "of", staged_.size());
  QUORATE_CHECK(phase_ != phase::idle || !is_in_flight_, "staged", staged_.size());
  std::size_t bytes = 0;
  std::set<ownership> shards;
  for (std::size_t index = 0; index < staged_.size(); ++index) {
    bytes += staged_[index].bytes();
    if (index < batch_size_)
      shards.insert(staged_[index].shard);
  }
  for (const auto& [id, burst] : held_)
    bytes += burst.bytes;
  QUORATE_CHECK(bytes == staged_bytes_, bytes, "counted", staged_bytes_);
  // The transaction is fenced by the token of every shard that it writes to.
  QUORATE_CHECK(shards == batch_shards_, "batch", batch_size_);
  QUORATE_CHECK(
    std::includes(shards.begin(), shards.end(), discarded_shards_.begin(), discarded_shards_.end()),
    "batch", batch_size_);
}

} // namespace quorate::durable
