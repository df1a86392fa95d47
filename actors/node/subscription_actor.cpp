#include "actors/node/subscription_actor.hpp"

#include "actors/process/process.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::actors {

subscription_actor::subscription_actor(caf::actor_config& config,
                                       caf::actor_clock::time_point start)
  : event_actor(config),
    monitors_(*this),
    start_(start) {
  // nop
}

const char* subscription_actor::name() const {
  return "subscription";
}

caf::behavior subscription_actor::make_behavior() {
  return {
    // -- nodes
    [this](transitions_applied& x) {
      remember_reporter();
      std::vector<transition> ready;
      for (auto& one : x.transitions)
        order_.add(std::move(one), now_ms(), ready);
      order_.add_applied_version(x.version, now_ms());
      deliver(std::move(ready));
    },
    // -- subscribers
    [this](actors::subscribe_transitions& x) { callbacks_.push_back(std::move(x.on_transition)); },
    [this](const subscribe_events& x) { subscribe(x); },
    [this](unsubscribe_events) { forget(current_sender()->id()); },
    [this](const acknowledge_events& x) {
      feed_.acknowledge(membership::subscriber_id{current_sender()->id()}, x.count);
      deliver_events();
    },
    [this](const refusals_reported& x) {
      for (const auto& each : x.refusals) {
        auto& all = refusal_callbacks_;
        all.erase(std::remove_if(all.begin(), all.end(),
                                 [&each](const auto& callback) {
                                   return !callback(each.record, each.suppressed_count);
                                 }),
                  all.end());
      }
    },
    [this](subscribe_refusals& x) { refusal_callbacks_.push_back(std::move(x.on_refusal)); },
    // -- itself
    [this](alarm) {
      alarm_ms_.reset();
      std::vector<transition> ready;
      order_.tick(now_ms(), ready);
      deliver(std::move(ready));
    },
    [this](flush) {
      requested_table_ = false;
      deliver_events();
    },
    [this](actor_ended& x) { monitors_.handle_exit(x); },
  };
}

void subscription_actor::deliver(std::vector<transition> ready) {
  for (auto& change : ready) {
    for (const auto& callback : callbacks_)
      callback(change);
    feed_.add(std::move(change));
  }
  feed_.skip_to(order_.passed_version());
  deliver_events();
  const auto due_ms = order_.next_due_ms();
  if (!due_ms || alarm_ms_)
    return;
  alarm_ms_ = due_ms;
  const auto now = now_ms();
  delayed_send(this, std::chrono::milliseconds{*due_ms > now ? *due_ms - now : 0}, alarm{});
}

// -- actors ---------------------------------------------------------------------------------------

void subscription_actor::subscribe(const subscribe_events& x) {
  const membership::subscriber_id who{current_sender()->id()};
  auto handle = caf::actor_cast<caf::actor>(current_sender());
  if (subscribers_.emplace(who, handle).second)
    monitors_.add(handle, [this, id = handle.id()](const caf::error&) { forget(id); });
  feed_.subscribe(who, x.options);
  deliver_events();
}

void subscription_actor::forget(caf::actor_id who) {
  const membership::subscriber_id id{who};
  feed_.unsubscribe(id);
  monitors_.remove(who);
  subscribers_.erase(id);
}

void subscription_actor::deliver_events() {
  std::map<membership::subscriber_id, membership_events> batches;
  for (auto& x : feed_.take_deliveries())
    batches[x.receiver].events.push_back(std::move(x.payload));
  for (auto& [to, batch] : batches)
    send(subscribers_.at(to), std::move(batch));
  if (feed_.needs_nodes_table())
    request_table();
}

/// One request at a time, and the next after a pause. If there is no node to ask, the next one that
/// reports will be asked.
void subscription_actor::request_table() {
  if (requested_table_)
    return;
  caf::actor node;
  while (!node && !reporters_.empty())
    if (node = caf::actor_cast<caf::actor>(reporters_.back()); !node)
      reporters_.pop_back();
  if (!node)
    return;
  requested_table_ = true;
  const std::chrono::milliseconds wait{table_wait_ms};
  delayed_send(this, wait, flush{});
  request(node, wait, nodes_table_request{})
    .then(
      [this](nodes_table_reply& x) {
        feed_.add(std::move(x.table));
        deliver_events();
      },
      [this, reporter = node.address()](const caf::error&) {
        reporters_.erase(std::remove(reporters_.begin(), reporters_.end(), reporter),
                         reporters_.end());
      });
}

void subscription_actor::remember_reporter() {
  const auto who = caf::actor_cast<caf::actor_addr>(current_sender());
  reporters_.erase(std::remove(reporters_.begin(), reporters_.end(), who), reporters_.end());
  reporters_.push_back(who);
  if (reporters_.size() > reporters_max)
    reporters_.pop_front();
}

std::uint64_t subscription_actor::now_ms() const {
  return ms_since(start_, clock());
}

void subscription_actor::on_exit() {
  callbacks_.clear();
  subscribers_.clear();
  refusal_callbacks_.clear();
}

} // namespace quorate::actors
