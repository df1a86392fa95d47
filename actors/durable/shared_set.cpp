#include "actors/durable/shared_set.hpp"

#include <utility>

namespace quorate::api {

shared_set::shared_set(std::shared_ptr<client::state> process, std::string name)
  : process_(std::move(process)),
    name_(std::move(name)) {
  // nop
}

result<void> shared_set::add_host(const membership& host) {
  std::unique_lock lock{mutex_};
  const auto replaced = std::exchange(callers_, nullptr);
  if (replaced != nullptr)
    replaced->begin_drain();
  host->begin_join();
  if (host_ == nullptr) // A second host is refused, unless the first host has been drained.
    host_ = host;
  lock.unlock();
  if (replaced != nullptr)
    replaced->close();
  auto joined = host->await_join();
  lock.lock();
  if (joined)
    host_ = host;
  return joined;
}

void shared_set::remove_host(const membership& host) {
  host->close([&] {
    const std::lock_guard guard{mutex_};
    if (host_ == host)
      host_ = nullptr;
  });
}

result<void> shared_set::add_caller(const shards_options& options) {
  std::unique_lock lock{mutex_};
  if (caller_count_++ == 0)
    caller_options_ = options;
  lock.unlock();
  for (;;) {
    const auto used = current();
    auto joined = used->await_join();
    if (used != current())
      continue;
    // A drained host still sends requests.
    const bool is_drained = !joined && joined.error().code == errc::shutting_down;
    return is_drained && process_->sharding().accepts_work() ? result<void>{} : joined;
  }
}

void shared_set::remove_caller() {
  std::unique_lock lock{mutex_};
  const auto unused = --caller_count_ == 0 ? std::exchange(callers_, nullptr) : nullptr;
  if (unused == nullptr)
    return;
  unused->begin_drain();
  lock.unlock();
  unused->close();
}

shared_set::membership shared_set::current() {
  const std::lock_guard guard{mutex_};
  if (caller_count_ == 0)
    return nullptr;
  if (host_ != nullptr)
    return host_;
  if (callers_ == nullptr) {
    callers_ = std::make_shared<shards::state>(process_, name_, shard_callbacks{}, caller_options_,
                                               false);
    callers_->declare_fenced();
    callers_->follow_shard_count();
    callers_->qualify();
    callers_->begin_join();
  }
  return callers_;
}

const shards& shared_set::view_of(const membership& set) {
  const std::lock_guard guard{mutex_};
  return views_.try_emplace(set.get(), set).first->second;
}

} // namespace quorate::api
