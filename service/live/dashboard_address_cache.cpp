#include "service/live/dashboard_address_cache.hpp"

#include "platform/threads.hpp"

#include <quorate/endpoint.hpp>

#include <cstddef>
#include <utility>

namespace quorate::service {

namespace {

/// The refresh interval is long, because addresses rarely change.
constexpr std::chrono::seconds address_refresh_interval{30};
/// The maximum number of cached nodes, which also bounds the lookup threads (one per node). Real
/// clusters have fewer members.
constexpr std::size_t cached_addresses_max = 32;

} // namespace

dashboard_address_cache::dashboard_address_cache(
  std::function<result<std::string>(const node_record&)> lookup)
  : lookup_(std::move(lookup)) {
  // nop
}

std::map<node_id, std::string> dashboard_address_cache::find(
  const std::vector<node_row>& rows, node_id self, std::chrono::steady_clock::time_point now) {
  std::map<node_id, std::string> out;
  if (!lookup_)
    return out;
  for (const auto& row : rows) {
    if (row.record.id == self || row.role == node_role::outsider)
      continue;
    refresh_address_if_due(row.record, now);
    const auto found = entries_.find(row.record.id);
    if (found != entries_.end() && !found->second.address.empty())
      out.emplace(row.record.id, found->second.address);
  }
  return out;
}

void dashboard_address_cache::refresh_address_if_due(const node_record& node,
                                                     std::chrono::steady_clock::time_point now) {
  const bool is_new = entries_.count(node.id) == 0;
  if (is_new && entries_.size() >= cached_addresses_max)
    return;
  auto& cached = entries_[node.id];
  if (cached.reply.valid()) {
    if (cached.reply.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      return;
    // Validates the address, because the dashboard turns it into a link.
    if (auto reply = cached.reply.get(); reply && (reply->empty() || parse_endpoint(*reply)))
      cached.address = std::move(*reply);
  }
  if (!is_new && now - cached.requested_at < address_refresh_interval)
    return;
  cached.requested_at = now;
  cached.reply = platform::call_on_new_thread("q.status",
                                              [lookup = lookup_, node] { return lookup(node); });
}

} // namespace quorate::service
