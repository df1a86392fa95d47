#include "quorate/service/running_service.hpp"

#include "service/durable/service_runner.hpp"
#include "service/durable/shutdown.hpp"

#include <thread>
#include <utility>

namespace quorate::service {

running_service::running_service(std::shared_ptr<runner> implementation)
  : service_client(implementation->client()),
    runner_(std::move(implementation)) {
  // nop
}

running_service::running_service(running_service&&) noexcept = default;

running_service& running_service::operator=(running_service&& other) noexcept {
  running_service replaced{std::move(other)};
  std::swap<service_client>(*this, replaced);
  std::swap(runner_, replaced.runner_);
  return *this;
}

running_service::~running_service() {
  if (runner_ != nullptr)
    runner_->close();
}

bool running_service::is_ready() const {
  bool out = false;
  runner_->process().with_services(
    [&](const node_service& services) { out = services.is_ready(); });
  return out;
}

result<void> running_service::wait_until_ready(std::chrono::milliseconds timeout) const {
  constexpr std::chrono::milliseconds interval{20};
  const auto deadline = std::chrono::steady_clock::now() + bounded_timeout(timeout);
  const auto check = [this, is_probe = timeout.count() <= 0] {
    bool out = false;
    runner_->process().with_services(
      [&](const node_service& x) { out = is_probe ? x.is_ready() : x.peek_ready(); });
    return out;
  };
  for (; !check(); std::this_thread::sleep_for(interval)) {
    if (auto viable = runner_->check_viable(); !viable)
      return viable;
    if (std::chrono::steady_clock::now() >= deadline)
      return make_error(errc::deadline_exceeded,
                        "The service isn't ready yet. Its log says what it waits for.");
  }
  return {};
}

quorate::node& running_service::node() const noexcept {
  return runner_->process().node();
}

std::string running_service::metrics() const {
  std::string out;
  runner_->process().with_services([&](const node_service& services) { out = services.metrics(); });
  return out;
}

void running_service::begin_drain() {
  runner_->begin_drain();
}

result<void> running_service::stop(std::chrono::milliseconds timeout) {
  return runner_->stop(timeout);
}

bool running_service::has_stopped() const {
  return runner_->has_stopped();
}

} // namespace quorate::service
