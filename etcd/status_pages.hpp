// The pages that monitoring programs and clients read by a GET.
//
// | path | answer |
// |---|---|
// | /version | that of the protocol; some clients decide by it which calls they send |
// | /health, /readyz | 200 while the cluster answers reads, else 503 |
// | /livez | 200 |
// | /metrics | for Prometheus |
#pragma once

#include "etcd/calls/calls.hpp"
#include "platform/task_thread.hpp"
#include "web/page_guard.hpp"
#include "web/server.hpp"

#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread.
class status_pages {
public:
  struct sources {
    std::function<result<node_status>()> status;
    std::function<std::string()> metrics;   ///< May be empty.
    std::shared_ptr<web::page_guard> guard; ///< Of `/metrics`; null: it is for everybody.
  };

  /// `of` and `tasks` have to outlive it. The sources may block.
  status_pages(calls& of, platform::task_thread& tasks, sources from);

  /// False: there is no such page.
  bool answer(const web::exchange_ptr& exchange);

private:
  /// Whether the node knows a leader. Blocks.
  bool has_leader() const;
  static void send_version(const web::exchange_ptr& exchange);
  /// `as_text`: one word, instead of the JSON of etcd's `/health`.
  void send_health(const web::exchange_ptr& exchange, bool as_text);
  void send_metrics(const web::exchange_ptr& exchange);

  calls& calls_;
  platform::task_thread& tasks_;
  const sources sources_;
};

} // namespace quorate::etcd
