// Reads, writes and descriptor control. Regular files and the standard streams stay real.
#include "simulation/kernel/signals.hpp"
#include "simulation/kernel/stream.hpp"
#include "simulation/libc/interpose.hpp"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cstdarg>
#include <cstdio>

namespace quorate::simulated {

void link_io() {
  // nop
}

namespace {

bool is_simulated(int descriptor) {
  return os().files.find(descriptor) != nullptr;
}

/// Also sets the size of the sender's address to zero, as TCP does.
ssize_t read_bytes(int descriptor, void* buffer, std::size_t size, int flags,
                   socklen_t* address_size = nullptr) {
  const auto source = os().files.find(descriptor);
  if (source == nullptr)
    return with_errno(reject_real_socket(descriptor));
  if (address_size != nullptr)
    *address_size = 0;
  auto* peeked = (flags & MSG_PEEK) != 0 ? dynamic_cast<stream*>(source.get()) : nullptr;
  const auto timeout = (flags & MSG_DONTWAIT) != 0 ? 0ns : source->read_timeout;
  std::size_t total = 0;
  do {
    const auto count = retry_blocking(*source, timeout, [&] {
      auto* rest = static_cast<char*>(buffer) + total;
      return peeked != nullptr ? peeked->peek(rest, size) : source->read(rest, size - total);
    });
    if (count <= 0)
      return total != 0 ? static_cast<ssize_t>(total) : with_errno(count);
    total += count;
  } while ((flags & MSG_WAITALL) != 0 && peeked == nullptr && total < size);
  return static_cast<ssize_t>(total);
}

ssize_t write_bytes(int descriptor, const void* buffer, std::size_t size, int flags) {
  const auto sink = os().files.find(descriptor);
  if (sink == nullptr)
    return with_errno(reject_real_socket(descriptor));
  if (const auto* connection = dynamic_cast<stream*>(sink.get()))
    if (const auto output = connection->describe_output(); !output.empty())
      os().before_output(output);
  const std::string_view bytes{static_cast<const char*>(buffer), size};
  const auto timeout = (flags & MSG_DONTWAIT) != 0 ? 0ns : sink->write_timeout;
  std::size_t total = 0;
  do {
    const auto count = retry_blocking(*sink, timeout,
                                      [&] { return sink->write(bytes.substr(total)); });
    if (count == -EPIPE && total == 0 && (flags & MSG_NOSIGNAL) == 0)
      send_signal(os().threads.running(), SIGPIPE);
    if (count < 0)
      return total != 0 ? static_cast<ssize_t>(total) : with_errno(count);
    total += count;
  } while (total < size);
  return static_cast<ssize_t>(total);
}

/// A fault must not hit the holder of a lock here, because loggers have static locks.
void before_real_write(int descriptor) {
  reject_real_socket(descriptor);
  struct stat status {};
  if (os().threads.running().locks_held == 0 && ::fstat(descriptor, &status) == 0
      && S_ISREG(status.st_mode))
    os().before_output("write to a file");
}

/// For the functions that would bypass the simulated descriptor inside the C library or Linux.
void refuse_on_simulated(int descriptor, const char* function) {
  if (const system_call call; call && is_simulated(descriptor))
    os().unsupported(std::string{"calls "} + function + " on a socket or pipe");
}

ssize_t read_parts(int descriptor, const iovec* parts, std::size_t count, int flags) {
  std::string bytes;
  for (std::size_t i = 0; i < count; ++i)
    bytes.append(parts[i].iov_len, '\0');
  const auto total = read_bytes(descriptor, bytes.data(), bytes.size(), flags);
  std::string_view rest{bytes.data(), total < 0 ? 0 : static_cast<std::size_t>(total)};
  for (std::size_t i = 0; !rest.empty(); ++i)
    rest.remove_prefix(rest.copy(static_cast<char*>(parts[i].iov_base), parts[i].iov_len));
  return total;
}

ssize_t write_parts(int descriptor, const iovec* parts, std::size_t count, int flags) {
  std::string bytes;
  for (std::size_t i = 0; i < count; ++i)
    bytes.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
  return write_bytes(descriptor, bytes.data(), bytes.size(), flags);
}

int open_pair(int* descriptors, bool is_nonblocking) {
  const auto [first, second] = stream::make_pair();
  descriptors[0] = os().files.open(first, is_nonblocking);
  descriptors[1] = os().files.open(second, is_nonblocking);
  return 0;
}

int control_file(int (*real)(int, int, ...), int descriptor, int command, long argument) {
  if (const system_call call;
      call && file_locks::is_lock_command(command) && !is_simulated(descriptor))
    return with_errno(
      os().locks.lock_range(descriptor, command, *reinterpret_cast<struct flock*>(argument)));
  if (const system_call call; call && is_simulated(descriptor)) {
    auto& is_nonblocking = os().files.find(descriptor)->is_nonblocking;
    if (command == F_GETFL)
      return O_RDWR | (is_nonblocking ? O_NONBLOCK : 0);
    if (command == F_SETFL) {
      is_nonblocking = (argument & O_NONBLOCK) != 0;
      return 0;
    }
    if (command == F_DUPFD || command == F_DUPFD_CLOEXEC)
      return os().files.add_duplicate(descriptor, real(descriptor, command, argument));
    if (command != F_GETFD && command != F_SETFD)
      os().unsupported("uses fcntl command " + std::to_string(command) + " on a socket or pipe");
  }
  return real(descriptor, command, argument);
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

// -- reading --------------------------------------------------------------------------------------

QUORATE_INTERPOSE ssize_t read(int descriptor, void* buffer, size_t size) {
  if (const system_call call{}) {
    if (is_simulated(descriptor))
      return read_bytes(descriptor, buffer, size, 0);
    if (is_random_device(descriptor)) {
      fill_randomly(buffer, size);
      return static_cast<ssize_t>(size);
    }
  }
  return QUORATE_REAL(read)(descriptor, buffer, size);
}

QUORATE_INTERPOSE ssize_t readv(int descriptor, const iovec* parts, int count) {
  if (const system_call call; call && is_simulated(descriptor))
    return read_parts(descriptor, parts, count, 0);
  return QUORATE_REAL(readv)(descriptor, parts, count);
}

QUORATE_INTERPOSE ssize_t recv(int descriptor, void* buffer, size_t size, int flags) {
  if (const system_call call{})
    return read_bytes(descriptor, buffer, size, flags);
  return QUORATE_REAL(recv)(descriptor, buffer, size, flags);
}

QUORATE_INTERPOSE ssize_t recvfrom(int descriptor, void* buffer, size_t size, int flags,
                                   sockaddr* address, socklen_t* address_size) {
  if (const system_call call{})
    return read_bytes(descriptor, buffer, size, flags, address_size);
  return QUORATE_REAL(recvfrom)(descriptor, buffer, size, flags, address, address_size);
}

QUORATE_INTERPOSE ssize_t recvmsg(int descriptor, msghdr* message, int flags) {
  if (const system_call call{}) {
    message->msg_namelen = 0;
    message->msg_controllen = 0;
    message->msg_flags = 0;
    return read_parts(descriptor, message->msg_iov, message->msg_iovlen, flags);
  }
  return QUORATE_REAL(recvmsg)(descriptor, message, flags);
}

QUORATE_INTERPOSE int eventfd_read(int descriptor, eventfd_t* value) {
  if (const system_call call; call && is_simulated(descriptor))
    return read_bytes(descriptor, value, sizeof *value, 0) < 0 ? -1 : 0;
  return QUORATE_REAL(eventfd_read)(descriptor, value);
}

/// Code that is compiled with _FORTIFY_SOURCE calls this variant and the next.
QUORATE_INTERPOSE ssize_t __read_chk(int descriptor, void* buffer, size_t size, size_t capacity) {
  if (size <= capacity)
    return ::read(descriptor, buffer, size);
  return QUORATE_REAL(__read_chk)(descriptor, buffer, size, capacity);
}

QUORATE_INTERPOSE ssize_t __recv_chk(int descriptor, void* buffer, size_t size, size_t capacity,
                                     int flags) {
  if (const system_call call; call && size <= capacity)
    return read_bytes(descriptor, buffer, size, flags);
  return QUORATE_REAL(__recv_chk)(descriptor, buffer, size, capacity, flags);
}

// -- writing --------------------------------------------------------------------------------------

QUORATE_INTERPOSE ssize_t write(int descriptor, const void* buffer, size_t size) {
  if (const system_call call{}) {
    if (is_simulated(descriptor))
      return write_bytes(descriptor, buffer, size, 0);
    before_real_write(descriptor);
  }
  return QUORATE_REAL(write)(descriptor, buffer, size);
}

QUORATE_INTERPOSE ssize_t writev(int descriptor, const iovec* parts, int count) {
  if (const system_call call{}) {
    if (is_simulated(descriptor))
      return write_parts(descriptor, parts, count, 0);
    before_real_write(descriptor);
  }
  return QUORATE_REAL(writev)(descriptor, parts, count);
}

QUORATE_INTERPOSE ssize_t send(int descriptor, const void* buffer, size_t size, int flags) {
  if (const system_call call{})
    return write_bytes(descriptor, buffer, size, flags);
  return QUORATE_REAL(send)(descriptor, buffer, size, flags);
}

QUORATE_INTERPOSE ssize_t sendto(int descriptor, const void* buffer, size_t size, int flags,
                                 const sockaddr* address, socklen_t address_size) {
  if (const system_call call{})
    return write_bytes(descriptor, buffer, size, flags);
  return QUORATE_REAL(sendto)(descriptor, buffer, size, flags, address, address_size);
}

QUORATE_INTERPOSE ssize_t sendmsg(int descriptor, const msghdr* message, int flags) {
  if (const system_call call{})
    return write_parts(descriptor, message->msg_iov, message->msg_iovlen, flags);
  return QUORATE_REAL(sendmsg)(descriptor, message, flags);
}

QUORATE_INTERPOSE int eventfd_write(int descriptor, eventfd_t value) {
  if (const system_call call; call && is_simulated(descriptor))
    return write_bytes(descriptor, &value, sizeof value, 0) < 0 ? -1 : 0;
  return QUORATE_REAL(eventfd_write)(descriptor, value);
}

QUORATE_INTERPOSE ssize_t sendfile(int descriptor, int source, off_t* offset,
                                   size_t size) noexcept {
  refuse_on_simulated(descriptor, "sendfile");
  return QUORATE_REAL(sendfile)(descriptor, source, offset, size);
}

QUORATE_INTERPOSE ssize_t sendfile64(int descriptor, int source, off64_t* offset,
                                     size_t size) noexcept {
  return ::sendfile(descriptor, source, offset, size);
}

QUORATE_INTERPOSE ssize_t splice(int source, loff_t* source_offset, int descriptor, loff_t* offset,
                                 size_t size, unsigned flags) {
  refuse_on_simulated(source, "splice");
  refuse_on_simulated(descriptor, "splice");
  return QUORATE_REAL(splice)(source, source_offset, descriptor, offset, size, flags);
}

QUORATE_INTERPOSE int dprintf(int descriptor, const char* format, ...) {
  refuse_on_simulated(descriptor, "dprintf");
  va_list list;
  va_start(list, format);
  const int count = ::vdprintf(descriptor, format, list);
  va_end(list);
  return count;
}

extern "C" int __vdprintf_chk(int descriptor, int flags, const char* format, va_list list);

/// Code that is compiled with _FORTIFY_SOURCE calls this variant.
QUORATE_INTERPOSE int __dprintf_chk(int descriptor, int flags, const char* format, ...) {
  refuse_on_simulated(descriptor, "dprintf");
  va_list list;
  va_start(list, format);
  const int count = __vdprintf_chk(descriptor, flags, format, list);
  va_end(list);
  return count;
}

// -- descriptors ----------------------------------------------------------------------------------

QUORATE_INTERPOSE int pipe(int descriptors[2]) noexcept {
  if (const system_call call; call && !is_ubsan_code(__builtin_return_address(0)))
    return open_pair(descriptors, false);
  return QUORATE_REAL(pipe)(descriptors);
}

QUORATE_INTERPOSE int pipe2(int descriptors[2], int flags) noexcept {
  if (const system_call call{})
    return open_pair(descriptors, (flags & O_NONBLOCK) != 0);
  return QUORATE_REAL(pipe2)(descriptors, flags);
}

QUORATE_INTERPOSE int socketpair(int family, int type, int protocol, int descriptors[2]) noexcept {
  if (const system_call call{}) {
    if ((type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) != SOCK_STREAM)
      os().unsupported("opens a pair of datagram sockets");
    return open_pair(descriptors, (type & SOCK_NONBLOCK) != 0);
  }
  return QUORATE_REAL(socketpair)(family, type, protocol, descriptors);
}

QUORATE_INTERPOSE int eventfd(unsigned count, int flags) noexcept {
  if (const system_call call{})
    return os().files.open(std::make_shared<event_file>(count, (flags & EFD_SEMAPHORE) != 0),
                           (flags & EFD_NONBLOCK) != 0);
  return QUORATE_REAL(eventfd)(count, flags);
}

QUORATE_INTERPOSE int close(int descriptor) {
  if (const system_call call{}) {
    if (is_simulated(descriptor)) {
      os().files.close(descriptor);
      return 0;
    }
    os().locks.before_close(descriptor);
  }
  return QUORATE_REAL(close)(descriptor);
}

QUORATE_INTERPOSE int dup(int descriptor) noexcept {
  if (const system_call call; call && is_simulated(descriptor))
    return os().files.add_duplicate(descriptor, QUORATE_REAL(dup)(descriptor));
  return QUORATE_REAL(dup)(descriptor);
}

QUORATE_INTERPOSE int dup2(int descriptor, int replaced) noexcept {
  refuse_on_simulated(descriptor, "dup2");
  refuse_on_simulated(replaced, "dup2");
  return QUORATE_REAL(dup2)(descriptor, replaced);
}

QUORATE_INTERPOSE int fcntl(int descriptor, int command, ...) {
  va_list list;
  va_start(list, command);
  const long argument = va_arg(list, long);
  va_end(list);
  return control_file(QUORATE_REAL(fcntl), descriptor, command, argument);
}

QUORATE_INTERPOSE int fcntl64(int descriptor, int command, ...) {
  va_list list;
  va_start(list, command);
  const long argument = va_arg(list, long);
  va_end(list);
  return control_file(QUORATE_REAL(fcntl64), descriptor, command, argument);
}

QUORATE_INTERPOSE int ioctl(int descriptor, unsigned long request, ...) noexcept {
  va_list list;
  va_start(list, request);
  auto* argument = va_arg(list, int*);
  va_end(list);
  if (const system_call call; call && is_simulated(descriptor)) {
    const auto connection = os().files.find<stream>(descriptor);
    if (request == FIONBIO)
      os().files.find(descriptor)->is_nonblocking = *argument != 0;
    else if (request == FIONREAD && connection != nullptr)
      *argument = static_cast<int>(connection->available());
    else if (request != FIOCLEX)
      return with_errno(-ENOTTY);
    return 0;
  }
  return QUORATE_REAL(ioctl)(descriptor, request, argument);
}
