// RAII ownership of file descriptors.
#pragma once

#include <unistd.h>

#include <utility>

namespace quorate::platform {

/// Owns a file descriptor, and closes it on destruction.
class descriptor {
public:
  descriptor() = default;
  explicit descriptor(int fd) noexcept : fd_(fd) {
    // nop
  }
  descriptor(descriptor&& other) noexcept : fd_(other.release()) {
    // nop
  }
  descriptor& operator=(descriptor&& other) noexcept {
    if (this != &other) {
      close();
      fd_ = other.release();
    }
    return *this;
  }
  ~descriptor() {
    close();
  }

  bool is_open() const noexcept {
    return fd_ >= 0;
  }
  /// Returns the descriptor, or -1 if it is closed.
  int get() const noexcept {
    return fd_;
  }
  /// Transfers ownership of the descriptor to the caller.
  int release() noexcept {
    return std::exchange(fd_, -1);
  }
  void close() noexcept {
    if (fd_ >= 0)
      ::close(release());
  }

private:
  int fd_ = -1;
};

} // namespace quorate::platform
