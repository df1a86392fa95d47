#include "platform/signal_blocker.hpp"
#include "platform/task_pool.hpp"
#include "service/etcd/gateway/gateway.hpp"
#include "service/etcd/gateway/json.hpp"
#include "service/etcd/grpc/connection.hpp"
#include "service/etcd/grpc/server.hpp"
#include "service/etcd/open_streams.hpp"
#include "service/etcd/pending_rpcs.hpp"
#include "service/etcd/rpc/auth/signed_tokens.hpp"
#include "service/etcd/rpc/rpc_service.hpp"
#include "service/etcd/status_pages.hpp"
#include "service/http/host_check.hpp"
#include "service/http/http2_handoff.hpp"
#include "service/http/server.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/etcd.hpp>
#include <quorate/internal/addresses.hpp>
#include <quorate/internal/secure_server.hpp>
#include <quorate/node_options.hpp>

#include <algorithm>
#include <chrono>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

namespace {

using clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

/// How long shutdown waits for RPCs in flight.
constexpr milliseconds shutdown_grace{1'000};

web::server_limits make_server_limits(std::size_t request_bytes_max) {
  web::server_limits out;
  out.connections_max = 65'536; // High, because clients keep their connections open.
  // The largest request in Base64, plus whitespace.
  out.body_bytes_max = 2 * message_bytes_max(request_bytes_max);
  out.request_timeout = milliseconds{30'000};
  out.write_timeout = milliseconds{30'000};
  return out;
}

/// Returns the URL that is advertised to clients.
std::string make_advertised_url(const server_options& options, std::uint16_t port) {
  auto address = *parse_endpoint(options.advertise.empty() ? options.listen : options.advertise);
  if (address.port == 0)
    address.port = port;
  if (!options.advertise_scheme.empty())
    return options.advertise_scheme + "://" + to_string(address);
  return (options.tls.wanted() ? "https://" : "http://") + to_string(address);
}

bool is_plaintext_url(const std::string& url) {
  return url.rfind("http://", 0) == 0;
}

web::response not_found_page() {
  return {404, "text/plain; charset=utf-8", "404 page not found\n", {}};
}

/// Returns the names by which clients are expected to reach the server.
std::vector<std::string> known_hosts_of(const server_options& options) {
  auto out = options.allowed_hosts;
  for (const auto* address : {&options.listen, &options.advertise})
    if (const auto parsed = parse_endpoint(*address))
      out.push_back(parsed->host);
  return out;
}

/// Returns the refusal of a request that a page of another site may have sent. The gateway takes
/// any content type, so browsers send it a POST without a preflight, but always with an `Origin`.
std::optional<web::response> check_site(const web::request& request,
                                        const std::vector<std::string>& known_hosts) {
  const auto refusal = [](const char* message) {
    return web::response{
      403, "application/json", json_of(outcome{status_code::permission_denied, message}), {}};
  };
  const auto& path = request.path;
  if (path == "/health" || path.rfind("/livez", 0) == 0 || path.rfind("/readyz", 0) == 0)
    return std::nullopt;
  if (web::is_cross_origin(request))
    return refusal("Requests of other sites are refused.");
  if ((request.is_at_local_port || !request.field("Origin").empty())
      && web::has_foreign_host(request, known_hosts))
    return refusal(web::foreign_host_message);
  return std::nullopt;
}

error invalid_option_error(const std::string& option, const std::string& message) {
  return make_error(errc::invalid_argument, "server_options." + option + ": " + message);
}

} // namespace

result<void> server_options::validate() const {
  const auto at = parse_endpoint(listen);
  if (!at)
    return invalid_option_error("listen", at.error().message);
  if (advertise.empty() && is_every_address(*at))
    return invalid_option_error("advertise",
                                "'" + listen + "' names no host that clients could connect to.");
  if (!advertise.empty()) {
    const auto advertised = parse_endpoint(advertise);
    if (!advertised)
      return invalid_option_error("advertise", advertised.error().message);
    if (is_every_address(*advertised))
      return invalid_option_error(
        "advertise", "'" + advertise + "' names no host that clients could connect to.");
  }
  for (const auto* urls : {&extra_urls, &metrics_urls})
    for (const auto& url : *urls)
      if (!is_plaintext_url(url) && !tls.wanted())
        return invalid_option_error("tls", "it is required by '" + url + "'.");
  if (!advertise_scheme.empty() && advertise_scheme != "http" && advertise_scheme != "https")
    return invalid_option_error("advertise_scheme", "it must be http, https or empty.");
  if (external_ca && !tls.wanted())
    return invalid_option_error("tls", "it is required by external_ca.");
  const bool lacks_ca = tls.ca_file.empty() && !(external_ca && certificate_optional);
  if (tls.wanted() && (lacks_ca || tls.certificate_file.empty() || tls.key_file.empty()))
    return invalid_option_error("tls", "all three files are required, or none of them.");
  if (tokens.ttl < std::chrono::seconds{1} || tokens.ttl > std::chrono::hours{24 * 7})
    return invalid_option_error("tokens.ttl", "it must be 1 s to 7 days.");
  if (progress_interval < milliseconds{100} || progress_interval > std::chrono::hours{24})
    return invalid_option_error("progress_interval", "it must be 100 ms to 1 day.");
  if (election_timeout > std::chrono::hours{1})
    return invalid_option_error("election_timeout", "it must be at most 1 hour.");
  if (request_bytes_max == 0 || request_bytes_max > process_options::etcd_request_bytes_limit)
    return invalid_option_error("request_bytes_max", "it must be 1 B to 15 MiB.");
  return {};
}

/// Implements `server`. The server starts listening before the RPC service exists, because the
/// service needs the bound port for its advertised URL. Early requests wait for `service_ready_`.
class server::state {
public:
  state(node& local_node, server_options options)
    : node_(local_node),
      options_(std::move(options)),
      known_hosts_(known_hosts_of(options_)) {
    // nop
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  ~state() {
    stop();
    streams_.clear();
    if (status_pages_)
      status_pages_->stop();
    tasks_.reset();
    service_.reset(); // Completes pending RPCs, which requires a live gateway.
  }

  result<void> open() {
    auto signer = signed_tokens::open(options_.tokens);
    if (!signer)
      return signer.error();
    auto made = web::server::start(make_web_options());
    if (!made)
      return made.error();
    server_.emplace(std::move(*made));
    url_ = make_advertised_url(options_, server_->port());
    auto backend = make_node_backend(node_, url_);
    backend.token_ttl = options_.tokens.ttl;
    backend.progress_interval = options_.progress_interval;
    backend.election_timeout = std::max(backend.election_timeout, options_.election_timeout);
    backend.request_bytes_max = options_.request_bytes_max;
    backend.jwt_signer = std::move(*signer);
    status_pages::data_sources pages{[&local_node = node_] { return local_node.status(); },
                                     options_.metrics, nullptr};
    if (!options_.metrics_without_auth)
      pages.metrics_authorizer = std::make_shared<web::http_authorizer>(
        access_control{web::with_login_timeout(backend.clients.front())});
    service_.emplace(std::move(backend));
    tasks_.emplace("q.etcd-tasks");
    gateway_.emplace(*service_, streams_, *tasks_, pending_rpcs_);
    grpc_.emplace(*service_, streams_, *tasks_, pending_rpcs_);
    status_pages_.emplace(*service_, *tasks_, std::move(pages), grpc_->rpc_counters(),
                          pending_rpcs_);
    service_ready_promise_.set_value();
    return open_metrics_servers();
  }

  const std::string& address() const noexcept {
    return server_->address();
  }
  const std::string& url() const noexcept {
    return url_;
  }

  void stop() {
    const std::lock_guard guard{stop_mutex_};
    if (!service_ || std::exchange(stopped_, true))
      return;
    node_.serves("etcd", {}); // First stop other nodes from advertising this URL.
    const auto deadline = clock::now() + shutdown_grace;
    streams_.cancel_all();
    pending_rpcs_.wait_until_drained(deadline);
    server_->stop(shutdown_grace);
    for (auto& metrics_server : metrics_servers_)
      metrics_server.stop(shutdown_grace);
  }

private:
  web::server_options make_web_options() {
    web::server_options out;
    out.listen = options_.listen;
    out.limits = make_server_limits(options_.request_bytes_max);
    out.on_request = [this](const web::exchange_ptr& exchange) {
      service_ready_.wait();
      handle(exchange);
    };
    out.make_error_response = [](int status, const std::string& message,
                                 const web::request&) -> web::response {
      const auto refused = status == 503 ? status_code::unavailable : status_code::invalid_argument;
      return {status, "application/json", json_of(outcome{refused, message}), {}};
    };
    out.accept_http2 = [this](web::server_context& context, web::http2_handoff&& handoff) {
      return std::make_shared<grpc_connection>(context, std::move(handoff), grpc_handler_);
    };
    out.reserve_slots_for_streams = false; // The gateway decides which streams are long-lived.
    out.tls = options_.tls;
    out.on_tls_failure = options_.on_tls_failure;
    out.on_tls_recovery = options_.on_tls_recovery;
    out.on_certificates = node_.certificate_reporter("etcd");
    out.on_overload = options_.on_overload;
    out.is_draining = options_.is_draining;
    out.allows_anonymous = options_.certificate_optional;
    if (options_.external_ca)
      out.external_ca = web::external_ca_policy{
        options_.common_name_auth, options_.anonymous_access || !options_.certificate_optional};
    for (const auto& url : options_.extra_urls)
      out.extra_listeners.push_back({without_url_scheme(url), is_plaintext_url(url)});
    return out;
  }

  result<void> open_metrics_servers() {
    const auto client_port = make_web_options();
    for (const auto& url : options_.metrics_urls) {
      web::server_options options;
      options.listen = without_url_scheme(url);
      if (!is_plaintext_url(url))
        options.tls = client_port.tls;
      options.allows_anonymous = client_port.allows_anonymous;
      options.external_ca = client_port.external_ca;
      options.on_request = [this](const web::exchange_ptr& exchange) {
        if (auto refusal = check_site(exchange->request(), known_hosts_))
          exchange->respond(std::move(*refusal));
        else if (!handle_status_page(exchange))
          exchange->respond(not_found_page());
      };
      auto started = web::server::start(std::move(options));
      if (!started)
        return started.error();
      metrics_servers_.push_back(std::move(*started));
    }
    return {};
  }

  bool handle_status_page(const web::exchange_ptr& exchange) {
    const bool is_probe = exchange->request().path == "/readyz";
    if (is_probe && options_.on_readiness_probe)
      options_.on_readiness_probe();
    if (!is_probe || !options_.is_draining || !options_.is_draining())
      return status_pages_->handle(exchange);
    exchange->respond({503, "text/plain; charset=utf-8", "the process is stopping"});
    return true;
  }

  void handle(const web::exchange_ptr& exchange) {
    if (auto refusal = check_site(exchange->request(), known_hosts_))
      exchange->respond(std::move(*refusal));
    else if (!gateway_->handle(exchange) && !handle_status_page(exchange))
      exchange->respond(not_found_page());
  }

  node& node_;
  const server_options options_;
  const std::vector<std::string> known_hosts_;
  std::string url_;
  std::promise<void> service_ready_promise_;
  const std::shared_future<void> service_ready_{service_ready_promise_.get_future()};
  std::mutex stop_mutex_; ///< Guards `stopped_`; held until the server has stopped.
  bool stopped_ = false;
  std::optional<rpc_service> service_;
  pending_rpcs pending_rpcs_;
  open_streams streams_;
  std::optional<platform::task_pool> tasks_; ///< Keeps blocking work off the server's thread.
  std::optional<status_pages> status_pages_;
  std::optional<gateway> gateway_;
  std::optional<grpc_server> grpc_;
  const grpc_handler grpc_handler_ = [this](const grpc_exchange_ptr& exchange) {
    service_ready_.wait();
    return grpc_->handle(exchange);
  };
  std::optional<web::server> server_;
  std::vector<web::server> metrics_servers_;
};

result<server> server::start(node& local_node, server_options options) {
  if (auto valid = options.validate(); !valid)
    return valid.error();
  const platform::signal_blocker held;
  auto made = std::make_unique<state>(local_node, std::move(options));
  if (auto opened = made->open(); !opened)
    return opened.error();
  return server{std::move(made)};
}

result<void> server::check(const server_options& options) {
  if (auto valid = options.validate(); !valid)
    return valid;
  if (auto signer = signed_tokens::open(options.tokens); !signer)
    return signer.error();
  if (!options.tls.wanted())
    return {};
  const auto opened = options.external_ca ? secure_server::open_with_external_ca(
                        options.tls, {"h2"}, options.certificate_optional)
                                          : secure_server::open(options.tls, {"h2"});
  return opened ? result<void>{} : opened.error();
}

server::server(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

server::server(server&&) noexcept = default;
server& server::operator=(server&&) noexcept = default;
server::~server() = default;

const std::string& server::address() const noexcept {
  return state_->address();
}

const std::string& server::url() const noexcept {
  return state_->url();
}

void server::stop() {
  state_->stop();
}

} // namespace quorate::etcd
