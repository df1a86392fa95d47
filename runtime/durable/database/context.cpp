#include "runtime/durable/database/context.hpp"

#include <utility>

namespace quorate::durable {

void database_context::send(sharding::request request,
                            std::function<void(const store_response&)> then) {
  const request_id id{++last_request_};
  store_requests_.emplace(id, std::move(then));
  output_.requests.emplace_back(id, std::move(request));
}

void database_context::send(database_request request,
                            std::function<void(result<database_reply>)> then) {
  const request_id id{++last_request_};
  database_requests_.emplace(id, std::move(then));
  output_.database_requests.emplace_back(id, std::move(request));
}

bool database_context::on_reply(request_id id, const store_response& reply) {
  const auto sent = store_requests_.extract(id);
  if (sent)
    sent.mapped()(reply);
  return !sent.empty();
}

void database_context::on_reply(request_id id, result<database_reply> reply) {
  if (const auto sent = database_requests_.extract(id))
    sent.mapped()(std::move(reply));
}

void database_context::report(const char* activity, const error& reason,
                              const std::string& entity) {
  constexpr std::uint64_t interval_ms = 60'000;
  ++counts.errors_total;
  auto& next_ms = next_report_ms_[activity];
  if (now_ms() < next_ms)
    return;
  next_ms = now_ms() + interval_ms;
  output_.problems.push_back({entity, {reason.code, activity + (": " + reason.message)}});
}

} // namespace quorate::durable
