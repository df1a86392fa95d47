#include "service/http/exchange.hpp"

#include "service/http/ascii.hpp"
#include "service/http/connection.hpp"
#include "service/http/port_memory.hpp"
#include "service/http/task_queue.hpp"

#include <utility>

namespace quorate::web {

std::string request::joined_field(std::string_view name) const {
  std::string out;
  for (const auto& [key, value] : fields)
    if (equals_ignoring_case(key, name))
      out.append(out.empty() ? "" : ",").append(value);
  return out;
}

exchange::exchange(std::shared_ptr<task_queue> tasks, std::shared_ptr<port_memory> memory,
                   std::weak_ptr<web::connection> connection, std::uint64_t number,
                   web::request request)
  : tasks_(std::move(tasks)),
    memory_(std::move(memory)),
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

void exchange::discard_request_body() {
  std::string{}.swap(request_.body);
  request_.body_reservation = nullptr;
}

void exchange::respond(response whole) {
  is_response_complete_ = true;
  const bool is_large = whole.body.size() > unbudgeted_body_bytes_max;
  auto reserved = is_large ? memory_->try_reserve_response(whole.body.capacity()) : nullptr;
  if (is_large && reserved == nullptr)
    return tasks_->post([self = shared_from_this()] {
      if (const auto open = self->connection_.lock())
        open->refuse_response(self->request_number_);
    });
  tasks_->post([to = connection_, number = request_number_, whole = std::move(whole),
                reserved = std::move(reserved)]() mutable {
    if (const auto open = to.lock())
      open->respond(number, std::move(whole), std::move(reserved));
  });
}

void exchange::begin_stream(response first, heartbeat idle) {
  tasks_->post(
    [to = connection_, number = request_number_, idle, first = std::move(first)]() mutable {
      if (const auto open = to.lock())
        open->begin_stream(number, std::move(first), idle);
    });
}

void exchange::send_chunk(std::string chunk, std::function<void(bool sent)> on_sent) {
  auto reserved = chunk.size() > unbudgeted_body_bytes_max
                    ? memory_->responses().reserve(chunk.size())
                    : nullptr;
  tasks_->post([to = connection_, number = request_number_, chunk = std::move(chunk),
                on_sent = std::move(on_sent), reserved = std::move(reserved)]() mutable {
    if (const auto open = to.lock())
      open->send_chunk(number, std::move(chunk), std::move(on_sent), std::move(reserved));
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

bool exchange::has_response_budget() const noexcept {
  return !memory_->responses().is_exhausted();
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

void exchange::on_disconnect_at(
  std::function<void(std::chrono::steady_clock::time_point)> callback) {
  on_disconnect([to = connection_, callback = std::move(callback)] {
    const auto open = to.lock();
    const auto time = open ? open->disconnected_at() : std::nullopt;
    callback(time.value_or(std::chrono::steady_clock::now()));
  });
}

void exchange::post(std::function<void()> task) {
  tasks_->post(std::move(task));
}

} // namespace quorate::web
