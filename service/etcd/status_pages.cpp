#include "service/etcd/status_pages.hpp"

#include "service/etcd/metrics.hpp"

#include <memory>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr auto plain_text_content_type = "text/plain; charset=utf-8";
constexpr auto prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

/// Returns whether the query string contains the given `name=value` parameter.
bool has_query_parameter(const web::request& request, const std::string& part) {
  return ('&' + request.query + '&').find('&' + part + '&') != std::string::npos;
}

} // namespace

status_pages::status_pages(rpc_service& service, platform::task_pool& tasks, data_sources from,
                           const rpc_counts& counts, const pending_rpcs& pending)
  : service_(service),
    tasks_(tasks),
    sources_(std::move(from)),
    rpc_counts_(counts),
    pending_rpcs_(pending) {
  // nop
}

bool status_pages::handle(const web::exchange_ptr& exchange) {
  const auto& path = exchange->request().path;
  if (path == "/version")
    send_version(exchange);
  else if (path == "/health" || path == "/readyz")
    check_health(exchange);
  else if (path == "/livez")
    exchange->respond({200, plain_text_content_type, "ok", {}});
  else if (path == "/metrics")
    metrics_thread_.run([this, exchange] { send_metrics(exchange); });
  else
    return false;
  return true;
}

void status_pages::send_version(const web::exchange_ptr& exchange) {
  exchange->respond({200,
                     "application/json",
                     R"({"etcdserver":")" + std::string{reported_etcd_version}
                       + R"(","etcdcluster":")" + std::string{reported_minor_version} + ".0\"}",
                     {}});
}

void status_pages::check_health(const web::exchange_ptr& exchange) {
  const auto& request = exchange->request();
  const auto known = service_.cached_cluster_state();
  const bool is_local = has_query_parameter(request, "serializable=true")
                        || has_query_parameter(request, "exclude=linearizable_read");
  if (known.is_out_of_space && request.path == "/health"
      && !has_query_parameter(request, "exclude=NOSPACE"))
    return send_health(exchange, "ALARM NOSPACE");
  if (known.has_leader || is_local)
    return check_health_by_read(exchange, is_local);
  tasks_.run([this, exchange] { // A leader may have been elected since the last poll.
    if (const auto now = sources_.status(); now && now->leader)
      return check_health_by_read(exchange, false);
    send_health(exchange, "NO LEADER");
  });
}

void status_pages::check_health_by_read(const web::exchange_ptr& exchange, bool is_local) {
  struct messages {
    pb::RangeRequest request;
    pb::RangeResponse response;
  };
  const auto kept = std::make_shared<messages>(); // Must live until the RPC completes.
  kept->request.set_key("health");
  kept->request.set_keys_only(true);
  kept->request.set_serializable(is_local);
  service_.handle(kept->request, kept->response, [this, exchange, kept](const outcome& result) {
    send_health(exchange, result ? "" : "NO LEADER");
  });
}

void status_pages::send_health(const web::exchange_ptr& exchange, std::string_view failure) {
  ++(failure.empty() ? health_successes_ : health_failures_);
  const auto status = failure.empty() ? 200 : 503;
  if (exchange->request().path != "/health")
    return exchange->respond({status,
                              plain_text_content_type,
                              failure.empty() ? "ok" : "no response from the cluster",
                              {}});
  const std::string verdict = failure.empty() ? "true" : "false";
  exchange->respond({status,
                     "application/json",
                     R"({"health":")" + verdict + R"(","reason":")" + std::string{failure} + "\"}",
                     {}});
}

void status_pages::send_metrics(const web::exchange_ptr& exchange) {
  const auto status = sources_.status();
  if (const auto& authorizer = sources_.metrics_authorizer; authorizer != nullptr) {
    authorizer->set_has_cluster(!status || status->cluster != fingerprint{});
    if (auto refused = authorizer->check_access(exchange->request(), clearance::any_user))
      return exchange->respond(std::move(*refused));
  }
  auto body = metrics_text(status.value_or(node_status{}),
                           {rpc_counts_, pending_rpcs_.count(),
                            service_.cached_cluster_state().leader_changes, health_successes_,
                            health_failures_});
  if (sources_.metrics)
    body += sources_.metrics();
  exchange->respond({200, prometheus_content_type, std::move(body), {}});
}

} // namespace quorate::etcd
