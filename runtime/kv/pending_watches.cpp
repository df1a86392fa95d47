// Pending watches, which can't start until their node learns the leader's commit position. Like
// active watches, they accept cancellations and progress requests.
#include "runtime/kv/watches.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

std::optional<pending_watch> watches::add_pending(watcher_id owner_id, watch_begin spec) {
  auto& owner = find_or_add_watcher(owner_id);
  if (!check_id_unused(owner, spec.id))
    return std::nullopt;
  const pending_watch out{owner_id, spec.id, ++last_request_serial_};
  owner.pending_watches.emplace(out.id, pending_request{std::move(spec), out.request_serial, {}});
  return out;
}

const watch_begin* watches::find_pending(const pending_watch& pending) const {
  const auto owner = watchers_.find(pending.owner);
  if (owner == watchers_.end())
    return nullptr;
  const auto& awaited = owner->second.pending_watches;
  const auto found = awaited.find(pending.id);
  return found != awaited.end() && found->second.request_serial == pending.request_serial
           ? &found->second.spec
           : nullptr;
}

/// Removes and returns the pending request; nullopt if the watch was cancelled meanwhile.
std::optional<watches::pending_request> watches::take_pending(const pending_watch& pending) {
  if (find_pending(pending) == nullptr)
    return std::nullopt;
  return std::move(watchers_.at(pending.owner).pending_watches.extract(pending.id).mapped());
}

void watches::start(const pending_watch& pending, const store& source) {
  auto found = take_pending(pending);
  if (!found)
    return;
  if (!found->spec.start_revision)
    found->spec.start_revision = revision{source.current_revision().value + 1};
  start(pending.owner, std::move(found->spec), source);
  if (found->progress_target_revision)
    request_progress(pending.owner, pending.id, found->progress_target_revision);
}

void watches::refuse(const pending_watch& pending, const error& reason) {
  if (take_pending(pending))
    refuse(pending.owner, pending.id, reason);
}

/// Records a progress request, to be served after the watch starts.
void watches::defer_progress_request(watcher_id owner_id, watch_id id, revision reached) {
  const auto owner = watchers_.find(owner_id);
  if (owner == watchers_.end())
    return;
  if (const auto found = owner->second.pending_watches.find(id);
      found != owner->second.pending_watches.end())
    found->second.progress_target_revision = std::max(found->second.progress_target_revision,
                                                      reached);
}

} // namespace quorate::kv
