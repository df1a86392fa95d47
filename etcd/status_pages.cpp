#include "etcd/status_pages.hpp"

#include <unistd.h>

#include <fstream>
#include <memory>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr auto text = "text/plain; charset=utf-8";
constexpr auto prometheus_text = "text/plain; version=0.0.4; charset=utf-8";

std::string metric(std::string_view name, std::string_view help, std::uint64_t value) {
  return "# HELP " + std::string{name} + ' ' + std::string{help} + "\n# TYPE " + std::string{name}
         + " gauge\n" + std::string{name} + ' ' + std::to_string(value) + '\n';
}

std::uint64_t resident_bytes() {
  std::uint64_t whole = 0;
  std::uint64_t resident = 0;
  std::ifstream{"/proc/self/statm"} >> whole >> resident;
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

web::response health(bool healthy, bool as_text) {
  if (as_text)
    return {healthy ? 200 : 503, text, healthy ? "ok" : "no answer from the cluster", {}};
  return {healthy ? 200 : 503,
          "application/json",
          healthy ? R"({"health":"true","reason":""})"
                  : R"({"health":"false","reason":"NO LEADER"})",
          {}};
}

} // namespace

status_pages::status_pages(calls& of, platform::task_thread& tasks, sources from)
  : calls_(of),
    tasks_(tasks),
    sources_(std::move(from)) {
  // nop
}

bool status_pages::answer(const web::exchange_ptr& exchange) {
  const auto& path = exchange->request().path;
  if (path == "/version")
    send_version(exchange);
  else if (path == "/health" || path == "/readyz")
    tasks_.run([this, exchange, as_text = path == "/readyz"] { send_health(exchange, as_text); });
  else if (path == "/livez")
    exchange->answer({200, text, "ok", {}});
  else if (path == "/metrics")
    tasks_.run([this, exchange] { send_metrics(exchange); });
  else
    return false;
  return true;
}

bool status_pages::has_leader() const {
  const auto status = sources_.status();
  return status && status->leader;
}

void status_pages::send_version(const web::exchange_ptr& exchange) {
  const std::string first_of_minor{version.substr(0, version.rfind('.'))};
  exchange->answer({200,
                    "application/json",
                    R"({"etcdserver":")" + std::string{version} + R"(","etcdcluster":")"
                      + first_of_minor + ".0\"}",
                    {}});
}

void status_pages::send_health(const web::exchange_ptr& exchange, bool as_text) {
  if (!has_leader())
    return exchange->answer(health(false, as_text));
  struct messages {
    pb::RangeRequest request;
    pb::RangeResponse response;
  };
  const auto kept = std::make_shared<messages>(); // Until the call is answered.
  kept->request.set_key("health");
  kept->request.set_keys_only(true);
  calls_.answer(kept->request, kept->response, [exchange, kept, as_text](const outcome& result) {
    exchange->answer(health(result.code == status_code::ok, as_text));
  });
}

void status_pages::send_metrics(const web::exchange_ptr& exchange) {
  if (auto refused = sources_.guard
                       ? sources_.guard->refusal(exchange->request(), clearance::any_user)
                       : std::nullopt)
    return exchange->answer(std::move(*refused));
  auto all = metric("process_resident_memory_bytes", "Resident memory size in bytes.",
                    resident_bytes())
             + metric("etcd_server_has_leader", "Whether there is a leader: 1, or 0.",
                      has_leader() ? 1 : 0);
  if (sources_.metrics)
    all += sources_.metrics();
  exchange->answer({200, prometheus_text, std::move(all), {}});
}

} // namespace quorate::etcd
