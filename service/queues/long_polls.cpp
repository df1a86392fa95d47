#include "service/queues/long_polls.hpp"

#include <vector>

namespace quorate::service {

long_poll::~long_poll() {
  const std::lock_guard guard{owner_->mutex_};
  owner_->open_.erase(this);
}

void long_poll::cancel() {
  std::unique_lock lock{owner_->mutex_};
  is_cancelled_ = true;
  const auto callback = std::exchange(on_cancel_, nullptr);
  lock.unlock();
  if (callback)
    callback();
}

bool long_poll::is_cancelled() const {
  const std::lock_guard guard{owner_->mutex_};
  return is_cancelled_;
}

void long_poll::on_cancel(std::function<void()> callback) {
  std::unique_lock lock{owner_->mutex_};
  on_cancel_ = std::move(callback);
  const bool is_late = is_cancelled_;
  lock.unlock();
  if (is_late)
    cancel();
}

std::shared_ptr<long_poll> long_polls::start() {
  const std::lock_guard guard{mutex_};
  if (open_.size() >= count_max)
    return nullptr;
  auto out = std::make_shared<long_poll>(shared_from_this());
  out->is_cancelled_ = is_cancelled_;
  open_.insert(out.get());
  return out;
}

void long_polls::cancel_all() {
  std::vector<std::function<void()>> callbacks;
  std::unique_lock lock{mutex_};
  is_cancelled_ = true;
  for (auto* poll : open_) {
    poll->is_cancelled_ = true;
    if (poll->on_cancel_)
      callbacks.push_back(std::exchange(poll->on_cancel_, nullptr));
  }
  lock.unlock();
  for (const auto& callback : callbacks)
    callback();
}

} // namespace quorate::service
