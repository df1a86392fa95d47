#include "service/live/page_addresses.hpp"

#include <quorate/endpoint.hpp>

#include <cstddef>
#include <utility>

namespace quorate::service {

namespace {

/// The refresh interval is long, because addresses rarely change.
constexpr std::chrono::seconds request_period{30};
/// Bounds the number of request threads, one per node. Clusters have fewer members than this.
constexpr std::size_t entries_max = 32;

} // namespace

page_addresses::page_addresses(std::function<result<std::string>(const node_record&)> lookup)
  : lookup_(std::move(lookup)) {
  // nop
}

std::map<node_id, std::string> page_addresses::find(const std::vector<node_row>& rows, node_id self,
                                                    std::chrono::steady_clock::time_point now) {
  std::map<node_id, std::string> out;
  if (!lookup_)
    return out;
  for (const auto& row : rows) {
    if (row.record.id == self || row.role == node_role::outsider)
      continue;
    request(row.record, now);
    const auto found = entries_.find(row.record.id);
    if (found != entries_.end() && !found->second.address.empty())
      out.emplace(row.record.id, found->second.address);
  }
  return out;
}

void page_addresses::request(const node_record& node, std::chrono::steady_clock::time_point now) {
  const bool is_new = entries_.count(node.id) == 0;
  if (is_new && entries_.size() >= entries_max)
    return;
  auto& entry = entries_[node.id];
  if (entry.reply.valid()) {
    if (entry.reply.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      return;
    // Validates the address, because the dashboard turns it into a link.
    if (auto reply = entry.reply.get(); reply && (reply->empty() || parse_endpoint(*reply)))
      entry.address = std::move(*reply);
  }
  if (!is_new && now - entry.requested < request_period)
    return;
  entry.requested = now;
  entry.reply = std::async(std::launch::async, lookup_, node);
}

} // namespace quorate::service
