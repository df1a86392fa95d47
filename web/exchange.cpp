#include "web/exchange.hpp"

#include "web/connection.hpp"
#include "web/task_queue.hpp"

#include <utility>

namespace quorate::web {

exchange::exchange(std::shared_ptr<task_queue> tasks, std::weak_ptr<web::connection> connection,
                   std::uint64_t number, web::request request)
  : tasks_(std::move(tasks)),
    connection_(std::move(connection)),
    request_number_(number),
    request_(std::move(request)) {
  // nop
}

exchange::~exchange() {
  if (!is_response_complete_)
    tasks_->post([to = connection_, number = request_number_] {
      if (const auto open = to.lock())
        open->abandon_request(number);
    });
}

bool exchange::try_reserve_long_lived_slot() {
  const auto open = connection_.lock();
  return open && open->try_reserve_long_lived_slot(request_number_);
}

void exchange::respond(response whole) {
  is_response_complete_ = true;
  tasks_->post([to = connection_, number = request_number_, whole = std::move(whole)]() mutable {
    if (const auto open = to.lock())
      open->respond(number, std::move(whole));
  });
}

void exchange::begin_stream(response first) {
  tasks_->post([to = connection_, number = request_number_, first = std::move(first)]() mutable {
    if (const auto open = to.lock())
      open->begin_stream(number, std::move(first));
  });
}

void exchange::send_chunk(std::string chunk, std::function<void(bool sent)> on_sent) {
  tasks_->post([to = connection_, number = request_number_, chunk = std::move(chunk),
                on_sent = std::move(on_sent)]() mutable {
    if (const auto open = to.lock())
      open->send_chunk(number, std::move(chunk), std::move(on_sent));
    else if (on_sent)
      on_sent(false);
  });
}

void exchange::end_stream() {
  is_response_complete_ = true;
  tasks_->post([to = connection_, number = request_number_] {
    if (const auto open = to.lock())
      open->end_stream(number);
  });
}

void exchange::on_disconnect(std::function<void()> callback) {
  if (is_response_complete_)
    return;
  tasks_->post(
    [to = connection_, number = request_number_, callback = std::move(callback)]() mutable {
      if (const auto open = to.lock())
        open->on_disconnect(number, std::move(callback));
      else
        callback();
    });
}

} // namespace quorate::web
