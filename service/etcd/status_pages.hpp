// HTTP GET endpoints for monitoring systems and clients.
//
// | path | response |
// |---|---|
// | /version | the etcd version, which some clients use for feature detection |
// | /health | 200 if the cluster serves reads and has free space, else 503 |
// | /health?serializable=true&exclude=NOSPACE | uses a local read, and ignores free space |
// | /readyz | 200 if the cluster serves reads; `?exclude=linearizable_read` uses a local read |
// | /livez | 200 |
// | /metrics | Prometheus metrics |
#pragma once

#include "platform/task_pool.hpp"
#include "service/etcd/grpc/rpc_counts.hpp"
#include "service/etcd/pending_rpcs.hpp"
#include "service/etcd/rpc/rpc_service.hpp"
#include "service/http/http_authorizer.hpp"
#include "service/http/server.hpp"

#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread.
class status_pages {
public:
  struct data_sources {
    std::function<result<node_status>()> status;
    std::function<std::string()> metrics; ///< Returns additional text for `/metrics`. May be null.
    std::shared_ptr<web::http_authorizer> metrics_authorizer; ///< Authorizes `/metrics`; null if it
                                                              ///< is public.
  };

  /// All referenced objects must outlive this object. The callbacks in `data_sources` are allowed
  /// to block.
  status_pages(rpc_service& service, platform::task_pool& tasks, data_sources from,
               const rpc_counts& counts, const pending_rpcs& pending);

  /// Handles the request. Returns false if the path is unknown.
  bool handle(const web::exchange_ptr& exchange);
  /// Waits for the `/metrics` request in progress, and drops the others.
  void stop() {
    metrics_thread_.stop();
  }

private:
  static void send_version(const web::exchange_ptr& exchange);
  void check_health(const web::exchange_ptr& exchange);
  void check_health_by_read(const web::exchange_ptr& exchange, bool is_local);
  /// Sends the result of a health check. An empty `failure` means healthy.
  void send_health(const web::exchange_ptr& exchange, std::string_view failure);
  void send_metrics(const web::exchange_ptr& exchange);

  rpc_service& service_;
  platform::task_pool& tasks_;
  const data_sources sources_;
  const rpc_counts& rpc_counts_;
  const pending_rpcs& pending_rpcs_;
  std::atomic<std::uint64_t> health_successes_{0};
  std::atomic<std::uint64_t> health_failures_{0};
  /// Serves `/metrics`, whose logins may block and must not delay health checks.
  platform::task_pool metrics_thread_{"q.etcd-metrics"};
};

} // namespace quorate::etcd
