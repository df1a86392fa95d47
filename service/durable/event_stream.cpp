#include "service/durable/event_stream.hpp"

#include "service/durable/event_text.hpp"

#include <atomic>
#include <chrono>
#include <utility>

namespace quorate::service {

namespace {

constexpr const char* event_stream_type = "text/event-stream";

/// Returns the time until the next comment, which keeps proxies from closing an idle stream. The
/// time varies, so that streams which have started together don't stay in step.
std::chrono::milliseconds keep_alive_interval() {
  static std::atomic<std::uint32_t> count{0};
  return std::chrono::milliseconds{20'000 + ++count * 7'919U % 35'000};
}

} // namespace

void event_stream::start(json_router& router, const durable_entities& set, open_waits& waits,
                         const json_call_ptr& call) {
  const auto cursor = first_cursor(call->request().field("Last-Event-ID"), call->request().query);
  if (!cursor)
    return call->respond_with(cursor.error());
  auto slot = waits.open(*call->exchange());
  if (slot == nullptr)
    return call->respond_with(too_many_waits_error());
  call->exchange()->discard_request_body();
  std::make_shared<event_stream>(router, set, call, std::move(slot), *cursor)->read();
}

event_stream::event_stream(json_router& router, const durable_entities& set, json_call_ptr call,
                           std::shared_ptr<open_waits::slot> slot, std::uint64_t cursor)
  : router_(router),
    gate_(router.gate()),
    set_(set),
    call_(std::move(call)),
    slot_(std::move(slot)),
    cursor_(cursor) {
  // nop
}

void event_stream::read() {
  if (slot_->is_stopped())
    return fail(unavailable_response(make_error(errc::shutting_down)));
  request_options options{{}, keep_alive_interval(), call_->traceparent(), true};
  options.expects_wait = call_->is_streaming(); // The first read still decides on the status.
  options.on_wait = [self = shared_from_this()](std::function<void()> stop_waiting) {
    self->begin();
    self->slot_->on_wait(std::move(stop_waiting));
  };
  set_.request_json(call_->key, call_->route->suffix.substr(1),
                    R"({"cursor":)" + std::to_string(cursor_) + '}', options,
                    [self = shared_from_this()](result<json_reply> reply) {
                      self->gate_->pass([&] {
                        self->router_.authorize(self->call_, [self, received = std::move(reply)] {
                          self->on_reply(received);
                        });
                      });
                    });
}

void event_stream::on_reply(const result<json_reply>& reply) {
  const auto read_next = [self = shared_from_this()] { self->read(); };
  if (!reply && reply.error().code == errc::not_ready)
    return send(":\n\n", read_next);
  if (!reply)
    return fail(failure_response(reply.error(), repetition::needs_key));
  auto batch = reply->failure.code == errc::none ? to_events(reply->json, cursor_) : reply->failure;
  if (!batch)
    return fail(handler_error_response(batch.error()));
  if (batch->text.empty() && !call_->is_streaming()) // An `EventSource` then stops reconnecting.
    return call_->respond({204, {}, {}});
  if (batch->text.empty())
    return send_last("end", "{}");
  if (batch->text.size() > web::unbudgeted_body_bytes_max
      && !call_->exchange()->has_response_budget())
    return fail(unavailable_response(
      make_error(errc::overloaded, "Too many large responses are unsent at this process.")));
  cursor_ = batch->last_cursor;
  send(std::move(batch->text), read_next);
}

void event_stream::begin() {
  if (!call_->is_streaming())
    call_->begin_stream({200,
                         event_stream_type,
                         "retry: 500\n\n",
                         {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}}});
}

void event_stream::send(std::string text, std::function<void()> then) {
  begin();
  call_->exchange()->send_chunk(std::move(text), [gate = gate_, next = std::move(then)](bool sent) {
    if (sent)
      gate->pass(next);
  });
}

/// The stream ends when this object releases its call.
void event_stream::send_last(const std::string& event, const std::string& data) {
  send("event: " + event + "\ndata: " + data + "\n\n", [] {});
}

/// An `EventSource` gives up after any status but 200, so it gets a transient failure as an event.
void event_stream::fail(web::response failure) {
  const bool is_event_source = call_->request().field("Accept").find(event_stream_type)
                               != std::string_view::npos;
  if (call_->is_streaming() || (is_event_source && failure.status >= 503))
    send_last("failure", failure.body);
  else
    call_->respond(std::move(failure));
}

} // namespace quorate::service
