// The part of `durable_host` that publishes its metrics, its problems and its exposed messages.
#include "actors/durable/durable_host.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/participant_actor.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/durable/entity_reports.hpp"

#include <utility>

namespace quorate::api {

void durable_host::publish_exposed_messages(const shard_set_listener& set) {
  store_->sharding().send_if_started(report_health{&set, sharding::shard_key_kind::exposed_messages,
                                                   handlers_.exposed().to_record()});
}

/// Polls the engine, so that requests pay nothing.
void durable_host::schedule_health_report(const std::weak_ptr<const shard_set_listener>& set,
                                          health_reports published) {
  auto poll = [weak = weak_from_this(), set, before = std::move(published)] {
    const auto self = weak.lock();
    const auto listener = set.lock();
    if (self == nullptr || listener == nullptr || actors::process_exit::is_exiting())
      return;
    self->refresh_cluster_time();
    std::unique_lock lock{self->mutex_};
    self->set_engine_time();
    auto troubles = self->engine_.troubled_entities();
    if (self->clock_.error_ms() != 0)
      troubles.push_back({health_check::wrong_clocks});
    health_reports current{durable::write_entity_report(troubles), {}};
    const auto database = self->engine_.counts_of_database();
    lock.unlock();
    if (database && database->refused_shards != 0)
      current.refused_partitions = std::to_string(database->refused_shards);
    using kind = sharding::shard_key_kind;
    auto& process = self->store_->sharding();
    if (current.troubled_entities != before.troubled_entities)
      process.send_if_started(
        report_health{listener.get(), kind::troubled_entities, current.troubled_entities});
    if (current.refused_partitions != before.refused_partitions)
      process.send_if_started(
        report_health{listener.get(), kind::refused_partitions, current.refused_partitions});
    self->schedule_health_report(set, std::move(current));
  };
  store_->sharding().shard_call_host()->run_after(std::chrono::seconds{1}, std::move(poll));
}

void durable_host::add_counters(std::vector<counter>& counters) {
  using base::metric;
  std::unique_lock lock{mutex_};
  set_engine_time();
  const auto clock_error_ms = clock_.error_ms();
  const auto counts = engine_.counts();
  const auto database = engine_.counts_of_database();
  const auto messages = engine_.times_by_message();
  lock.unlock();
  for (const auto& [name, times] : messages) {
    const auto label = handlers_.set() + '/' + kv::escape_name(name);
    base::append_counter(counters, metric::durable_handler_calls_total, times.calls, label);
    base::append_counter(counters, metric::durable_handler_ms_total, times.handler_ms, label);
    base::append_counter(counters, metric::durable_queue_delay_ms_total, times.queue_delay_ms,
                         label);
  }
  const auto add = [&](metric name, std::uint64_t value) {
    base::append_counter(counters, name, value, handlers_.set());
  };
  add(metric::durable_changes_total, counts.changes_total);
  add(metric::durable_clock_error_seconds, clock_error_ms / 1'000);
  add(metric::durable_commits_total, counts.commits_total);
  add(metric::durable_dead_letters_total, counts.dead_letters_total);
  add(metric::durable_displaced_total, counts.displaced_total);
  add(metric::durable_memory_budget_bytes, counts.memory_budget_bytes);
  add(metric::durable_memory_bytes, counts.memory_bytes);
  add(metric::durable_overdue_ms, counts.overdue_ms);
  add(metric::durable_problems_total, counts.problems_total);
  add(metric::durable_refused_total, counts.refused_total);
  add(metric::durable_rows_loaded_total, counts.rows_loaded_total);
  add(metric::durable_scheduled, counts.scheduled);
  add(metric::durable_staged_bytes, counts.staged_bytes);
  add(metric::durable_waiting_requests, counts.waiting_requests);
  add(metric::durable_waits_total, counts.waits_total);
  add(metric::entities_active, counts.active);
  add(metric::entities_activated_total, counts.activated_total);
  add(metric::entities_passivated_total, counts.activated_total - counts.active);
  if (!database)
    return;
  add(metric::durable_database_errors_total, database->errors_total);
  add(metric::durable_database_loads_total, database->loads_total);
  add(metric::durable_journal_bytes, database->journal_bytes);
  add(metric::durable_refused_partitions, database->refused_shards);
  add(metric::durable_refused_rows_total, database->refused_rows_total);
}

} // namespace quorate::api
