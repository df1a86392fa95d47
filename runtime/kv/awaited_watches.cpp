// Watches that have been requested and wait until their node knows how far the leader's store is.
// They can be ended, and asked for their progress, like all others.
#include "runtime/kv/watches.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

std::optional<awaited_watch> watches::await(watcher_id who, watch_begin what) {
  auto& holder = holder_of(who);
  if (!is_free(holder, what.id))
    return std::nullopt;
  const awaited_watch out{who, what.id, ++last_awaited_};
  holder.awaited.emplace(out.id, request{std::move(what), out.number, {}});
  return out;
}

const watch_begin* watches::find_awaited(const awaited_watch& which) const {
  const auto holder = watchers_.find(which.who);
  if (holder == watchers_.end())
    return nullptr;
  const auto& awaited = holder->second.awaited;
  const auto found = awaited.find(which.id);
  return found != awaited.end() && found->second.number == which.number ? &found->second.what
                                                                        : nullptr;
}

/// None: the watch has ended since.
std::optional<watches::request> watches::take_awaited(const awaited_watch& which) {
  if (find_awaited(which) == nullptr)
    return std::nullopt;
  return std::move(watchers_.at(which.who).awaited.extract(which.id).mapped());
}

void watches::begin(const awaited_watch& which, const store& at) {
  auto found = take_awaited(which);
  if (!found)
    return;
  if (!found->what.from)
    found->what.from = revision{at.current().value + 1};
  begin(which.who, std::move(found->what), at);
  if (found->progress_wanted)
    request_progress(which.who, which.id, found->progress_wanted);
}

void watches::refuse(const awaited_watch& which, const error& why) {
  if (take_awaited(which))
    refuse(which.who, which.id, why);
}

/// Answered once the watch has begun.
void watches::request_awaited_progress(watcher_id who, watch_id which, revision reached) {
  const auto holder = watchers_.find(who);
  if (holder == watchers_.end())
    return;
  if (const auto found = holder->second.awaited.find(which); found != holder->second.awaited.end())
    found->second.progress_wanted = std::max(found->second.progress_wanted, reached);
}

} // namespace quorate::kv
