#include "etcd/grpc/exchange.hpp"

#include "etcd/grpc/connection.hpp"
#include "web/task_queue.hpp"

#include <utility>

namespace quorate::etcd {

grpc_exchange::grpc_exchange(std::shared_ptr<web::task_queue> calls,
                             std::weak_ptr<grpc_connection> connection, std::int32_t call,
                             grpc_request request)
  : server_tasks_(std::move(calls)),
    connection_(std::move(connection)),
    stream_id_(call),
    request_(std::move(request)) {
  // nop
}

grpc_exchange::~grpc_exchange() {
  if (!complete_)
    server_tasks_->post([weak = connection_, call = stream_id_] {
      if (const auto to = weak.lock())
        to->reset(call);
    });
}

bool grpc_exchange::try_keep_open() {
  const auto to = connection_.lock();
  return to && to->try_keep_open();
}

void grpc_exchange::send(std::string message, std::function<void(bool arrived)> on_sent) {
  server_tasks_->post([weak = connection_, call = stream_id_, message = std::move(message),
                       on_sent = std::move(on_sent)]() mutable {
    if (const auto to = weak.lock())
      to->send(call, std::move(message), std::move(on_sent));
    else if (on_sent)
      on_sent(false);
  });
}

void grpc_exchange::finish(outcome result) {
  complete_ = true;
  server_tasks_->post([weak = connection_, call = stream_id_, result = std::move(result)] {
    if (const auto to = weak.lock())
      to->finish(call, result);
  });
}

void grpc_exchange::respond(std::string message) {
  complete_ = true;
  server_tasks_->post(
    [weak = connection_, call = stream_id_, message = std::move(message)]() mutable {
      const auto to = weak.lock();
      if (!to)
        return;
      to->send(call, std::move(message), {});
      to->finish(call, {});
    });
}

void grpc_exchange::post(std::function<void()> task) {
  server_tasks_->post(std::move(task));
}

} // namespace quorate::etcd
