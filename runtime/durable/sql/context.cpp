#include "runtime/durable/sql/context.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/sql/split_request.hpp"
#include "runtime/kv/reply_leases.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable::sql {

namespace {

void set_due_time(const delivery_clock& clock, item_write& reminders) {
  const auto record = read_entity_record(reminders.value.view());
  if (is_due_at_once(record)) {
    reminders.due_ms = 0;
    return;
  }
  for (const auto& each : record->reminders) {
    reminders.due_ms = std::min(reminders.due_ms, each.due_ms);
    reminders.delay_ms = std::min(reminders.delay_ms, clock.delay_of(each).value_or(no_time));
  }
}

} // namespace

item_write to_write(const delivery_clock& clock, in_shard<item_value> item, revision committed) {
  item_write out{item.shard, std::move(item.content.key), std::move(item.content.value), committed};
  if (out.key.kind == item_kind::reminders)
    set_due_time(clock, out);
  else if (out.key.kind == item_kind::reply)
    out.delay_ms = item.content.retention_ms != 0 ? item.content.retention_ms
                                                  : kv::reply_leases::retention_ms_max;
  return out;
}

context::context(const storage_options& settings, const engine_parts& host)
  : options(settings),
    set(host.set),
    keys(host.keys),
    journal(host.keys),
    shard_count(host.shard_count),
    reply_retention_ms(host.reply_retention_ms),
    engine_(host) {
  // nop
}

// -- shards ---------------------------------------------------------------------------------------

shard_status* context::find(std::uint32_t shard) {
  const auto found = shards_.find(shard);
  return found != shards_.end() ? &found->second : nullptr;
}

const shard_status* context::find(std::uint32_t shard) const {
  const auto found = shards_.find(shard);
  return found != shards_.end() ? &found->second : nullptr;
}

bool context::is_current(std::uint32_t shard) const {
  const auto* status = find(shard);
  return status != nullptr && status->is_current;
}

void context::acquire(std::uint32_t shard, revision token) {
  shards_[shard] = {token, ++last_epoch_};
  set_changed();
}

void context::release(std::uint32_t shard) {
  invalidate(shard);
  shards_.erase(shard);
}

void context::invalidate(std::uint32_t shard) {
  auto* status = find(shard);
  if (status == nullptr)
    return;
  status->is_current = false;
  status->epoch = ++last_epoch_;
  set_changed();
  for (const auto& expected : expectations_)
    expected->erase(shard);
}

void context::on_edited(std::uint32_t shard, bool announces_edit) {
  constexpr std::uint64_t edit_timeout_ms = 1'000;
  invalidate(shard);
  shards_.at(shard).recovery_backoff.delay_next_request(now_ms(),
                                                        announces_edit ? edit_timeout_ms : 0);
}

void context::invalidate_current_shards() {
  for (const auto& [shard, status] : shards_)
    if (status.is_current)
      invalidate(shard);
}

void context::expect(std::uint32_t shard, const position& end) {
  shards_.at(shard).next_end = end;
  for (const auto& expected : expectations_)
    if (const auto found = expected->find(shard); found != expected->end())
      found->second.push_back(end);
}

// -- requests -------------------------------------------------------------------------------------

void context::send(sharding::request request, std::function<void(const store_response&)> then) {
  const request_id id{++engine_.last_request};
  store_requests_.emplace(id, std::move(then));
  engine_.output.requests.emplace_back(id, std::move(request));
}

void context::send(item_request request, std::function<void(result<item_reply>)> then) {
  const request_id id{++engine_.last_request};
  item_requests_.emplace(id, std::move(then));
  engine_.output.item_requests.emplace_back(id, std::move(request));
}

void context::send_verified(item_request request, verified_callback then) {
  const auto expected = std::make_shared<expectations>();
  for (const auto shard : shards_of(request)) {
    const auto& status = shards_.at(shard);
    auto& allowed = (*expected)[shard] = {status.end};
    if (status.next_end.offset > status.end.offset)
      allowed.push_back(status.next_end);
  }
  expectations_.push_back(expected);
  send(std::move(request), [this, expected, done = std::move(then)](result<item_reply> reply) {
    std::erase(expectations_, expected);
    if (!reply && !expected->empty())
      invalidate_current_shards();
    const auto verified = reply ? verify(*expected, *reply) : std::set<std::uint32_t>{};
    done(std::move(reply), verified);
  });
}

std::set<std::uint32_t> context::verify(const expectations& expected, const item_reply& reply) {
  std::set<std::uint32_t> out;
  for (const auto& [shard, allowed] : expected)
    if (const auto found = reply.positions.find(shard);
        (found != reply.positions.end() && found->second.cluster == options.cluster
         && std::ranges::contains(allowed, found->second.reached))
        || mutated(mutant::sql_position_unchecked))
      out.insert(shard);
    else
      invalidate(shard);
  return out;
}

bool context::on_reply(request_id id, const store_response& reply) {
  const auto sent = store_requests_.extract(id);
  if (!sent)
    return false;
  set_changed();
  sent.mapped()(reply);
  return true;
}

void context::on_reply(request_id id, result<item_reply> reply) {
  set_changed();
  counts.errors_total += !reply || !reply->failures.empty() ? 1 : 0;
  if (const auto sent = item_requests_.extract(id))
    sent.mapped()(std::move(reply));
}

void context::report_refusals(const item_reply& reply) {
  counts.refused_rows_total += reply.refusals.size();
  for (const auto& [entity, message] : reply.refusals)
    report("The database has refused JSON, so its views show none for this entity",
           make_error(errc::invalid_argument, message), entity);
}

void context::report(const char* activity, const error& reason, const std::string& entity) {
  constexpr std::uint64_t interval_ms = 60'000;
  auto& next_ms = next_report_ms_[activity];
  if (now_ms() < next_ms)
    return;
  next_ms = now_ms() + interval_ms;
  engine_.output.problems.push_back({entity, {reason.code, activity + (": " + reason.message)}});
}

} // namespace quorate::durable::sql
