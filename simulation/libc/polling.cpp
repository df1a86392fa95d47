// epoll, poll and select.
#include "simulation/libc/interpose.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/select.h>

#include <array>

namespace quorate::simulated {

void link_polling() {
  // nop
}

namespace {

nanos deadline_after_ms(int timeout_ms) {
  return timeout_ms < 0 ? forever : os().threads.now() + timeout_ms * 1ms;
}

/// Returns null for a descriptor that isn't open.
std::shared_ptr<file> pollable_file(int descriptor) {
  auto found = os().files.find(descriptor);
  if (found == nullptr && ::fcntl(descriptor, F_GETFD) >= 0)
    os().unsupported("polls a real file descriptor");
  return found;
}

template <class Count>
int wait_until_ready(const void* channel, nanos deadline, Count count_ready) {
  os().threads.charge_call();
  for (;;) {
    if (const int count = count_ready(); count != 0 || os().threads.now() >= deadline)
      return count;
    os().threads.wait(channel, deadline);
    if (was_interrupted())
      return with_errno(-EINTR);
  }
}

int simulate_epoll(int descriptor, epoll_event* ready, int capacity, int timeout_ms) {
  const auto epoll = std::dynamic_pointer_cast<epoll_file>(pollable_file(descriptor));
  if (epoll == nullptr || capacity <= 0)
    return with_errno(-EINVAL);
  return wait_until_ready(epoll.get(), deadline_after_ms(timeout_ms),
                          [&] { return epoll->collect(ready, capacity); });
}

int simulate_poll(pollfd* entries, nfds_t size, nanos deadline) {
  std::vector<std::shared_ptr<file>> files(size);
  for (nfds_t i = 0; i < size; ++i) {
    files[i] = pollable_file(entries[i].fd);
    if (files[i] != nullptr)
      files[i]->add_watcher(&files);
  }
  const int ready = wait_until_ready(&files, deadline, [&] {
    int count = 0;
    for (nfds_t i = 0; i < size; ++i) {
      auto& entry = entries[i];
      if (files[i] == nullptr || files[i]->is_closed)
        entry.revents = entry.fd < 0 ? 0 : POLLNVAL;
      else
        entry.revents = static_cast<short>(files[i]->events() & (entry.events | POLLERR | POLLHUP));
      count += entry.revents != 0 ? 1 : 0;
    }
    return count;
  });
  for (const auto& polled : files)
    if (polled != nullptr)
      polled->remove_watcher(&files);
  return ready;
}

int simulate_select(int limit, const std::array<fd_set*, 3>& sets, nanos deadline) {
  constexpr std::array<short, 3> events_of_set{POLLIN, POLLOUT, POLLPRI};
  std::vector<pollfd> entries;
  std::vector<fd_set*> set_of_entry;
  for (std::size_t i = 0; i < sets.size(); ++i)
    for (int descriptor = 0; sets[i] != nullptr && descriptor < limit; ++descriptor)
      if (FD_ISSET(descriptor, sets[i])) {
        entries.push_back({descriptor, events_of_set[i], 0});
        set_of_entry.push_back(sets[i]);
      }
  if (simulate_poll(entries.data(), entries.size(), deadline) < 0)
    return -1;
  int count = 0;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (entries[i].revents == POLLNVAL)
      return with_errno(-EBADF);
    if (entries[i].revents != 0 && entries[i].events != POLLPRI)
      ++count;
    else
      FD_CLR(entries[i].fd, set_of_entry[i]);
  }
  return count;
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

QUORATE_INTERPOSE int epoll_create(int size) noexcept {
  if (const system_call call{})
    return os().files.open(std::make_shared<epoll_file>(), false);
  return QUORATE_REAL(epoll_create)(size);
}

QUORATE_INTERPOSE int epoll_create1(int flags) noexcept {
  if (const system_call call{})
    return os().files.open(std::make_shared<epoll_file>(), false);
  return QUORATE_REAL(epoll_create1)(flags);
}

QUORATE_INTERPOSE int epoll_ctl(int descriptor, int operation, int watched,
                                epoll_event* event) noexcept {
  if (const system_call call{}) {
    const auto epoll = std::dynamic_pointer_cast<epoll_file>(pollable_file(descriptor));
    const auto target = operation == EPOLL_CTL_DEL ? os().files.find(watched)
                                                   : pollable_file(watched);
    if (epoll == nullptr || target == nullptr)
      return with_errno(-EBADF);
    return with_errno(epoll->control(operation, watched, target, event));
  }
  return QUORATE_REAL(epoll_ctl)(descriptor, operation, watched, event);
}

QUORATE_INTERPOSE int epoll_wait(int descriptor, epoll_event* ready, int capacity, int timeout_ms) {
  if (const system_call call{})
    return simulate_epoll(descriptor, ready, capacity, timeout_ms);
  return QUORATE_REAL(epoll_wait)(descriptor, ready, capacity, timeout_ms);
}

QUORATE_INTERPOSE int epoll_pwait(int descriptor, epoll_event* ready, int capacity, int timeout_ms,
                                  const sigset_t* mask) {
  if (const system_call call{}) {
    const temporary_mask masked{mask};
    return simulate_epoll(descriptor, ready, capacity, timeout_ms);
  }
  return QUORATE_REAL(epoll_pwait)(descriptor, ready, capacity, timeout_ms, mask);
}

QUORATE_INTERPOSE int poll(pollfd* entries, nfds_t size, int timeout_ms) {
  if (const system_call call{})
    return simulate_poll(entries, size, deadline_after_ms(timeout_ms));
  return QUORATE_REAL(poll)(entries, size, timeout_ms);
}

QUORATE_INTERPOSE int ppoll(pollfd* entries, nfds_t size, const timespec* timeout,
                            const sigset_t* mask) {
  if (const system_call call{}) {
    const temporary_mask masked{mask};
    return simulate_poll(entries, size, deadline_after(timeout));
  }
  return QUORATE_REAL(ppoll)(entries, size, timeout, mask);
}

QUORATE_INTERPOSE int select(int limit, fd_set* readable, fd_set* writable, fd_set* urgent,
                             timeval* timeout) {
  if (const system_call call{}) {
    const auto deadline = timeout == nullptr ? forever : os().threads.now() + to_duration(*timeout);
    const int count = simulate_select(limit, {readable, writable, urgent}, deadline);
    if (timeout != nullptr)
      *timeout = to_timeval(std::max(deadline - os().threads.now(), 0ns));
    return count;
  }
  return QUORATE_REAL(select)(limit, readable, writable, urgent, timeout);
}

QUORATE_INTERPOSE int pselect(int limit, fd_set* readable, fd_set* writable, fd_set* urgent,
                              const timespec* timeout, const sigset_t* mask) {
  if (const system_call call{}) {
    const temporary_mask masked{mask};
    return simulate_select(limit, {readable, writable, urgent}, deadline_after(timeout));
  }
  return QUORATE_REAL(pselect)(limit, readable, writable, urgent, timeout, mask);
}

/// Code that is compiled with _FORTIFY_SOURCE calls this variant.
QUORATE_INTERPOSE int __poll_chk(pollfd* entries, nfds_t size, int timeout_ms, size_t capacity) {
  if (const system_call call; call && size <= capacity / sizeof(pollfd))
    return simulate_poll(entries, size, deadline_after_ms(timeout_ms));
  return QUORATE_REAL(__poll_chk)(entries, size, timeout_ms, capacity);
}
