#include "service/durable/open_waits.hpp"

#include <vector>

namespace quorate::service {

open_waits::slot::~slot() {
  const std::lock_guard guard{owner_->mutex_};
  owner_->slots_.erase(position_);
  owner_->update_gauge();
}

void open_waits::slot::on_wait(std::function<void()> stop_waiting) {
  std::unique_lock lock{owner_->mutex_};
  if (!is_stopped_) {
    stop_waiting_ = std::move(stop_waiting);
    return;
  }
  lock.unlock();
  stop_waiting();
}

void open_waits::slot::stop() {
  std::unique_lock lock{owner_->mutex_};
  is_stopped_ = true;
  const auto stop_waiting = std::exchange(stop_waiting_, nullptr);
  lock.unlock();
  if (stop_waiting)
    stop_waiting();
}

bool open_waits::slot::is_stopped() const {
  const std::lock_guard guard{owner_->mutex_};
  return is_stopped_;
}

std::shared_ptr<open_waits::slot> open_waits::open() {
  const std::lock_guard guard{mutex_};
  if (slots_.size() >= slots_max_)
    return nullptr;
  auto out = std::make_shared<slot>(shared_from_this());
  out->position_ = slots_.emplace(slots_.end(), out);
  out->is_stopped_ = is_closed_;
  update_gauge();
  return out;
}

std::shared_ptr<open_waits::slot> open_waits::open(web::exchange& client) {
  auto out = open();
  if (out == nullptr)
    return nullptr;
  client.on_disconnect([weak = std::weak_ptr{out}] {
    if (const auto opened = weak.lock()) {
      opened->has_client_left_ = true;
      opened->stop();
    }
  });
  return out;
}

void open_waits::close() {
  std::unique_lock lock{mutex_};
  is_closed_ = true;
  if (auto* gauge = std::exchange(gauge_, nullptr))
    *gauge = 0;
  const std::vector<std::weak_ptr<slot>> all{slots_.begin(), slots_.end()};
  lock.unlock();
  for (const auto& each : all)
    if (const auto opened = each.lock())
      opened->stop();
}

/// The caller holds the lock.
void open_waits::update_gauge() {
  if (gauge_ != nullptr)
    *gauge_ = slots_.size();
}

error too_many_waits_error() {
  return make_error(errc::overloaded,
                    "Too many streams and waiting requests are open at this process.");
}

} // namespace quorate::service
