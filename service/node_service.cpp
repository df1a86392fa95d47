#include "quorate/service/node_service.hpp"

#include "quorate/internal/addresses.hpp"
#include "service/http/http_authorizer.hpp"
#include "service/serving_state.hpp"

#include <quorate/endpoint.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::milliseconds other_node_patience{1'000};

/// The address to reach HTTP at: with the host of the node if it listens on all addresses.
std::string reachable_address(const std::string& http, const std::string& node) {
  auto at = parse_endpoint(http);
  const auto node_at = parse_endpoint(node);
  if (!at || !node_at || !is_every_address(*at))
    return http;
  at->host = node_at->host;
  return to_string(*at);
}

} // namespace

service_sources sources_of(node& of) {
  service_sources out;
  out.status = [&of] { return of.status(); };
  out.members = std::make_shared<membership_client>(of.membership());
  out.store = std::make_shared<client>(of.client());
  out.rights.emplace(web::with_login_timeout(*out.store));
  out.nodes = [asker = out.members] { return asker->nodes(); };
  out.certificate_expires_s = [&of] { return of.certificate_expires_s(); };
  out.certificate_failure = [&of] { return of.certificate_failure(); };
  out.troubles = [&of] { return of.diagnostics(); };
  out.answers_http = [&of](const std::string& at) {
    of.serves("http", at.empty() ? at : reachable_address(at, of.address()));
  };
  out.status_of = [&of](const node_record& other) {
    return of.status_of(other.address, other_node_patience);
  };
  out.http_of = [status_of = out.status_of](const node_record& other) -> result<std::string> {
    const auto found = status_of(other);
    return found ? result<std::string>{served_at(*found, "http")} : found.error();
  };
  return out;
}

namespace {

/// Passes the node's callbacks to the log. The node may call them for longer than the log exists.
class log_gate {
public:
  explicit log_gate(service_log& log) : log_(&log) {
    // nop
  }
  template <class Call>
  void pass(Call call) {
    const std::lock_guard guard{mutex_};
    if (log_ != nullptr)
      call(*log_);
  }
  /// The log isn't used any more after it returns.
  void close() {
    const std::lock_guard guard{mutex_};
    log_ = nullptr;
  }

private:
  std::mutex mutex_;
  service_log* log_; ///< Null once it is closed.
};

} // namespace

class node_service::state {
public:
  state(service_log made, node& of)
    : log_(std::move(made)),
      gate_(std::make_shared<log_gate>(log_)) {
    subscription_options options;
    options.begin_with_snapshot = true; // The log needs the nodes' names.
    changes_.emplace(of.subscribe(
      [gate = gate_](const membership_event& event) {
        gate->pass([&](service_log& log) { log.event(event); });
      },
      options));
    of.set_problem_log([gate = gate_](const handler_problem& problem) {
      gate->pass([&](service_log& log) { log.handler_failed(problem); });
    });
    of.set_disk_space_log([gate = gate_](disk_room room) {
      gate->pass([&](service_log& log) { log.disk_space_changed(room); });
    });
    of.subscribe_refusals([gate = gate_](const refusal_record& refusal, std::uint64_t left_out) {
      gate->pass([&](service_log& log) { log.refused(refusal, left_out); });
    });
  }

  ~state() {
    monitor_.reset();
    gate_->close();
  }

  result<void> watch(const monitor_options& options, service_sources sources) {
    serving_ = options.serving;
    sources.certificate_failure = [this, of_node = std::move(sources.certificate_failure)] {
      auto failure = of_node();
      const std::lock_guard guard{mutex_};
      return failure.code != errc::none || port_certificate_failures_.empty()
               ? failure
               : port_certificate_failures_.begin()->second;
    };
    auto made = monitor::start(options, std::move(sources), &log_);
    if (!made)
      return made.error();
    monitor_.emplace(std::move(*made));
    return {};
  }

  service_log& log() noexcept {
    return log_;
  }
  const std::string& http_address() const noexcept {
    static const std::string none;
    return monitor_ ? monitor_->address() : none;
  }
  std::string metrics() const {
    return monitor_ ? monitor_->metrics() : std::string{};
  }
  void sample_now() {
    if (monitor_)
      monitor_->sample_now();
  }
  bool is_ready() const {
    return monitor_ && monitor_->is_ready();
  }
  bool peek_ready() const {
    return monitor_ && monitor_->peek_ready();
  }
  serving_state& serving() noexcept {
    return *serving_;
  }
  void set_port_certificate_failure(const std::string& port, error failure) {
    const std::lock_guard guard{mutex_};
    if (failure.code == errc::none)
      port_certificate_failures_.erase(port);
    else
      port_certificate_failures_[port] = std::move(failure);
  }

private:
  service_log log_;
  const std::shared_ptr<log_gate> gate_;
  std::mutex mutex_; ///< Guards `port_certificate_failures_`.
  std::map<std::string, error> port_certificate_failures_;
  std::shared_ptr<serving_state> serving_;
  std::optional<membership_subscription> changes_;
  std::optional<monitor> monitor_;
};

result<node_service> node_service::start(node& of, service_options options) {
  auto log = service_log::make(std::move(options.log));
  if (!log)
    return log.error();
  auto facts = std::move(options.facts);
  facts.name = of.name();
  facts.address = of.address();
  facts.listens = of.listen_address();
  facts.tls = of.certificate_expires_s().has_value();
  log->started(facts);
  auto made = std::make_unique<state>(std::move(*log), of);
  auto sources = sources_of(of);
  sources.parked = options.parked;
  sources.is_worker = options.is_worker;
  sources.version = facts.version;
  if (!options.monitor.serving)
    options.monitor.serving = std::make_shared<serving_state>();
  if (options.reports_ready)
    options.monitor.serving->set_ready(false);
  if (auto watches = made->watch(options.monitor, std::move(sources)); !watches)
    return watches.error();
  return node_service{std::move(made)};
}

node_service::node_service(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

node_service::node_service(node_service&&) noexcept = default;
node_service& node_service::operator=(node_service&&) noexcept = default;
node_service::~node_service() = default;

service_log& node_service::log() noexcept {
  return state_->log();
}

const std::string& node_service::http_address() const noexcept {
  return state_->http_address();
}

void node_service::sample_now() {
  state_->sample_now();
}

void node_service::set_port_certificate_failure(error failure) {
  set_port_certificate_failure({}, std::move(failure));
}

void node_service::set_port_certificate_failure(const std::string& port, error failure) {
  state_->set_port_certificate_failure(port, std::move(failure));
}

bool node_service::is_ready() const {
  return state_->is_ready();
}

bool node_service::peek_ready() const {
  return state_->peek_ready();
}

void node_service::set_ready(bool is_ready) noexcept {
  state_->serving().set_ready(is_ready);
}

serving_state& node_service::serving() noexcept {
  return state_->serving();
}

std::string node_service::metrics() const {
  return state_->metrics();
}

} // namespace quorate::service
