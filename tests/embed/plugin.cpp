// A plug-in that contains a durable service, and has its own Asio with other class layouts.
#define BOOST_ASIO_ENABLE_HANDLER_TRACKING

#include "tests/support/counters.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <quorate/application.hpp>
#include <quorate/asio.hpp>

#include <array>
#include <memory>

/// One initial-exec variable in the library would move this block into static storage too, which
/// `dlopen` lacks.
[[gnu::visibility("default")]] thread_local std::array<char, 1 << 16> plugin_buffer;

extern "C" [[gnu::visibility("default")]] int run_plugin() {
  using namespace counting;
  quorate::service::start_options options;
  options.node.name = "n1";
  options.node.in_memory = true;
  options.node.initial_nodes = {"n1=127.0.0.1:7411"};
  options.api = "127.0.0.1:0";
  auto service = quorate::service::durable_service{}
                   .host(counters, counter_behavior())
                   .start(options)
                   .value();
  service.wait_until_ready(std::chrono::minutes{1}).value();

  boost::asio::io_context loop;
  boost::asio::steady_timer timer{loop, std::chrono::milliseconds{1}};
  timer.async_wait([](auto) {});
  bool is_right = false;
  quorate::async_request(loop.get_executor(), service, counters["a"], add{}, {"id"},
                         [&, expected = std::make_unique<std::uint64_t>(1)](const auto& reply) {
                           is_right = reply.value() == *expected;
                         });
  loop.run();
  return is_right && service.stop() ? 0 : 1;
}
