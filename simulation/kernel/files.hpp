// Simulated file descriptors, and the kinds that aren't streams: eventfd, timerfd, signalfd and
// epoll.
// Operations never block, and return a negative `errno` on failure.
#pragma once

#include "simulation/kernel/scheduler.hpp"

#include <sys/epoll.h>

#include <cerrno>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

namespace quorate::simulated {

class file {
public:
  virtual ~file() = default;

  /// Returns the ready events. `poll` and `epoll` use the same bits.
  virtual std::uint32_t events() const = 0;
  virtual ssize_t read(char* /*buffer*/, std::size_t /*size*/) {
    return -EINVAL;
  }
  virtual ssize_t write(std::string_view /*bytes*/) {
    return -EINVAL;
  }
  virtual void close() {
    // nop
  }

  /// Wakes the threads that wait on this file or on a watcher's channel.
  void notify();
  void add_watcher(const void* channel);
  void remove_watcher(const void* channel);
  /// Counts notifications, for edge-triggered epoll.
  std::uint64_t edges() const noexcept {
    return edges_;
  }

  host* owner = nullptr;
  bool is_nonblocking = false;
  bool is_closed = false;
  int descriptors = 0;
  nanos read_timeout = forever;
  nanos write_timeout = forever;

private:
  std::vector<const void*> watchers_;
  std::uint64_t edges_ = 1;
};

/// Each simulated descriptor reserves its number with a real descriptor on which all I/O fails.
class file_table {
public:
  /// Returns a descriptor that belongs to the calling process.
  int open(std::shared_ptr<file> opened, bool is_nonblocking);
  /// Returns null for a real descriptor, or for another kind of file.
  template <class File = file>
  std::shared_ptr<File> find(int descriptor) const {
    const auto found = files_.find(descriptor);
    return found == files_.end() ? nullptr : std::dynamic_pointer_cast<File>(found->second);
  }
  /// Registers `copy`, the result of a real `dup` of `original`, and returns it.
  int add_duplicate(int original, int copy);
  void close(int descriptor);
  void close_all(const host& owner);

private:
  std::map<int, std::shared_ptr<file>> files_;
};

class event_file : public file {
public:
  event_file(std::uint64_t count, bool is_semaphore) : count_(count), is_semaphore_(is_semaphore) {
    // nop
  }
  std::uint32_t events() const override;
  ssize_t read(char* buffer, std::size_t size) override;
  ssize_t write(std::string_view bytes) override;

protected:
  std::uint64_t count_;

private:
  bool is_semaphore_;
};

class timer_file final : public event_file {
public:
  explicit timer_file(clockid_t clock_id) : event_file(0, false), clock(clock_id) {
    // nop
  }
  std::uint32_t events() const override;
  void close() override;

  /// `forever` disarms the timer.
  void set(nanos due, nanos interval);
  /// Returns zero if the timer is disarmed.
  nanos remaining() const;
  nanos interval() const noexcept {
    return interval_;
  }

  const clockid_t clock;

private:
  void arm(nanos due);

  timer_id timer_{forever, 0};
  nanos interval_{};
};

class signal_file final : public file {
public:
  std::uint32_t events() const override;
  ssize_t read(char* buffer, std::size_t size) override;

  signal_bits accepted = 0;
};

class epoll_file final : public file {
public:
  std::uint32_t events() const override;
  void close() override;

  int control(int operation, int descriptor, const std::shared_ptr<file>& target,
              const epoll_event* event);
  /// Stores the ready events, and returns their number.
  int collect(epoll_event* ready, int capacity);

private:
  struct interest {
    std::shared_ptr<file> target;
    epoll_event event{};
    std::uint64_t reported_edges = 0; ///< Zero: not reported since it was added or modified.
  };

  std::map<int, interest> interests_;
  int last_reported_ = -1;
};

} // namespace quorate::simulated
