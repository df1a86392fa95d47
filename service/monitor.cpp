#include "quorate/service/monitor.hpp"

#include "quorate/internal/addresses.hpp"
#include "platform/signal_blocker.hpp"
#include "platform/sockets.hpp"
#include "service/health_monitor.hpp"
#include "service/http/host_check.hpp"
#include "service/http/http_authorizer.hpp"
#include "service/live/data_browser.hpp"
#include "service/live/feed.hpp"
#include "service/live/page_files.hpp"
#include "service/metrics.hpp"
#include "service/readiness.hpp"
#include "service/render.hpp"
#include "service/sampler.hpp"
#include "service/serving_state.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/errc.hpp>
#include <quorate/rollout.hpp>

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

/// Short enough to see each leader that lasts, and long enough to cost nothing.
constexpr std::chrono::milliseconds status_period{1'000};

/// The text format of Prometheus.
constexpr auto metrics_type = "text/plain; version=0.0.4; charset=utf-8";

error out_of_range(const std::string& name, const std::string& range) {
  return make_error(errc::invalid_argument, "monitor_options." + name + " is " + range + '.');
}

bool is_within(std::chrono::milliseconds time, long long lowest_ms) {
  return time.count() >= lowest_ms && time.count() <= 60'000;
}

std::string_view type_of(std::string_view file) {
  const auto kind = file.substr(file.rfind('.') + 1);
  if (kind == "js")
    return "text/javascript; charset=utf-8";
  if (kind == "css")
    return "text/css; charset=utf-8";
  return kind == "svg" ? "image/svg+xml" : "text/html; charset=utf-8";
}

/// The page is at `/`, that of jobs and entities at `/data`, and their other files below `/page/`.
/// `console` is the address of `--console`, or empty.
void add_page(std::map<std::string, http_handler>& routes, bool has_data_page,
              const std::string& console) {
  for (const auto& file : page_files()) {
    http_response response{200, std::string{type_of(file.name)}, std::string{file.text}};
    const auto path = file.name == "index.html"  ? "/"
                      : file.name == "data.html" ? "/data"
                                                 : "/page/" + std::string{file.name};
    constexpr std::string_view hidden_link = R"(href="data" hidden)";
    if (path == "/" && has_data_page)
      response.body.replace(response.body.find(hidden_link), hidden_link.size(), R"(href="data")");
    // No link, because the viewer usually reaches that address only through a tunnel.
    constexpr std::string_view console_mark = "<!--console-->";
    if (path == "/" && !has_data_page && !console.empty())
      response.body.replace(response.body.find(console_mark), console_mark.size(),
                            "The console is at " + console + "/data on this node.");
    if (path == "/data") // Another site could trick the viewer into clicking a button.
      response.fields.emplace_back("X-Frame-Options", "DENY");
    if (path != "/data" || has_data_page)
      routes[path] = [response] { return response; };
  }
}

double seconds_since_1970() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration<double>(now).count();
}

std::uint64_t steady_clock_ms() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

result<std::string> fetch_rollout_blocker(membership_client& members, node_id self,
                                          std::chrono::milliseconds timeout) {
  nodes_filter own_row;
  own_row.ids = {self};
  auto page = members.find_nodes(own_row);
  // The health check writes to the log, so skip it for nodes that don't need it, such as workers.
  if (page && rollout_blocker(self, page->nodes, {}).empty())
    return std::string{};
  const auto health = page ? members.check_health(timeout) : page.error();
  if (!health)
    return health.error();
  page = members.find_nodes(own_row);
  if (!page)
    return page.error();
  return rollout_blocker(self, page->nodes, *health);
}

/// Counts how often the leader has changed.
class leader_counter {
public:
  void update(node_id leader) {
    if (!leader || leader == leader_)
      return;
    changes_ += leader_ ? 1 : 0;
    leader_ = leader;
  }
  std::uint64_t changes() const {
    return changes_;
  }

private:
  node_id leader_; ///< Used by the sampler's thread only.
  std::atomic<std::uint64_t> changes_{0};
};

} // namespace

