#include "tests/web/served.hpp"

#include <gtest/gtest.h>

#include <utility>

namespace quorate::web {

server start_test_server(server_options options) {
  if (options.listen.empty())
    options.listen = "127.0.0.1:0";
  if (!options.on_request)
    options.on_request = [](const exchange_ptr& x) {
      const auto& received = x->request();
      x->respond({200, "text/plain", received.method + ' ' + received.path + ' ' + received.body});
    };
  auto out = server::start(std::move(options));
  EXPECT_TRUE(out) << (out ? "" : to_string(out.error()));
  return std::move(out).value();
}

server start_test_server_with_limits(const server_limits& limits) {
  server_options options;
  options.limits = limits;
  return start_test_server(std::move(options));
}

server_options options_with_request_bodies() {
  server_options out;
  out.limits.body_bytes_max = 1'000'000;
  return out;
}

} // namespace quorate::web
