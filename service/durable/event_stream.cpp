#include "service/durable/event_stream.hpp"

#include <atomic>
#include <chrono>
#include <utility>

namespace quorate::service {

namespace {

/// Returns the timeout of a read, after which the stream's access is checked, or its outage is
/// noticed. The timeout varies, so that streams which have started together don't stay in step.
/// Until the stream has started, no comments are sent, and a polyfill gives up after 45 s.
std::chrono::milliseconds next_read_timeout(bool has_started) {
  static std::atomic<std::uint32_t> count{0};
  return std::chrono::milliseconds{(has_started ? 45'000 : 25'000) + ++count * 7'919U % 15'000};
}

} // namespace

void event_stream::start(json_router& router, served_set set, open_waits& waits,
                         std::shared_ptr<shared_reads> reads, const json_call_ptr& call) {
  auto start = read_stream_start(call->request().field("Last-Event-ID"), call->request().query);
  if (!start)
    return call->respond_with(start.error());
  auto slot = waits.open(*call->exchange());
  if (slot == nullptr)
    return call->respond_with(too_many_waits_error());
  call->exchange()->discard_request_body();
  std::make_shared<event_stream>(router, set, call, std::move(slot), std::move(reads),
                                 std::move(*start))
    ->read();
}

event_stream::event_stream(json_router& router, served_set set, json_call_ptr call,
                           std::shared_ptr<open_waits::slot> slot,
                           std::shared_ptr<shared_reads> reads, stream_start start)
  : router_(router),
    gate_(router.gate()),
    set_(set),
    call_(std::move(call)),
    slot_(std::move(slot)),
    reads_(std::move(reads)),
    position_(std::move(start)) {
  // nop
}

void event_stream::read() {
  if (slot_->is_stopped()) { // The client has left, or the process stops. Neither is counted.
    auto stopped = unavailable_response(make_error(errc::shutting_down));
    return call_->is_streaming() ? call_->end_stream(failure_event(stopped))
                                 : call_->respond(std::move(stopped));
  }
  auto options = set_.options_for(*call_);
  options.timeout = next_read_timeout(call_->is_streaming());
  const stream_read next{set_.entities,    call_->key,     call_->route->suffix.substr(1),
                         position_.cursor, options.caller, options.port.source,
                         position_.fields};
  auto done = [self = shared_from_this()](const stream_reply_ptr& reply) {
    self->gate_->pass([&] {
      if (!reply->reply && self->slot_->is_stopped()) // A stopping port wouldn't wait for a hook.
        return self->read();
      self->router_.authorize(self->call_, [self, reply] { self->on_reply(*reply); });
    });
  };
  if (call_->is_streaming())
    return reads_->read(next, std::move(options), *slot_, std::move(done));
  // The first read decides on the status, so it must see the entity as it is now.
  options.on_wait = [self = shared_from_this()](std::function<void()> stop_waiting) {
    self->begin();
    self->slot_->on_wait(std::move(stop_waiting));
  };
  read_stream(next, std::move(options), std::move(done));
}

void event_stream::on_reply(const stream_reply& received) {
  const auto& [reply, batch] = received;
  if (!reply && reply.error().code == errc::not_ready)
    return read();
  if (!reply)
    return fail(failure_response(reply.error(), repetition::needs_key));
  if (reply->failure.code != errc::none)
    return fail(handler_error_response(reply->failure));
  if (!batch)
    return fail(internal_error_response(batch.error()));
  if (batch->text.empty() && !call_->is_streaming()) // An `EventSource` then stops reconnecting.
    return call_->respond({204, {}, {}});
  if (batch->text.empty())
    return call_->end_stream("event: end\ndata: {}\n\n");
  if (batch->text.size() > web::unbudgeted_body_bytes_max
      && !call_->exchange()->has_response_budget())
    return fail(unavailable_response(
      make_error(errc::overloaded, "Too many large responses are unsent at this process.")));
  position_.cursor = batch->last_cursor;
  send(batch->text);
}

void event_stream::begin() {
  if (!call_->is_streaming())
    call_->begin_stream();
}

void event_stream::send(std::string text) {
  begin();
  call_->exchange()->send_chunk(std::move(text), [self = shared_from_this()](bool sent) {
    if (sent)
      self->gate_->pass([&] { self->read(); });
  });
}

/// A permanent error of the first read is a status, so that an `EventSource` stops reconnecting.
void event_stream::fail(web::response failure) {
  call_->is_streaming() ? call_->respond_as_event(std::move(failure))
                        : call_->respond(std::move(failure));
}

} // namespace quorate::service
