// Sends the events of an entity to an HTTP client as server-sent events (docs/waiting.md).
//
// A stream repeats a waiting read, each time with the cursor of its last event. The next read
// starts when the kernel has accepted the previous events, so a slow client holds one reply. After
// any failure the stream ends, and the client resumes by `Last-Event-ID`. Streams that have started
// share equal reads.
//
// Thread safety: the steps of a stream run on different threads, but one at a time.
#pragma once

#include "service/durable/event_text.hpp"
#include "service/durable/open_waits.hpp"
#include "service/durable/served_set.hpp"
#include "service/durable/shared_reads.hpp"
#include "service/json_api/json_router.hpp"

#include <memory>
#include <string>

namespace quorate::service {

class event_stream : public std::enable_shared_from_this<event_stream> {
public:
  /// Serves an authorized GET. `router` and `set` must live until the router's gate has closed.
  static void start(json_router& router, served_set set, open_waits& waits,
                    std::shared_ptr<shared_reads> reads, const json_call_ptr& call);

  event_stream(json_router& router, served_set set, json_call_ptr call,
               std::shared_ptr<open_waits::slot> slot, std::shared_ptr<shared_reads> reads,
               stream_start start);

private:
  void read();
  void on_reply(const stream_reply& received);
  void begin();
  void send(std::string text);
  void fail(web::response failure);

  json_router& router_;
  const std::shared_ptr<callback_gate> gate_;
  const served_set set_;
  const json_call_ptr call_;
  const std::shared_ptr<open_waits::slot> slot_;
  const std::shared_ptr<shared_reads> reads_;
  stream_start position_;
};

} // namespace quorate::service