result<void> monitor_options::validate() const {
  if (!is_within(age_max, 0))
    return out_of_range("age_max", "0 to 60000 ms");
  if (!is_within(table_age_max, 0))
    return out_of_range("table_age_max", "0 to 60000 ms");
  if (!is_within(patience, 1))
    return out_of_range("patience", "1 to 60000 ms");
  return limits.validate();
}

class monitor::state {
public:
  state(const monitor_options& options, service_sources sources, service_log* log)
    : options_(options),
      sources_(std::move(sources)),
      log_(log),
      readiness_({sources_.parked, options_.applied_lag_max}) {
    if (sources_.nodes)
      nodes_.emplace(sources_.nodes, sampler_options{{}, options_.patience});
    if (sources_.members)
      health_.emplace([this] { return sources_.members->check_health(options_.patience / 2); },
                      sampler_options{{}, options_.patience});
    if (sources_.members)
      first_page_.emplace([this] { return sources_.members->find_nodes({}); },
                          sampler_options{{}, options_.patience});
    if (sources_.members)
      rollout_blocker_.emplace(
        [this] { return fetch_rollout_blocker(*sources_.members, own_id_, options_.patience / 2); },
        sampler_options{{}, options_.patience});
    if (sources_.members && sources_.store)
      health_checks_.emplace(sources_, options_.table_age_max, options_.patience);
    const bool has_pages = !options_.http.empty() || !options_.console.empty();
    if (sources_.rights && has_pages)
      authorizer_.emplace(*sources_.rights);
    if ((options_.dashboard_data || !options_.console.empty()) && authorizer_ && sources_.store)
      data_.emplace(*sources_.store, options_.serving.get(), log_);
    if (has_pages)
      live_.emplace(sources_of_page());
    status_.emplace([this] { return sample_status(); },
                    sampler_options{status_period, options_.patience},
                    [this](const result<node_status>& status) { handle_status(status); });
  }

  result<void> listen() {
    const std::lock_guard guard{mutex_};
    if (options_.http.empty() || http_ || stopped_)
      return {};
    auto made = start_server(options_.http, options_.dashboard_data && data_);
    if (!made) {
      if (!options_.waits_for_address || platform::is_local_address(options_.http))
        return made.error();
      if (!http_waits_.exchange(true) && log_ != nullptr)
        log_->failed(
          "http", make_error(made.error().code, made.error().message + " Retrying every second."));
      return {};
    }
    http_.emplace(std::move(*made));
    if (sources_.answers_http)
      sources_.answers_http(http_->address());
    if (log_ != nullptr)
      log_->listens(http_->address(), is_loopback(*parse_endpoint(http_->address())));
    return {};
  }

  /// Precedes any other use of the monitor.
  result<void> open_console() {
    if (options_.console.empty())
      return {};
    auto made = start_server(options_.console, data_.has_value());
    if (!made)
      return made.error();
    console_.emplace(std::move(*made));
    if (log_ != nullptr)
      log_->serves_console("http://" + console_->address() + "/data");
    return {};
  }

  ~state() {
    stop();
    if (live_)
      live_->stop(); // Before the sampler: each of them uses the other.
  }

  void stop() {
    http_server* open = nullptr;
    {
      const std::lock_guard guard{mutex_};
      stopped_ = true;
      open = http_ ? &*http_ : nullptr;
    }
    if (console_)
      console_->stop();
    if (open == nullptr)
      return;
    if (sources_.answers_http)
      sources_.answers_http({});
    open->stop();
  }

  /// Null if HTTP is off, or doesn't listen yet.
  const http_server* http() {
    const std::lock_guard guard{mutex_};
    return http_ ? &*http_ : nullptr;
  }

  void sample_now() {
    status_->get(std::chrono::milliseconds{0});
  }

