// Looks at a node once a second, for the log, and answers HTTP for those who watch it. It knows no
// more of the node than its sources say. For one that is alone in its process, `node_service` has
// it and the log together.
//
// | path | answer |
// |---|---|
// | / | a page for people, which shows the cluster as it moves |
// | /livez | 200 while the process answers, 503 once the node halted |
// | /readyz | 200 while the node is ready for work, else 503; the body says which check fails |
// | /status | what the node says of itself |
// | /nodes | the table of nodes, by the leader; 503 if nobody says it in time |
// | /live/now | what the page shows |
// | /metrics | for Prometheus |
//
// All but the last are JSON (docs/schemas); docs/monitoring.md has more of them.
#pragma once

#include <quorate/result.hpp>
#include <quorate/service/http_server.hpp>
#include <quorate/service/log.hpp>
#include <quorate/service/sources.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate::service {

class serving_state;

struct monitor_options {
  /// Where HTTP is spoken: `host:port`; port 0: any that is free; empty: nowhere. Anybody who
  /// reaches it may read everything that is shown while rights are off, so it is the machine itself
  /// unless told otherwise.
  std::string http = "127.0.0.1:7401";
  http_limits limits;
  /// How old what is shown may be, so that many who look don't load the node; 0 to 1 min. The table
  /// of nodes may be large: /metrics shows what follows from it on the leader alone, of a table
  /// that may be as old as `table_age_max`. So may the health checks.
  std::chrono::milliseconds age_max{100};
  std::chrono::milliseconds table_age_max{5'000};
  /// How long an answer waits for the node, and how long for the leader's table; 1 ms to 1 min.
  std::chrono::milliseconds patience{1'000};
  /// See `readiness_options`.
  std::uint64_t applied_lag_max = 1'000;
  /// If `http` isn't an address of this machine yet, or a name that nobody knows yet, it is tried
  /// again each second, and the log says so. Otherwise that is an error.
  bool waits_for_address = false;
  /// Called once, on a thread of the service, if the node has halted. The log has said it by then.
  std::function<void(const error& why)> on_halt;
  /// Serves `/metrics` without credentials, even when auth is enabled.
  bool metrics_without_auth = false;
  /// Serves the page `/data`, which lists and changes jobs and durable entities with the viewer's
  /// permissions. Needs `service_sources::store` and `rights`.
  bool dashboard_data = false;
  /// Internal: adds the check `serving` to `/readyz`.
  std::shared_ptr<serving_state> serving{};
  /// A further address that serves the pages of `http`, and `/data`. Empty: none.
  std::string console{};

  /// `invalid_argument`, naming the option and its range.
  result<void> validate() const;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class monitor {
public:
  /// `log` may be null, else it has to outlive the monitor; it hears of other leaders, full disks,
  /// halts, and what the node waits for. `sources.status` is required. Errors: `invalid_argument`;
  /// `address_unusable`.
  static result<monitor> start(const monitor_options& options, service_sources sources,
                               service_log* log = nullptr);

  monitor(monitor&&) noexcept;
  monitor& operator=(monitor&&) noexcept;
  /// Stops.
  ~monitor();

  /// `host:port` that HTTP is spoken on; empty, and port 0: nowhere, or not yet.
  const std::string& address() const noexcept;
  std::uint16_t port() const noexcept;

  /// What `/metrics` shows, for a page elsewhere. Waits for the node as that does.
  std::string metrics() const;
  /// Returns the result of `/readyz`, for a probe on another port. Waits for the node as that does.
  bool is_ready() const;
  /// Like `is_ready`, but isn't a probe, so it causes no shutdown delay.
  bool peek_ready() const;

  /// Logs recent events, such as audit records, without waiting for the next periodic sample. Call
  /// it before stopping the node. Blocks for up to `monitor_options::patience`.
  void sample_now();

  /// Ends HTTP. Waits for a source that is being asked. Idempotent.
  void stop();

private:
  class state;
  explicit monitor(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service
