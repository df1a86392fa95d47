#include "runtime/durable/sql/reminder_lister.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable::sql {

std::uint64_t reminder_lister::due_ms(std::uint32_t shard, const pass& next) const {
  if (!context_.is_current(shard))
    return never;
  return next.cursor ? 0 : context_.now().steady_ms_at(next.until_ms);
}

std::uint64_t reminder_lister::due_ms() const {
  if (is_in_flight_)
    return never;
  auto out = never;
  for (const auto& [shard, next] : passes_)
    out = std::min(out, due_ms(shard, next));
  return std::max(out, backoff_.not_before_ms());
}

void reminder_lister::advance() {
  if (due_ms() > context_.now_ms())
    return;
  read_request request;
  for (auto& [shard, next] : passes_)
    if (due_ms(shard, next) <= context_.now_ms()) {
      if (!next.cursor)
        next = {context_.now().wall_ms + context_.options.poll_interval_ms, std::string{}};
      next.is_in_flight = true;
      request.shards.insert(shard);
      request.due.push_back({shard, {next.until_ms, 0, *next.cursor}});
    }
  for (auto& query : request.due)
    query.content.limit = 1 + context_.options.page_keys_max / request.shards.size();
  is_in_flight_ = true;
  context_.send_verified(
    request, [this, queries = request.due](result<item_reply> reply, const auto& verified) {
      is_in_flight_ = false;
      listed_until_ms_ = 0;
      if (!reply) {
        context_.report("Reminders can't be listed", reply.error());
        return backoff_.record_failure(context_.now_ms());
      }
      backoff_.record_success();
      for (std::size_t index = 0; index < queries.size(); ++index)
        if (const auto& [shard, query] = queries[index]; verified.contains(shard))
          on_page(shard, query.limit, std::move(reply->due.at(index)));
    });
}

void reminder_lister::on_page(std::uint32_t shard, std::uint64_t limit, due_page page) {
  auto& current = passes_.at(shard);
  if (!std::exchange(current.is_in_flight, false)) // The pass has been restarted.
    return;
  current.cursor = page.entities.size() < limit ? std::nullopt
                                                : std::optional{std::move(page.cursor)};
  for (auto& each : page.entities) {
    // A reminder without a time of its own has waited since now.
    const auto wall_ms = each.due_ms != 0 ? each.due_ms : context_.now().wall_ms;
    agenda_.hint_reminder({shard, std::move(each.key)}, wall_ms);
    listed_until_ms_ = std::max(listed_until_ms_, wall_ms);
  }
}

} // namespace quorate::durable::sql