  std::string metrics() {
    const auto status = status_->get(options_.age_max);
    sampler<nodes_view>::sample table;
    if (nodes_ && *status && (*status)->leads)
      table = nodes_->get(options_.table_age_max);
    service_numbers numbers;
    if (table && *table && first_page_)
      if (const auto page = first_page_->get(options_.table_age_max); *page)
        numbers.spares = (*page)->spares;
    auto checks = std::make_shared<const health_sample>();
    if (health_checks_ && *status && !sources_.is_worker) {
      checks = health_checks_->current(**status);
      numbers.findings = checks->findings;
    }
    if (table && *table)
      numbers.replicas = checks->reports_with(**status, health());
    numbers.leader_changes = leaders_.changes();
    if (options_.serving) {
      numbers.requests = options_.serving->requests.snapshot();
      numbers.open_waits = options_.serving->open_waits;
    }
    if (sources_.certificate_expires_s)
      if (const auto when = sources_.certificate_expires_s())
        numbers.certificate_expires_seconds = static_cast<double>(*when) - seconds_since_1970();
    if (sources_.certificate_failure)
      numbers.certificate_renewal_fails = sources_.certificate_failure().code != errc::none;
    return metrics_text(*status ? &**status : nullptr, table && *table ? &**table : nullptr,
                        numbers);
  }

  /// A successful probe may make a load balancer send requests.
  service::health probe() {
    auto out = readiness();
    if (out.ok && options_.serving)
      options_.serving->record_use();
    return out;
  }

  service::health readiness() {
    const auto status = status_->get(options_.age_max);
    auto out = readiness_.evaluate(*status, waits_for(), steady_clock_ms(), [this] {
      return rollout_blocker_ ? *rollout_blocker_->get(options_.age_max) : std::string{};
    });
    if (options_.serving)
      out.ok = out.checks.emplace_back(options_.serving->readiness()).ok && out.ok;
    return out;
  }

private:
  result<http_server> start_server(const std::string& address, bool has_data_page) {
    http_server_options extra;
    extra.health_paths = {"/livez", "/readyz"};
    if (log_ != nullptr)
      extra.on_overload = [this](const error& cause) { log_->failed("http", cause); };
    for (const auto* path : data_browser::paths)
      if (has_data_page)
        extra.unguarded_routes[path] = [this](const auto& exchange) { data_->accept(exchange); };
    return http_server::start(
      address, routes(has_data_page),
      {{"/live", [this](const auto& exchange) { live_->open_event_stream(exchange); }}},
      options_.limits, guard_of_pages(has_data_page), std::move(extra));
  }

  /// Which members work. Their leader finds out by having them write. None if it can't be asked.
  std::optional<health_report> health() {
    if (!health_)
      return std::nullopt;
    const auto health = health_->get(options_.table_age_max);
    if (*health)
      return **health;
    return health_report{}; // No member is known to work.
  }

  /// Asks for troubles first: a node that can't report its status may still say why.
  result<node_status> sample_status() {
    update_troubles();
    return sources_.status();
  }

  void update_troubles() {
    if (!sources_.troubles)
      return;
    auto troubles = sources_.troubles();
    if (!troubles)
      return;
    if (log_ != nullptr)
      log_->looked(*troubles);
    const std::lock_guard guard{mutex_};
    waits_for_ = std::move(troubles->waits_for);
    members_ = std::move(troubles->members);
  }

  error waits_for() {
    const std::lock_guard guard{mutex_};
    return waits_for_;
  }

  /// Refuses a page of another site at a local port, unless that page has a password.
  std::optional<http_response> check_host(const web::request& x) {
    static const std::vector<std::string> no_hosts;
    const auto& allowed = options_.serving ? options_.serving->ingress.allowed_hosts : no_hosts;
    if (!x.is_at_local_port || !web::has_foreign_host(x, allowed))
      return std::nullopt;
    const auto user = authorizer_->authorize(x, clearance::any_user);
    if (!user)
      return web::access_error_response(user.error());
    if (user->by == proof::password)
      return std::nullopt;
    return http_response{403, "application/json", error_json(403, web::foreign_host_message)};
  }

