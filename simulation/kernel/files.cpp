#include "simulation/kernel/files.hpp"

#include "simulation/kernel/kernel.hpp"
#include "simulation/kernel/real_function.hpp"
#include "simulation/kernel/signals.hpp"

#include <fcntl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cstring>

namespace quorate::simulated {

void file::notify() {
  ++edges_;
  os().threads.wake(this);
  for (const auto* channel : watchers_)
    os().threads.wake(channel);
}

void file::add_watcher(const void* channel) {
  watchers_.push_back(channel);
}

void file::remove_watcher(const void* channel) {
  watchers_.erase(std::remove(watchers_.begin(), watchers_.end(), channel), watchers_.end());
}

int file_table::open(std::shared_ptr<file> opened, bool is_nonblocking) {
  const int descriptor = ::open("/", O_PATH | O_CLOEXEC);
  if (descriptor < 0)
    os().record.fail(failure_kind::usage, "The simulated processes have too many open files. Look "
                                          "for a leak, or raise the limit (ulimit -Hn).");
  opened->owner = &os().current_host();
  opened->is_nonblocking = is_nonblocking;
  opened->descriptors = 1;
  files_[descriptor] = std::move(opened);
  return descriptor;
}

int file_table::add_duplicate(int original, int copy) {
  if (copy >= 0) {
    files_[copy] = files_.at(original);
    ++files_[copy]->descriptors;
  }
  return copy;
}

void file_table::close(int descriptor) {
  const auto closed = std::move(files_.extract(descriptor).mapped());
  QUORATE_REAL(close)(descriptor);
  if (--closed->descriptors == 0) {
    closed->is_closed = true;
    closed->close();
  }
}

void file_table::close_all(const host& owner) {
  for (auto next = files_.begin(); next != files_.end();)
    if (const auto current = next++; current->second->owner == &owner)
      close(current->first);
}

// -- eventfd, timerfd and signalfd ----------------------------------------------------------------

std::uint32_t event_file::events() const {
  return count_ != 0 ? EPOLLIN | EPOLLOUT : std::uint32_t{EPOLLOUT};
}

ssize_t event_file::read(char* buffer, std::size_t size) {
  if (size < sizeof count_)
    return -EINVAL;
  if (count_ == 0)
    return -EAGAIN;
  const std::uint64_t taken = is_semaphore_ ? 1 : count_;
  count_ -= taken;
  std::memcpy(buffer, &taken, sizeof taken);
  return sizeof taken;
}

ssize_t event_file::write(std::string_view bytes) {
  std::uint64_t added = 0;
  if (bytes.size() < sizeof added)
    return -EINVAL;
  std::memcpy(&added, bytes.data(), sizeof added);
  count_ += added;
  notify();
  return sizeof added;
}

std::uint32_t timer_file::events() const {
  return event_file::events() & EPOLLIN;
}

void timer_file::close() {
  os().threads.cancel(timer_);
}

void timer_file::set(nanos due, nanos interval) {
  os().threads.cancel(timer_);
  count_ = 0;
  interval_ = interval;
  arm(std::max(due, os().threads.now() + 1us));
}

nanos timer_file::remaining() const {
  return timer_.first >= forever ? 0ns : std::max(timer_.first - os().threads.now(), 1ns);
}

void timer_file::arm(nanos due) {
  timer_ = os().threads.call_at(due, [this, due] {
    ++count_;
    arm(interval_ == 0ns ? forever : due + interval_);
    notify();
  });
}

std::uint32_t signal_file::events() const {
  const auto pending = owner->process->pending_signals | os().threads.running().pending_signals;
  return (pending & accepted) != 0 ? std::uint32_t{EPOLLIN} : 0;
}

ssize_t signal_file::read(char* buffer, std::size_t size) {
  signalfd_siginfo details{};
  if (size < sizeof details)
    return -EINVAL;
  details.ssi_signo = take_signal(accepted);
  if (details.ssi_signo == 0)
    return -EAGAIN;
  std::memcpy(buffer, &details, sizeof details);
  return sizeof details;
}

// -- epoll ----------------------------------------------------------------------------------------

std::uint32_t epoll_file::events() const {
  os().unsupported("polls an epoll descriptor");
}

void epoll_file::close() {
  for (const auto& entry : std::exchange(interests_, {}))
    entry.second.target->remove_watcher(this);
}

int epoll_file::control(int operation, int descriptor, const std::shared_ptr<file>& target,
                        const epoll_event* event) {
  const auto found = interests_.find(descriptor);
  const bool is_registered = found != interests_.end() && found->second.target == target;
  if (is_registered == (operation == EPOLL_CTL_ADD))
    return is_registered ? -EEXIST : -ENOENT;
  if (operation == EPOLL_CTL_DEL) {
    target->remove_watcher(this);
    interests_.erase(found);
    return 0;
  }
  if (!is_registered)
    target->add_watcher(this);
  interests_[descriptor] = {target, *event};
  notify();
  return 0;
}

/// Continues after the last reported descriptor, so that a small `capacity` starves none.
int epoll_file::collect(epoll_event* ready, int capacity) {
  int count = 0;
  auto next = interests_.upper_bound(last_reported_);
  for (auto left = interests_.size(); left != 0 && count < capacity; --left) {
    if (next == interests_.end())
      next = interests_.begin();
    const auto current = next++;
    auto& [target, event, reported_edges] = current->second;
    if (target->is_closed) {
      interests_.erase(current);
      continue;
    }
    const auto active = target->events() & (event.events | EPOLLERR | EPOLLHUP);
    if (active == 0 || ((event.events & EPOLLET) != 0 && reported_edges == target->edges())
        || ((event.events & EPOLLONESHOT) != 0 && reported_edges != 0))
      continue;
    reported_edges = target->edges();
    last_reported_ = current->first;
    ready[count++] = {active, event.data};
  }
  return count;
}

} // namespace quorate::simulated
