#include "runtime/wire/forwarded_watches.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::wire {

forwarded_watches::requests_by_address forwarded_watches::extract_forwarded_requests(
  kv::watch_request_batch& batch) {
  requests_by_address out;
  const auto forward = [&](kv::watch_request& request) {
    return std::visit(
      [&](auto& content) {
        const auto found = remote_watches_.find(content.id);
        if (found == remote_watches_.end())
          return false;
        const auto remote = found->second;
        if (std::holds_alternative<kv::watch_end>(request))
          remove(content.id);
        content.id = remote.remote_id;
        out[remote.address].requests.push_back(request);
        return true;
      },
      request);
  };
  auto& all = batch.requests;
  if (!remote_watches_.empty())
    all.erase(std::remove_if(all.begin(), all.end(), forward), all.end());
  for (const auto& each : all)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      awaiting_local_reply_[begun->id] = *begun;
    else if (const auto* ended = std::get_if<kv::watch_end>(&each))
      awaiting_local_reply_.erase(ended->id);
  return out;
}

std::optional<forwarded_watches::forwarded_watch_request> forwarded_watches::forward_if_refused(
  const kv::watch_notification& update, kv::watch_id remote_id) {
  if (const auto* begun = std::get_if<kv::watch_begun>(&update))
    awaiting_local_reply_.erase(begun->id);
  const auto* ended = std::get_if<kv::watch_ended>(&update);
  if (ended == nullptr)
    return std::nullopt;
  auto pending = awaiting_local_reply_.extract(ended->id);
  if (!pending || ended->reason.code != errc::not_leader || ended->reason.leader_address.empty())
    return std::nullopt;
  remote_watches_[ended->id] = {ended->reason.leader_address, remote_id};
  client_watch_ids_[remote_id] = ended->id;
  forwarded_watch_request out{ended->reason.leader_address, std::move(pending.mapped())};
  out.request.id = remote_id;
  return out;
}

void forwarded_watches::exclude_from(kv::watch_mark& mark) const {
  for (const auto& entry : remote_watches_)
    mark.lagging_watches.push_back(entry.first);
}

/// Progress notifications are dropped: they are optional, and refer to a whole connection instead
/// of one watch.
bool forwarded_watches::translate_to_client_id(kv::watch_notification& update) {
  return std::visit(
    [&](auto& content) {
      if constexpr (std::is_same_v<std::decay_t<decltype(content)>, kv::watch_mark>) {
        return false;
      } else {
        const auto found = client_watch_ids_.find(content.id);
        if (found == client_watch_ids_.end())
          return false;
        content.id = found->second;
        if (std::holds_alternative<kv::watch_ended>(update))
          remove(content.id);
        return true;
      }
    },
    update);
}

forwarded_watches::requests_by_address forwarded_watches::cancel_all() {
  requests_by_address out;
  for (const auto& [id, remote] : std::exchange(remote_watches_, {}))
    out[remote.address].requests.emplace_back(kv::watch_end{remote.remote_id});
  client_watch_ids_.clear();
  awaiting_local_reply_.clear();
  return out;
}

void forwarded_watches::remove(kv::watch_id id) {
  const auto found = remote_watches_.find(id);
  if (found == remote_watches_.end())
    return;
  client_watch_ids_.erase(found->second.remote_id);
  remote_watches_.erase(found);
}

} // namespace quorate::wire