  /// Any user may read this node's status and metrics; only root may read the cluster's pages.
  http_guard guard_of_pages(bool has_data_page) {
    if (!authorizer_)
      return {};
    return [this, has_data_page](const web::request& x) -> std::optional<http_response> {
      if (auto refusal = check_host(x))
        return refusal;
      if (options_.metrics_without_auth && x.path == "/metrics")
        return std::nullopt;
      const bool is_own = x.path == "/status" || x.path == "/metrics";
      // These files contain no data, and the store authorizes the page's requests.
      const bool is_data_page = has_data_page
                                && (x.path == "/data" || x.path.rfind("/page/", 0) == 0);
      auto refusal = authorizer_->check_access(x, is_own || is_data_page ? clearance::any_user
                                                                         : clearance::root);
      if (refusal && refusal->status == 503 && x.path == "/metrics" && live().status != 200)
        return http_response{200, metrics_type, halt_metrics_text()};
      return refusal;
    };
  }

  std::map<std::string, http_handler> routes(bool has_data_page) {
    std::map<std::string, http_handler> out{{"/livez", [this] { return live(); }},
                                            {"/readyz", [this] { return ready(); }},
                                            {"/status", [this] { return status(); }},
                                            {"/nodes", [this] { return table(); }},
                                            {"/live/now", [this] { return snapshot(); }},
                                            {"/metrics", [this] {
                                               return http_response{200, metrics_type, metrics()};
                                             }}};
    add_page(out, has_data_page, console_ && data_ ? console_->address() : "");
    return out;
  }

  dashboard_data_sources sources_of_page() {
    dashboard_data_sources out;
    out.status = [this] { return status_->get(options_.age_max); };
    if (health_checks_) {
      out.fetch_cluster_overview = [this] {
        return fetch_overview(*sources_.members, *sources_.store, shards_);
      };
      out.health = [this](const node_status& local) { return health_checks_->recent(local); };
    }
    out.members = [this] {
      const std::lock_guard guard{mutex_};
      return members_;
    };
    out.version = sources_.version;
    out.wait_reason = [this] { return waits_for(); };
    out.certificate_expires_s = sources_.certificate_expires_s;
    out.http_address_of = sources_.http_of;
    return out;
  }

  void handle_status(const result<node_status>& status) {
    if (http_waits_)
      listen_again();
    if (log_ != nullptr && sources_.certificate_failure)
      log_->certificate(sources_.certificate_failure());
    if (!status)
      return;
    leaders_.update(status->leader);
    own_id_ = status->id;
    if (options_.serving)
      options_.serving->observe_leader(static_cast<bool>(status->leader));
    readiness_.observe(*status, steady_clock_ms());
    update_authorizer(*status);
    if (live_)
      live_->add_sample(*status);
    if (log_ != nullptr)
      log_->looked(*status);
    if (status->halted.code != errc::none && options_.on_halt
        && !std::exchange(halt_reported_, true))
      options_.on_halt(status->halted);
  }

  void update_authorizer(const node_status& status) {
    if (!authorizer_)
      return;
    authorizer_->set_has_cluster(status.cluster != fingerprint{});
    // Clients trigger samples more often than the period.
    const auto now = std::chrono::steady_clock::now();
    if (status.leader && now >= next_auth_refresh_at_) {
      next_auth_refresh_at_ = now + status_period / 2;
      authorizer_->refresh_auth_state();
    }
  }

  /// The address may be there by now. Fails if another process has taken it meanwhile.
  void listen_again() {
    const auto listening = listen();
    if (!listening && log_ != nullptr && !std::exchange(http_failure_logged_, true))
      log_->failed("http", listening.error());
  }

