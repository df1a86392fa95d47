// Requests to a node: notes where each answer goes, and sends answers in batches.
#include "actors/node/node_actor.hpp"
#include "runtime/base/one_of.hpp"

#include <caf/all.hpp>

#include <chrono>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::actors {

namespace {

errc outcome_of(const driver::reply_body& body) {
  if (const auto* refused = std::get_if<kv::refusal>(std::get_if<kv::store_reply>(&body)))
    return refused->reason.code;
  const auto* reply = std::get_if<kv::reply>(&body);
  const auto* refusal = reply != nullptr ? std::get_if<error>(reply) : nullptr;
  return refusal != nullptr ? refusal->code : errc::none;
}

/// Only connections forward requests; within a process, each node is reached directly.
template <class T>
constexpr bool is_forwarded = base::is_one_of<T, wire::forward_request, wire::forwarded_request>;

driver::request_class class_of_content(const client_side::request_content& content) {
  if (const auto* one_key = std::get_if<kv::request>(&content))
    return driver::class_of(*one_key);
  const auto* store = std::get_if<kv::store_request>(&content);
  return store != nullptr ? driver::class_of(*store) : driver::request_class::other;
}

} // namespace

void node_actor::handle(client_requests& requests) {
  const auto* log = driver_->raft_core();
  const auto last = log != nullptr ? log->current_status().last_log_position.index : log_index{};
  const auto asked_ms = stood_still_ms_ != 0 ? stood_still_ms_ : process_.now_ms(clock());
  const auto now = clock().now();
  for (auto& request : requests.all) {
    if (std::holds_alternative<ops::nodes_request>(request.content)) {
      replies_.add(current_sender(), {request.client, request.attempt, driver_->nodes()});
      continue;
    }
    const auto kind = class_of_content(request.content);
    reads_ += kind == driver::request_class::read ? 1 : 0;
    const auto* one_key = std::get_if<kv::request>(&request.content);
    const auto* store = std::get_if<kv::store_request>(&request.content);
    const auto token = callers_.add({current_sender(),
                                     request.client,
                                     request.attempt,
                                     {},
                                     one_key != nullptr ? slow_.track(*one_key, last, asked_ms)
                                     : store != nullptr ? slow_.track(*store, last, asked_ms)
                                                        : driver::tracked_request{},
                                     kind,
                                     now,
                                     request.by.user});
    std::visit(
      [&](auto& content) {
        using type = std::decay_t<decltype(content)>;
        if constexpr (is_forwarded<type>)
          answer({token, kv::reply{make_error(errc::unreachable)}, 0}, now);
        else if constexpr (
          wire::is_for_store<
            type> || std::is_same_v<type, membership::reconfigure_request> || std::is_same_v<type, ops::transfer_request>)
          driver_->request(token, std::move(content), request.by);
        else if constexpr (!std::is_same_v<type, ops::nodes_request>)
          driver_->request(token, std::move(content));
      },
      request.content);
  }
  flush_soon();
}

caf::response_promise node_actor::handle(membership::provision_request what) {
  auto promise = make_response_promise();
  driver_->request(callers_.add({nullptr, {}, 0, promise, {}}), std::move(what));
  flush_soon();
  return promise;
}

caf::response_promise node_actor::handle(membership::forced_provision_request what) {
  auto promise = make_response_promise();
  driver_->request(callers_.add({nullptr, {}, 0, promise, {}}), std::move(what));
  flush_soon();
  return promise;
}

caf::response_promise node_actor::handle(ops::joined_request what) {
  auto promise = make_response_promise();
  driver_->request(callers_.add({nullptr, {}, 0, promise, {}}), what);
  flush_soon();
  return promise;
}

void node_actor::record_latency(const waiting_caller& caller, caf::actor_clock::time_point now) {
  using driver::request_class;
  const auto latency_us = static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::microseconds>(now - caller.arrived).count());
  if (caller.kind == request_class::read)
    read_latency_.record(latency_us);
  else if (caller.kind == request_class::write || caller.kind == request_class::procedure)
    write_latency_.record(latency_us);
}

void node_actor::answer(driver::reply reply, caf::actor_clock::time_point now) {
  auto caller = callers_.take(reply.token);
  const auto outcome = outcome_of(reply.body);
  if (caller.watched.arrived_ms != 0)
    slow_.on_reply(caller.watched, outcome, process_.now_ms(clock()));
  // Redirects and rejections are immediate, and would make an outage look fast.
  if (outcome == errc::none || outcome == errc::outcome_unknown)
    record_latency(caller, now);
  audit_.record_if_auditable(caller.kind, caller.user, reply.body);
  std::visit(
    [&](auto& body) {
      using body_type = std::decay_t<decltype(body)>;
      if constexpr (base::is_one_of<body_type, ops::provision_reply, ops::joined_reply>)
        caller.promise.deliver(std::move(body));
      else
        replies_.add(caller.reply_to, {caller.client, caller.attempt, std::move(body)});
    },
    reply.body);
}

// -- watches --------------------------------------------------------------------------------------

void node_actor::handle(watch_requests& requests) {
  const kv::watcher_id who{current_sender()->id()};
  const auto [place, fresh] = watchers_.emplace(who, caf::actor_cast<caf::actor>(current_sender()));
  if (fresh)
    monitors_.add(place->second,
                  [this, id = place->second.id()](const caf::error&) { forget_watcher(id); });
  for (auto& each : requests.calls.requests)
    driver_->watch(who, std::move(each));
  flush_soon();
}

void node_actor::send_watch_replies(std::vector<kv::watcher_update> news) {
  std::map<kv::watcher_id, watch_replies> out;
  for (auto& each : news) {
    audit_.record_if_auditable(each.update);
    out[each.recipient].report.updates.push_back(std::move(each.update));
  }
  for (auto& [watcher, replies] : out) {
    const auto found = watchers_.find(watcher);
    if (found == watchers_.end()) {
      driver_->remove_watcher(watcher); // The watcher ended while its watch began.
      continue;
    }
    replies.from = setup_.options.address;
    send(found->second, std::move(replies));
  }
}

void node_actor::forget_watcher(caf::actor_id watcher) {
  const kv::watcher_id who{watcher};
  if (watchers_.erase(who) != 0 && driver_ != nullptr)
    driver_->remove_watcher(who);
}

} // namespace quorate::actors
