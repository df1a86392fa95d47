#include "actors/durable/pending_request.hpp"

#include "actors/sharding/calls/call_host.hpp"
#include "runtime/durable/callers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::api {

namespace {

durable::request_retry::kind safety_of(const request_options& options) {
  using kind = durable::request_retry::kind;
  return options.only_reads                ? kind::read
         : options.idempotency_key.empty() ? kind::at_most_once
                                           : kind::idempotent;
}

} // namespace

pending_request::pending_request(destination to, shared_bytes message, request_metadata metadata,
                                 const request_options& options, client::callback<std::string> done)
  : to_(std::move(to)),
    content_{options.only_reads ? std::string{} : options.idempotency_key, std::move(message)},
    metadata_(std::move(metadata)),
    attributes_{
      {},
      base::pack_trace_context(options.traceparent, options.tracestate),
      durable::error_in_reply,
      false,
      nullptr,
      durable::write_caller_info({options.caller, options.port, false, options.allows_stale})},
    is_compact_(metadata_.use != nullptr && metadata_.use->allows_references()),
    started_ms_(actors::boottime_ms()),
    deadline_ms_(started_ms_ + static_cast<std::uint64_t>(clamp_timeout(options.timeout).count())),
    expects_wait_(options.expects_wait),
    on_wait_(options.on_wait),
    done_(std::move(done)),
    retry_(safety_of(options)) {
  // nop
}

pending_request::~pending_request() {
  if (done_)
    finish(make_error(errc::shutting_down));
}

std::uint64_t pending_request::remaining_ms() const {
  return deadline_ms_ - std::min(actors::boottime_ms(), deadline_ms_);
}

void pending_request::start(const decltype(request_options::on_start)& on_start) {
  if (on_start)
    on_start([weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->on_caller_left();
    });
  expects_wait_ ? on_failure(make_error(errc::not_ready)) : attempt();
}

void pending_request::attempt() {
  if (is_stopped_)
    return finish(last_failure_);
  const auto set = to_.lock();
  if (set == nullptr)
    return;
  attempt_set_ = set;
  auto attributes = attributes_;
  attributes.metadata = is_compact_ ? metadata_.compact : metadata_.full;
  attributes.is_waiting = retry_.is_waiting();
  attributes.assigned_id = attributes.is_waiting ? nullptr : &attempt_id_;
  set->call_shard_owner(
    to_.key, durable::write_request({content_, waiter_, retry_.only_reads(), retry_.is_deferred()}),
    std::chrono::milliseconds{retry_.attempt_timeout_ms(remaining_ms())},
    [self = shared_from_this()](const result<std::string>& reply) { self->on_reply(reply); },
    std::move(attributes));
  if (is_stopped_) // The stop may have overtaken the attempt.
    send_stop();
  if (is_cancelled_)
    cancel_attempt();
}

void pending_request::on_reply(const result<std::string>& reply) {
  // A host of this process has joined or left before the attempt was sent.
  if (!reply && reply.error().code == errc::shutting_down && to_.lock() != attempt_set_.lock())
    return attempt();
  const bool is_malformed = !reply && reply.error().code == errc::malformed;
  if (is_compact_ && is_malformed) {
    is_compact_ = false;
    was_compact_refused_ = true;
    return attempt();
  }
  // If the whole layouts are refused too, the references weren't the cause.
  if (std::exchange(was_compact_refused_, false) && !is_malformed)
    metadata_.use->on_refusal();
  if (metadata_.use != nullptr && !is_compact_ && reply)
    metadata_.use->on_full_layouts_accepted();
  if (const auto key = reply ? durable::read_deferral(*reply) : std::nullopt)
    return await_deferred_reply(*key);
  reply ? finish(reply) : on_failure(reply.error());
}

void pending_request::on_failure(const error& failure) {
  const auto delay_ms = retry_.on_failure(failure.code, remaining_ms());
  if (!delay_ms)
    return finish(failure);
  last_failure_ = failure;
  if (retry_.is_waiting() && !waiter_)
    begin_wait();
  if (*delay_ms == 0 || is_stopped_)
    return attempt();
  to_.timers->run_after(std::chrono::milliseconds{*delay_ms},
                        [self = shared_from_this()] { self->attempt(); });
}

void pending_request::await_deferred_reply(std::string_view idempotency_key) {
  content_.idempotency_key = idempotency_key;
  retry_.on_deferral();
  is_deferred_ = true;
  on_failure(make_error(errc::not_ready));
}

void pending_request::begin_wait() {
  waiter_ = {actors::unix_time_ms(), to_.timers->next_waiter_number()};
  if (const auto on_wait = std::exchange(on_wait_, nullptr))
    on_wait([weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->stop_waiting(self->is_deferred_ ? durable::deferred_reply_grace_ms : 0);
    });
}

void pending_request::stop_waiting(std::uint64_t delay_ms) {
  if (delay_ms != 0)
    to_.timers->run_after(std::chrono::milliseconds{delay_ms}, [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->stop_waiting(0);
    });
  else if (!is_stopped_.exchange(true))
    send_stop();
}

/// The calls to a key keep their order, so the stop follows the attempt.
void pending_request::send_stop() const {
  if (const auto set = to_.lock()) {
    const auto scope = set->enter_request();
    set->call_shard_owner(to_.key, durable::write_request({{}, waiter_}), {}, nullptr,
                          {{}, {}, nullptr, true});
  }
}

void pending_request::on_caller_left() {
  const auto delay_ms = durable::cancellation_delay_ms(actors::boottime_ms() - started_ms_);
  to_.timers->run_after(std::chrono::milliseconds{delay_ms}, [weak = weak_from_this()] {
    if (const auto self = weak.lock())
      self->cancel_attempt();
  });
}

void pending_request::cancel_attempt() {
  is_cancelled_ = true;
  if (const auto set = to_.lock())
    set->calls()->update_state_machine(
      [this](auto& calls, std::uint64_t) { calls.outbound().cancel(wire::call_id{attempt_id_}); });
}

void pending_request::finish(result<std::string> outcome) {
  if (!outcome && retry_.is_deferred())
    outcome = durable::unfinished_request_error(content_.idempotency_key, outcome.error());
  if (!outcome && retry_.is_in_doubt() && outcome.error().code != errc::outcome_unknown) {
    // The owner refuses the retry of a request that has no idempotency key and may write.
    const bool is_unrepeatable = retry_.only_reads()
                                 && outcome.error().code == errc::invalid_argument;
    outcome = make_error(
      errc::outcome_unknown,
      is_unrepeatable
        ? "The entity's owner failed during the wait, and the request may have taken effect. With an idempotency key, the wait would have continued."
        : "An earlier attempt may have taken effect. The last attempt: "
            + to_string(outcome.error()));
  }
  if (const auto set = outcome || is_cancelled_ ? nullptr : to_.lock())
    set->on_request_failed(outcome.error().code);
  run_completion(std::exchange(done_, nullptr), std::move(outcome));
}

} // namespace quorate::api