  /// Uses an old status if there is one: the process is alive also while its node is slow to
  /// answer.
  http_response live() {
    const auto status = status_->newest();
    const auto health = liveness_of(status ? *status : *status_->get(options_.age_max));
    return {health.ok ? 200 : 503, "application/json", health_json(health)};
  }

  http_response ready() {
    const auto health = probe();
    return {health.ok ? 200 : 503, "application/json", health_json(health)};
  }

  http_response status() {
    const auto status = status_->get(options_.age_max);
    return *status ? http_response{200, "application/json", status_json(**status, waits_for())}
                   : http_response{503, "application/json", error_json(status->error())};
  }

  http_response table() {
    if (!nodes_)
      return {404, "application/json", error_json(404, "The table of nodes isn't available here.")};
    const auto nodes = nodes_->get(options_.age_max);
    return *nodes ? http_response{200, "application/json", nodes_json(**nodes)}
                  : http_response{503, "application/json", error_json(nodes->error())};
  }

  http_response snapshot() {
    auto text = live_->poll_state_json();
    return text.empty()
             ? http_response{503, "application/json",
                             error_json(503, "The node hasn't reported its status in time.")}
             : http_response{200, "application/json", std::move(text)};
  }

  const monitor_options options_;
  const service_sources sources_;
  shard_overview shards_; ///< Used by the thread of the page only.
  service_log* const log_;
  leader_counter leaders_;
  readiness_tracker readiness_;
  std::atomic<node_id> own_id_{};
  std::optional<web::http_authorizer> authorizer_;
  std::optional<data_browser> data_;
  std::chrono::steady_clock::time_point next_auth_refresh_at_; ///< Used by the sampler's thread
                                                               ///< only.
  bool halt_reported_ = false; ///< Used by the sampler's thread only, as the next one.
  bool http_failure_logged_ = false;
  std::atomic<bool> http_waits_{false}; ///< The address wasn't there when the monitor started.
  std::mutex mutex_;                    ///< Guards the next four.
  bool stopped_ = false;
  error waits_for_;
  std::vector<member_contact> members_;
  std::optional<http_server> http_; ///< Stopped first: its threads use what follows.
  std::optional<http_server> console_;
  std::optional<sampler<nodes_view>> nodes_;
  std::optional<sampler<health_report>> health_;
  std::optional<sampler<nodes_page>> first_page_;
  std::optional<sampler<std::string>> rollout_blocker_;
  std::optional<health_monitor> health_checks_;
  std::optional<live_feed> live_;
  std::optional<sampler<node_status>> status_;
};

result<monitor> monitor::start(const monitor_options& options, service_sources sources,
                               service_log* log) {
  if (!sources.status)
    return make_error(errc::invalid_argument, "service_sources.status is required.");
  if (auto valid = options.validate(); !valid)
    return valid.error();
  const platform::signal_blocker held;
  auto made = std::make_unique<state>(options, std::move(sources), log);
  if (auto opened = made->open_console(); !opened)
    return opened.error();
  if (auto listens = made->listen(); !listens)
    return listens.error();
  return monitor{std::move(made)};
}

monitor::monitor(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

monitor::monitor(monitor&&) noexcept = default;
monitor& monitor::operator=(monitor&&) noexcept = default;
monitor::~monitor() = default;

const std::string& monitor::address() const noexcept {
  static const std::string none;
  const auto* open = state_->http();
  return open != nullptr ? open->address() : none;
}

std::uint16_t monitor::port() const noexcept {
  const auto* open = state_->http();
  return open != nullptr ? open->port() : std::uint16_t{0};
}

std::string monitor::metrics() const {
  return state_->metrics();
}

bool monitor::is_ready() const {
  return state_->probe().ok;
}

bool monitor::peek_ready() const {
  return state_->readiness().ok;
}

void monitor::sample_now() {
  state_->sample_now();
}

void monitor::stop() {
  state_->stop();
}

} // namespace quorate::service
