#include "etcd/status_pages.hpp"

#include "etcd/metrics.hpp"

#include <memory>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr auto text = "text/plain; charset=utf-8";
constexpr auto prometheus_text = "text/plain; version=0.0.4; charset=utf-8";

/// Whether the query has `name=value` among its parts.
bool says(const web::request& asked, const std::string& part) {
  return ('&' + asked.query + '&').find('&' + part + '&') != std::string::npos;
}

} // namespace

status_pages::status_pages(calls& of, platform::task_thread& tasks, sources from,
                           const call_counts& counts, const pending_calls& pending)
  : calls_(of),
    tasks_(tasks),
    sources_(std::move(from)),
    counts_(counts),
    pending_calls_(pending) {
  // nop
}

bool status_pages::answer(const web::exchange_ptr& exchange) {
  const auto& path = exchange->request().path;
  if (path == "/version")
    send_version(exchange);
  else if (path == "/health" || path == "/readyz")
    check_health(exchange);
  else if (path == "/livez")
    exchange->answer({200, text, "ok", {}});
  else if (path == "/metrics")
    tasks_.run([this, exchange] { send_metrics(exchange); });
  else
    return false;
  return true;
}

void status_pages::send_version(const web::exchange_ptr& exchange) {
  exchange->answer({200,
                    "application/json",
                    R"({"etcdserver":")" + std::string{version} + R"(","etcdcluster":")"
                      + std::string{minor_version} + ".0\"}",
                    {}});
}

void status_pages::check_health(const web::exchange_ptr& exchange) {
  const auto& asked = exchange->request();
  const auto known = calls_.known_state();
  const bool is_local = says(asked, "serializable=true")
                        || says(asked, "exclude=linearizable_read");
  if (known.is_full && asked.path == "/health" && !says(asked, "exclude=NOSPACE"))
    return send_health(exchange, "ALARM NOSPACE");
  if (known.has_leader || is_local)
    return check_read(exchange, is_local);
  tasks_.run([this, exchange] { // One may have been elected since the last look.
    if (const auto now = sources_.status(); now && now->leader)
      return check_read(exchange, false);
    send_health(exchange, "NO LEADER");
  });
}

void status_pages::check_read(const web::exchange_ptr& exchange, bool is_local) {
  struct messages {
    pb::RangeRequest request;
    pb::RangeResponse response;
  };
  const auto kept = std::make_shared<messages>(); // Until the call is answered.
  kept->request.set_key("health");
  kept->request.set_keys_only(true);
  kept->request.set_serializable(is_local);
  calls_.answer(kept->request, kept->response, [this, exchange, kept](const outcome& result) {
    send_health(exchange, result ? "" : "NO LEADER");
  });
}

void status_pages::send_health(const web::exchange_ptr& exchange, std::string_view failure) {
  ++(failure.empty() ? health_successes_ : health_failures_);
  const auto status = failure.empty() ? 200 : 503;
  if (exchange->request().path != "/health")
    return exchange->answer(
      {status, text, failure.empty() ? "ok" : "no response from the cluster", {}});
  const std::string verdict = failure.empty() ? "true" : "false";
  exchange->answer({status,
                    "application/json",
                    R"({"health":")" + verdict + R"(","reason":")" + std::string{failure} + "\"}",
                    {}});
}

void status_pages::send_metrics(const web::exchange_ptr& exchange) {
  if (auto refused = sources_.guard
                       ? sources_.guard->refusal(exchange->request(), clearance::any_user)
                       : std::nullopt)
    return exchange->answer(std::move(*refused));
  auto all = metrics_text(sources_.status().value_or(node_status{}),
                          {counts_, pending_calls_.count(), calls_.known_state().leader_changes,
                           health_successes_, health_failures_});
  if (sources_.metrics)
    all += sources_.metrics();
  exchange->answer({200, prometheus_text, std::move(all), {}});
}

} // namespace quorate::etcd
