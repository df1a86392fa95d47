#include "actors/durable/hosted_messages.hpp"

#include "actors/durable/json_input.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <set>

namespace quorate::api {

result<hosted_messages> hosted_messages::read(const client& store, const std::string& set) {
  const sharding::shard_keys keys{set};
  const auto folder = kv::prefix_range(
    keys.health_report_key(sharding::shard_key_kind::exposed_messages));
  hosted_messages out;
  const auto listed = read_pages(
    store, txns::key_value_query(folder), [&](const kv::range_reply& page) {
      for (const auto& record : page.range.records)
        if (const auto key = keys.parse(record.key))
          out.by_host_[key->process] = durable::read_record<std::vector<exposed_layout>>(
                                         record.value.view())
                                         .value_or(std::vector<exposed_layout>{});
      return result<void>{};
    });
  return listed ? result<hosted_messages>{std::move(out)} : listed.error();
}

message_exposure hosted_messages::exposure_of(const std::string& message) const {
  auto out = by_host_.empty() ? message_exposure::unknown : message_exposure::none;
  for (const auto& [host, messages] : by_host_)
    for (const auto& each : messages)
      if (each.name == message)
        out = std::max(out, each.is_stream ? message_exposure::stream : message_exposure::request);
  return out;
}

bool hosted_messages::is_accepted_by_other_release(const std::string& owner,
                                                   const std::string& message,
                                                   std::string_view json) const {
  std::set<std::string_view> layouts;
  std::string_view owners_layout;
  for (const auto& [host, messages] : by_host_)
    for (const auto& each : messages)
      if (each.name == message) {
        layouts.insert(each.layout);
        owners_layout = host == owner ? std::string_view{each.layout} : owners_layout;
      }
  layouts.erase(owners_layout);
  return std::any_of(layouts.begin(), layouts.end(), [json](std::string_view layout) {
    return fits_layout(durable::parse_layout(layout), json);
  });
}

} // namespace quorate::api
