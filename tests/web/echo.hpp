// A fake HTTP/2 implementation that echoes its input.
#pragma once

#include "runtime/base/private_boost.hpp"
#include "service/http/http2_handoff.hpp"
#include "service/http/server_context.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>

#include <memory>
#include <string>
#include <utility>

namespace quorate::web {

class echo_connection final : public connection_base {
public:
  echo_connection(server_context& context, http2_handoff from)
    : context_(context),
      socket_(context.loop, from.socket.release()),
      channel_(std::move(from.channel)),
      received_(std::move(from.received)) {
    // nop
  }

  void read_available() override {
    const auto alive = shared_from_this();
    if (channel_.receive(received_) == channel::io_progress::connection_failed
        || channel_.is_input_closed())
      return close();
    if (!received_.empty())
      channel_.send(std::exchange(received_, {}));
    if (channel_.flush() == channel::io_progress::connection_failed)
      return close();
    const auto next = channel_.has_output() ? socket_.wait_write : socket_.wait_read;
    socket_.async_wait(next, [this, alive](const auto& problem) {
      if (!problem)
        read_available();
    });
  }

  void close() override {
    context_.connections.remove(*this);
    boost::system::error_code ignored;
    socket_.close(ignored);
  }

private:
  server_context& context_;
  boost::asio::posix::stream_descriptor socket_;
  channel channel_;
  std::string received_;
};

inline std::shared_ptr<connection_base> make_echo_connection(server_context& context,
                                                             http2_handoff&& from) {
  return std::make_shared<echo_connection>(context, std::move(from));
}

} // namespace quorate::web
