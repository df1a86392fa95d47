#include "service/etcd/grpc/exchange.hpp"

#include "service/etcd/grpc/connection.hpp"
#include "service/http/task_queue.hpp"

#include <utility>

namespace quorate::etcd {

grpc_exchange::grpc_exchange(std::shared_ptr<web::task_queue> server_tasks,
                             std::shared_ptr<web::port_memory> memory,
                             std::weak_ptr<grpc_connection> connection, std::int32_t stream_id,
                             grpc_request request)
  : server_tasks_(std::move(server_tasks)),
    memory_(std::move(memory)),
    connection_(std::move(connection)),
    stream_id_(stream_id),
    request_(std::move(request)) {
  // nop
}

grpc_exchange::~grpc_exchange() {
  if (!is_finished_)
    server_tasks_->post([weak = connection_, stream_id = stream_id_] {
      if (const auto to = weak.lock())
        to->reset_stream(stream_id);
    });
}

bool grpc_exchange::try_reserve_long_lived_slot() {
  const auto to = connection_.lock();
  return to && to->try_reserve_long_lived_slot();
}

void grpc_exchange::send(std::string message, std::function<void(bool arrived)> on_sent) {
  auto reserved = memory_->responses().reserve(message.size());
  server_tasks_->post([weak = connection_, stream_id = stream_id_, message = std::move(message),
                       on_sent = std::move(on_sent), reserved = std::move(reserved)]() mutable {
    if (const auto to = weak.lock())
      to->send(stream_id, std::move(message), std::move(on_sent), std::move(reserved));
    else if (on_sent)
      on_sent(false);
  });
}

void grpc_exchange::finish(outcome result) {
  is_finished_ = true;
  server_tasks_->post([weak = connection_, stream_id = stream_id_, result = std::move(result)] {
    if (const auto to = weak.lock())
      to->finish(stream_id, result);
  });
}

void grpc_exchange::respond(std::string message) {
  auto reserved = memory_->try_reserve_response(message.size());
  // Not `resource_exhausted`, which would tell the client that the request had no effect.
  if (reserved == nullptr)
    return finish({status_code::unavailable, "etcdserver: too many unsent responses"});
  is_finished_ = true;
  server_tasks_->post([weak = connection_, stream_id = stream_id_, message = std::move(message),
                       reserved = std::move(reserved)]() mutable {
    const auto to = weak.lock();
    if (!to)
      return;
    to->send(stream_id, std::move(message), {}, std::move(reserved));
    to->finish(stream_id, {});
  });
}

void grpc_exchange::resume_input() {
  if (const auto to = connection_.lock())
    to->resume_input(stream_id_);
}

void grpc_exchange::post(std::function<void()> task) {
  server_tasks_->post(std::move(task));
}

} // namespace quorate::etcd
