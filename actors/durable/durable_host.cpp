#include "actors/durable/durable_host.hpp"

#include "quorate/error_kind.hpp"
#include "messages/membership.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/seed.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/queues/zones.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/calls/incoming_call.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "runtime/durable/database/entity_database.hpp"

#include <utility>

namespace quorate::api {

namespace {

durable::engine_options host_options_of(const handler_table& handlers,
                                        const durable_options& options,
                                        const fingerprint& cluster) {
  auto out = engine_options_of(handlers, options);
  if (active_simulation != nullptr && active_simulation->on_call)
    out.history.is_logged = out.history.has_payloads = true;
  if (options.database != nullptr)
    out.sql.emplace().cluster = cluster;
  return out;
}

} // namespace

std::uint32_t shard_count_of(const durable_options& options) noexcept {
  return options.database != nullptr ? durable::sql::set_shard_count : options.shards.count;
}

durable::engine_options engine_options_of(const handler_table& handlers,
                                          const durable_options& options) {
  durable::engine_options out;
  out.set = handlers.set();
  out.has_hooks = handlers.has_hooks();
  out.ignores_pause = handlers.is_index();
  out.shard_count = shard_count_of(options);
  out.idle_timeout_ms = clamp_job_duration_ms(options.idle_timeout);
  out.cache_bytes_max = options.cache_bytes_max;
  out.staged_bytes_max = options.staged_bytes_max;
  out.reply_retention_ms = clamp_job_duration_ms(options.idempotency_retention);
  out.attempts_max = options.attempts_max;
  out.retry_backoff = {clamp_job_duration_ms(options.first_backoff),
                       clamp_job_duration_ms(options.longest_backoff)};
  out.crashes_max = options.crashes_max;
  out.waiters_max = options.waiters_max;
  out.history = options.history;
  out.time_zones = find_time_zone;
  out.handler_timeout_ms = clamp_job_duration_ms(options.shards.patience);
  return out;
}

durable_host::durable_host(std::shared_ptr<client::state> store, const std::string& set,
                           detail::durable_program program, const durable_options& options,
                           const fingerprint& cluster)
  : store_(std::move(store)),
    handlers_(set, std::move(program)),
    handler_threads_max_(options.shards.handler_threads_max),
    backlog_bytes_max_(options.staged_bytes_max),
    accepted_ports_(options.accepted_ports),
    logs_calls_(options.history.is_logged),
    on_problem_(options.on_problem),
    tracer_(options.on_committed_call ? std::make_shared<call_tracer>(options.on_committed_call)
                                      : nullptr),
    callbacks_(store_->handle().make_callback_queue(work_kind::handler)),
    posted_events_(store_->handle().make_callback_queue(work_kind::engine)),
    crash_reporter_(store_->sharding().shared_crash_reporter()),
    database_(options.database),
    cluster_(cluster),
    database_threads_(std::make_shared<transient_threads>("q.database")),
    engine_(host_options_of(handlers_, options, cluster), base::random{draw_seed()}) {
  // nop
}

result<void> durable_host::register_types(const client& store) {
  return handlers_.register_types(store);
}

/// During the exit, callbacks run inline, and would lock twice.
bool durable_host::accepts_events() {
  return !actors::process_exit::is_exiting();
}

std::uint64_t durable_host::start_event() {
  set_engine_time();
  return engine_.now().steady_ms;
}

/// Returns a callback that passes its arguments to `event` within `update`, if the host exists.
template <class Event>
auto durable_host::updater(Event event) {
  return [weak = weak_from_this(), event](auto&&... arguments) {
    if (const auto self = weak.lock())
      self->update([&] { event(std::forward<decltype(arguments)>(arguments)...); });
  };
}

/// Like `updater`, but runs `event` on an engine thread, in order. The store's callbacks need
/// that, because they run on the node's thread, and the engine's work grows with the users' data.
template <class Event>
auto durable_host::posted_updater(Event event) {
  return [queue = posted_events_, run = updater(event)](auto argument) {
    queue->add_job([run, posted = std::move(argument)]() mutable { run(std::move(posted)); });
  };
}

shard_callbacks durable_host::callbacks() {
  return {updater([this](const shard& owned) {
            engine_.acquire(owned.number, revision{owned.token.value});
          }),
          updater([this](const shard& owned) { engine_.release(owned.number); }),
          [weak = weak_from_this()](incoming_call call) {
            if (const auto self = weak.lock())
              self->on_call(std::move(call));
          }};
}

std::function<void(std::uint32_t)> durable_host::drain_callback() {
  return updater([this](std::uint32_t shard) { engine_.drain(shard); });
}

std::function<void(calls::cancelled_call)> durable_host::cancellation_observer() {
  return posted_updater([this](const calls::cancelled_call& call) {
    engine_.cancel(call.key, durable::call_id{call.id.value});
  });
}

void durable_host::close() {
  update([this] { engine_.release_all(); });
  callbacks_->close();
  // The process may exit next, which isn't safe while a thread is inside a database's library.
  database_threads_->wait_until_idle(std::chrono::seconds{15});
}

// -- effects --------------------------------------------------------------------------------------

durable_host::deferred_effects durable_host::take_effects(std::uint64_t now_ms) {
  memory_.update(engine_);
  deferred_effects out{.of_engine = engine_.take_effects(), .now_ms = now_ms};
  update_watches(out.of_engine);
  out.replies = take_replies(out.of_engine, out.new_backlogs);
  if (out.of_engine.ends_turn)
    out.ended_turn = std::exchange(turn_, nullptr);
  return out;
}

void durable_host::perform(deferred_effects deferred, bool needs_thread) {
  auto& effects = deferred.of_engine;
  const auto now_ms = deferred.now_ms;
  deferred.ended_turn.reset();
  if (effects.requests_turn)
    store_->sharding().suspect_turns().request(updater([this](turn_queue::turn granted) {
      turn_ = std::move(granted);
      engine_.grant_turn();
    }));
  for (auto& [id, request] : effects.requests)
    store_->handle().submit(
      std::visit([](auto& x) { return client_side::client_request{std::move(x)}; },
                 request.content),
      posted_updater([this, sent = id](client_side::client_reply reply) {
        engine_.on_reply(sent, extract_store_reply(std::move(reply)));
      }));
  for (auto& [id, request] : effects.item_requests)
    submit_to_database(id, std::move(request));
  if (needs_thread)
    start_handlers(*callbacks_);
  for (const auto& reply : deferred.replies)
    send_reply(reply);
  for (const auto& key : deferred.new_backlogs)
    callbacks_->run_concurrently([self = shared_from_this(), key] { self->send_backlog(key); });
  publish(std::move(effects.committed_calls), now_ms);
  if (!effects.logged_calls.empty())
    log_calls(effects.logged_calls, now_ms);
  for (auto& problem : effects.problems)
    report(std::move(problem), now_ms);
}

/// Returns the replies that this thread sends. Converting a reply takes time in proportion to its
/// size, so further replies go to their entity's backlog, where they delay no other entity.
std::vector<durable_host::unsent_reply> durable_host::take_replies(
  durable::effects& effects, std::vector<std::string>& new_backlogs) {
  std::size_t budget_bytes = std::size_t{32} << 10;
  std::vector<unsent_reply> out;
  out.reserve(effects.replies.size());
  for (auto& [id, content] : effects.replies) {
    unsent_reply reply{std::move(calls_.extract(id).mapped()), std::move(content)};
    const auto& key = incoming_call::state::details(*reply.to.call).content.key;
    if (reply.bytes() <= budget_bytes && reply_backlogs_.count(key) == 0) {
      budget_bytes -= reply.bytes();
      out.push_back(std::move(reply));
      continue;
    }
    const auto [backlog, is_new] = reply_backlogs_.try_emplace(key);
    if (is_new)
      new_backlogs.push_back(key);
    backlog_bytes_ += reply.bytes();
    backlog->second.push_back(std::move(reply));
  }
  return out;
}

void durable_host::send_reply(const unsent_reply& reply) const {
  const auto& [to, content] = reply;
  to.call->reply(content ? handlers_.messages().reply_in(to.form, content->view())
                         : content.error());
}

void durable_host::send_backlog(const std::string& key) {
  for (;;) {
    std::optional<unsent_reply> next;
    update([&] {
      auto& backlog = reply_backlogs_.at(key);
      if (backlog.empty())
        return void(reply_backlogs_.erase(key));
      next = std::move(backlog.front());
      backlog.pop_front();
      backlog_bytes_ -= next->bytes();
    });
    if (!next)
      return;
    send_reply(*next);
  }
}

void durable_host::submit_to_database(durable::request_id id, durable::sql::item_request request) {
  const auto on_reply = updater([this, id](result<durable::sql::item_reply> reply) {
    engine_.on_item_reply(id, std::move(reply));
  });
  database_threads_->run([database = database_, json = item_json_, set = handlers_.set(),
                          sent = std::move(request), on_reply]() mutable {
    if (auto* records = std::get_if<durable::sql::apply_request>(&sent))
      json->add_to(*records);
    on_reply(database->execute(set, sent));
  });
}

/// Runs under the lock, so that no watch is closed before it is opened.
void durable_host::update_watches(durable::effects& effects) {
  for (auto& request : effects.opened_watches) {
    const auto client_id = client_handle::next_watch_id();
    const auto id = std::exchange(request.id, client_id);
    watches_.emplace(id, client_id);
    store_->handle().open_watch(
      std::move(request), false,
      posted_updater([this, id, client_id](const client_side::watch_notification& event) {
        engine_.on_watch(id, event);
        if (std::holds_alternative<kv::watch_batch>(event))
          store_->handle().acknowledge_watch(client_id);
      }));
  }
  for (const auto id : effects.closed_watches)
    store_->handle().close_watch(watches_.extract(id).mapped());
}

void durable_host::run_after(std::chrono::milliseconds delay, std::function<void()> callback) {
  store_->sharding().shard_call_host()->run_after(delay, std::move(callback));
}

void durable_host::publish(std::vector<std::shared_ptr<committed_call>> calls,
                           std::uint64_t now_ms) {
  for (const auto& call : calls)
    for (const auto& line : call->log) {
      auto record = problem_of_set(call->set, call->key, {errc::none, line}, call->traceparent);
      record.message = call->message;
      store_->sharding().problems().report(std::move(record), *callbacks_, now_ms);
    }
  if (tracer_ != nullptr && !calls.empty() && !tracer_->publish(std::move(calls), *callbacks_))
    report(
      {{}, make_error(errc::overloaded, "on_committed_call is too slow, so calls are dropped.")},
      now_ms);
}

void durable_host::log_index(const error& line) {
  if (line.code != errc::none)
    return update([&] { engine_.report({}, line.code, line.message); });
  auto record = problem_of_set(handlers_.set(), {}, line, {});
  record.message = "_quorate/index";
  store_->sharding().problems().report(std::move(record), *callbacks_, actors::boottime_ms());
}

/// The metric counts the problems that are dropped here.
void durable_host::report(durable::problem problem, std::uint64_t now_ms) {
  if (problem.is_dead_letter)
    report_incident(simulation_hooks::incident::dead_letter, handlers_.set(), problem.key,
                    problem.reason.message);
  constexpr std::size_t queued_max = 1'024;
  if (!on_problem_)
    return store_->sharding().problems().report(
      problem_of_set(handlers_.set(), std::move(problem.key), std::move(problem.reason),
                     problem.traceparent),
      *callbacks_, now_ms);
  if (queued_problems_ >= queued_max)
    return;
  ++queued_problems_;
  callbacks_->add_callback([self = shared_from_this(), reported = std::move(problem)] {
    --self->queued_problems_;
    self->on_problem_(reported.key, reported.reason);
  });
}

// -- handlers -------------------------------------------------------------------------------------

void durable_host::on_call(incoming_call call) {
  auto input = durable::read_request(call.input());
  if (input && input->waiter && input->request.message.empty()) {
    update([&] { engine_.stop_waiting(std::string{call.key()}, input->waiter); });
    return call.reply(std::string{});
  }
  if (!input)
    input = make_error(
      errc::malformed,
      "The call is not a request to a durable entity. All processes that join under this name must use quorate::durable_entities.");
  const auto& content = incoming_call::state::details(call).content;
  auto from = durable::read_caller_info(content.caller_info);
  if (const auto allowed = from ? durable::check_source(from->port.source, accepted_ports_)
                                : from.error();
      !allowed)
    return call.reply(allowed.error());
  if (input && serve_operator(call, input->request.message.view(), *from))
    return;
  if (const auto allowed = input ? authorize(call, input->request.message.view(), *from)
                                 : result<void>{};
      !allowed)
    return call.reply(allowed.error());
  const bool only_reads = input && input->only_reads;
  durable::reply_form form;
  auto request = input ? handlers_.accept(std::move(*input), content.metadata.view(), form, *from)
                       : input.error();
  if (request) {
    form.hides_exception = !from->client.empty();
    return start_request(std::move(call), std::move(*request), form);
  }
  // Neither invalid JSON nor a caller's retry as a read is the service's problem.
  if (form.wanted != durable::reply_form::kind::json
      && !(only_reads && request.error().code == errc::invalid_argument))
    update([&] {
      engine_.report(std::string{call.key()}, request.error().code,
                     "A request was refused: " + request.error().message);
    });
  call.reply(request.error());
}

/// Nodes and operators are trusted. So is a client without TLS, which gets here only while auth is
/// disabled.
result<void> durable_host::authorize(const incoming_call& call, std::string_view message,
                                     durable::caller_info& from) {
  const auto peer = incoming_call::state::principal_of(call);
  if (peer.by == proof::invalid)
    return make_error(errc::unreachable, "The caller's connection has closed.");
  if (peer.by == proof::certificate)
    from.client = peer.user;
  if (auto confined = durable::confine_to_client(from);
      !confined || from.client.empty() || handlers_.exposed().is_exposed(message))
    return confined;
  const auto allowed = operators_.authorize_writer(client{store_}, handlers_.set(),
                                                   {proof::certificate, from.client});
  if (allowed)
    return {};
  if (kind_of(allowed.error().code) != error_kind::unauthorised) // The request has had no effect.
    return make_error(errc::unreachable, "The entity's owner can't check the caller's permissions: "
                                           + allowed.error().message);
  return make_error(
    errc::permission_denied,
    "The user '" + from.client
      + "' may send only exposed messages. Expose this message, or grant --entities "
      + handlers_.set() + '.');
}

/// If the entity is ready, its handler runs on this thread. The key's next call starts before the
/// commit, so the requests of a hot entity share a transaction.
void durable_host::start_request(incoming_call call, durable::incoming_request request,
                                 durable::reply_form form) {
  const auto& details = incoming_call::state::details(call);
  request.traceparent = base::read_trace_context(details.content.traceparent);
  request.arrived_ms = details.arrived_ms;
  request.start_by_ms = details.start_by_ms;
  const bool may_wait = static_cast<bool>(request.waiter);
  const auto pending = std::make_shared<incoming_call>(std::move(call));
  std::optional<ready_handler> started;
  bool accepts_more = false;
  update([&] {
    const durable::call_id id{details.id.value};
    calls_.emplace(id, pending_call{pending, form});
    const bool are_others_ready = engine_.has_runnable();
    accepts_more = engine_.request(id, std::string{pending->key()}, std::move(request),
                                   details.deadline_ms);
    if (!are_others_ready)
      started = take_handler(engine_.now().steady_ms);
  });
  if (may_wait) // The engine knows the call by now, and so notices if its caller has left.
    incoming_call::state::declare_waiting(*pending);
  if (started) {
    run_handler(*started);
    update([&] { on_handler_returned(*started); });
  }
  if (accepts_more)
    pending->allow_next_call();
}

std::optional<durable_host::ready_handler> durable_host::take_handler(std::uint64_t now_ms) {
  auto input = has_ready_handler() ? engine_.next_invocation() : std::nullopt;
  if (!input)
    return std::nullopt;
  ++handler_threads_;
  if (input->call)
    incoming_call::state::set_handler_start(*calls_.at(input->call).call, now_ms);
  return ready_handler{std::move(*input)};
}

void durable_host::on_handler_returned(ready_handler& handler) {
  --handler_threads_;
  if (handler.outcome)
    return engine_.finished(handler.input.activation, std::move(*handler.outcome));
  --crashing_count_;
  engine_.report(
    {}, errc::handler_failed,
    "A request has failed with a fatal signal that the service has handled. If such signals are normal, call quorate::disable_fatal_signal_handlers.");
}

void durable_host::run_handler(ready_handler& handler) {
  auto& input = handler.input;
  struct {
    const durable::invocation& input;
    bool has_crashed;
  } running{input, false};
  std::optional<durable::handler_result> out;
  std::optional<crash_reporter::scope> on_crash;
  if (input.call) // The `crash_guard` finds a reminder or message that crashes.
    on_crash.emplace(*crash_reporter_, [this, &running] {
      running.has_crashed = true;
      fail_crashed_request(running.input);
    });
  callbacks_->invoke_unless_closed(callback_kind::may_block, [&] {
    const auto run = [&] { return handlers_.run(input); };
    out = tracer_ != nullptr ? call_tracer::trace(handlers_.set(), input, run) : run();
  });
  on_crash.reset();
  if (!running.has_crashed)
    handler.outcome = out ? std::move(*out)
                          : durable::handler_result{make_error(errc::handler_failed)};
}

/// Fails the request as if its handler had thrown. The failure is stored under the idempotency key,
/// so no retry crashes the next owner.
void durable_host::fail_crashed_request(const durable::invocation& input) {
  constexpr std::chrono::milliseconds flush_time{20}; // Lets the reply leave the process.
  const auto reason = make_error(errc::handler_failed,
                                 "The handler of " + durable::describe_tag(input.message.view())
                                   + " crashed its process.");
  update([&] {
    ++crashing_count_;
    engine_.finished(input.activation, {reason});
  });
  store_->sharding().problems().write(
    problem_of_set(handlers_.set(), input.key, reason, input.traceparent));
  bool is_pending = true;
  for (auto left = crash_reporter::timeout; is_pending && left > flush_time; left -= flush_time) {
    update([&] { is_pending = calls_.count(input.call) != 0; });
    std::this_thread::sleep_for(flush_time);
  }
}

} // namespace quorate::api
