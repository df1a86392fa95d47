#include "web/exchange.hpp"

#include "web/connection.hpp"
#include "web/posted_calls.hpp"

#include <utility>

namespace quorate::web {

exchange::exchange(std::shared_ptr<task_queue> calls, std::weak_ptr<web::connection> connection,
                   std::uint64_t number, web::request request)
  : calls_(std::move(calls)),
    connection_(std::move(connection)),
    request_number_(number),
    request_(std::move(request)) {
  // nop
}

exchange::~exchange() {
  if (!complete_)
    calls_->post([to = connection_, number = request_number_] {
      if (const auto open = to.lock())
        open->drop(number);
    });
}

bool exchange::try_keep_open() {
  const auto open = connection_.lock();
  return open && open->try_keep_open(request_number_);
}

void exchange::answer(response whole) {
  complete_ = true;
  calls_->post([to = connection_, number = request_number_, whole = std::move(whole)]() mutable {
    if (const auto open = to.lock())
      open->answer(number, std::move(whole));
  });
}

void exchange::begin(response first) {
  calls_->post([to = connection_, number = request_number_, first = std::move(first)]() mutable {
    if (const auto open = to.lock())
      open->begin(number, std::move(first));
  });
}

void exchange::send(std::string chunk, std::function<void(bool sent)> on_sent) {
  calls_->post([to = connection_, number = request_number_, chunk = std::move(chunk),
                on_sent = std::move(on_sent)]() mutable {
    if (const auto open = to.lock())
      open->send(number, std::move(chunk), std::move(on_sent));
    else if (on_sent)
      on_sent(false);
  });
}

void exchange::end() {
  complete_ = true;
  calls_->post([to = connection_, number = request_number_] {
    if (const auto open = to.lock())
      open->end(number);
  });
}

void exchange::on_disconnect(std::function<void()> callback) {
  if (complete_)
    return;
  calls_->post(
    [to = connection_, number = request_number_, callback = std::move(callback)]() mutable {
      if (const auto open = to.lock())
        open->on_disconnect(number, std::move(callback));
      else
        callback();
    });
}

} // namespace quorate::web
