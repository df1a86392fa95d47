// Tests that the monitoring endpoints leak no memory.
#include "tests/web/growth.hpp"

#include "quorate/service/monitor.hpp"
#include "tests/service/situations.hpp"
#include "tests/support/http_client.hpp"

#include <gtest/gtest.h>

namespace quorate::service {

namespace {

/// The tolerated heap growth per request. A leak would cost a buffer or several hundred bytes.
constexpr std::size_t heap_growth_per_request_max = 200;

struct monitor_heap_usage : testing::Test {
  static result<monitor> start() {
    service_sources sources;
    sources.status = [] { return result<node_status>{good_status()}; };
    sources.nodes = [] { return result<nodes_view>{good_table()}; };
    monitor_options options;
    options.http = "127.0.0.1:0";
    return monitor::start(options, std::move(sources));
  }

  result<monitor> http_monitor = start();
};

TEST_F(monitor_heap_usage, does_not_grow_with_requests) {
  ASSERT_TRUE(http_monitor);
  EXPECT_TRUE(web::does_not_leak(300, 4 * heap_growth_per_request_max, [&] {
    for (const auto* path : {"/readyz", "/nodes", "/metrics", "/live/now"})
      EXPECT_TRUE(web::get(http_monitor->address(), path)) << path;
  }));
}

TEST_F(monitor_heap_usage, does_not_grow_with_incomplete_requests) {
  ASSERT_TRUE(http_monitor);
  EXPECT_TRUE(web::does_not_leak(2'000, heap_growth_per_request_max, [&] {
    const web::http_client client{http_monitor->address()};
    client.send("GET /livez HT");
  }));
}

TEST_F(monitor_heap_usage, does_not_grow_with_dashboard_streams) {
  ASSERT_TRUE(http_monitor);
  EXPECT_TRUE(web::does_not_leak(500, heap_growth_per_request_max, [&] {
    web::http_client browser{http_monitor->address()};
    browser.send("GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n");
    EXPECT_FALSE(browser.read_some().empty());
  }));
}

} // namespace

} // namespace quorate::service
