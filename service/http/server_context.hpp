// The state that all connections of one server share.
#pragma once

#include "runtime/base/private_boost.hpp"
#include "service/http/connection_table.hpp"
#include "service/http/port_memory.hpp"
#include "service/http/server.hpp"
#include "service/http/task_queue.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace boost::asio {
class io_context;
}

namespace quorate::web {

struct server_context {
  const server_options options;
  boost::asio::io_context& loop;
  const std::shared_ptr<task_queue> tasks;
  const std::shared_ptr<port_memory> memory = std::make_shared<port_memory>(
    options.limits.request_budget_bytes, options.limits.response_budget_bytes, tasks);
  connection_table connections{options.limits.connections_max};

  std::atomic<std::uint64_t> accepted_connections{0};
  std::atomic<std::uint64_t> responses_sent{0};
  std::atomic<std::uint64_t> timed_out_connections{0};
  std::atomic<std::uint64_t> evicted_connections{0};
  bool is_stopping = false;

  bool is_draining() const {
    return is_stopping || (options.is_draining && options.is_draining());
  }

  /// Builds the response to a request that the server itself refuses.
  response make_error_response(int status, const std::string& message, const request& head) const {
    return options.make_error_response
             ? options.make_error_response(status, message, head)
             : response{status, "text/plain; charset=utf-8", message + '\n'};
  }
};

} // namespace quorate::web
