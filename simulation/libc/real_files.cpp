// Locks and identities of real files, and C streams that must not bypass the simulation.
#include "simulation/libc/interpose.hpp"

#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

namespace quorate::simulated {

void link_real_files() {
  // nop
}

namespace {

/// Gives each process its own device numbers. SQLite keeps a static table
/// of the files that its process has locked, and must not find another process's entry there.
template <class Status>
int with_own_device(int outcome, Status* status) {
  if (const system_call call; call && outcome == 0)
    status->st_dev ^= static_cast<dev_t>(os().current_process().id) << 40;
  return outcome;
}

int descriptor_of(void* cookie) {
  return static_cast<int>(reinterpret_cast<std::intptr_t>(cookie));
}

/// An ordinary stream would use the C library's internal `read` and `write`.
FILE* open_simulated_stream(int descriptor, const char* mode) {
  cookie_io_functions_t functions{};
  functions.read = [](void* cookie, char* buffer, size_t size) {
    return ::read(descriptor_of(cookie), buffer, size);
  };
  functions.write = [](void* cookie, const char* buffer, size_t size) {
    return std::max<ssize_t>(::write(descriptor_of(cookie), buffer, size), 0);
  };
  functions.seek = [](void*, off64_t*, int) { return with_errno(-ESPIPE); };
  functions.close = [](void* cookie) { return ::close(descriptor_of(cookie)); };
  auto* opened = ::fopencookie(reinterpret_cast<void*>(std::intptr_t{descriptor}), mode, functions);
  if (opened != nullptr)
    opened->_fileno = descriptor; // `std::ifstream` reads from the descriptor.
  return opened;
}

FILE* seed_if_random(FILE* opened, const char* mode) {
  if (const system_call call; call && opened != nullptr && is_random_device(::fileno(opened))) {
    const int descriptor = ::dup(::fileno(opened));
    static_cast<void>(std::fclose(opened));
    return open_simulated_stream(descriptor, mode);
  }
  return opened;
}

int lock_section(decltype(&::lockf) real, int descriptor, int operation, off_t size) {
  if (const system_call call{}) {
    struct flock range {};
    range.l_type = operation == F_ULOCK ? F_UNLCK : F_WRLCK;
    range.l_whence = SEEK_CUR;
    range.l_len = size;
    const int command = operation == F_TEST ? F_GETLK : operation == F_LOCK ? F_SETLKW : F_SETLK;
    const int outcome = os().locks.lock_range(descriptor, command, range);
    const bool is_taken = outcome == 0 && operation == F_TEST && range.l_type != F_UNLCK;
    return with_errno(is_taken ? -EACCES : outcome);
  }
  return real(descriptor, operation, size);
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

// -- locks ----------------------------------------------------------------------------------------

QUORATE_INTERPOSE int flock(int descriptor, int operation) noexcept {
  if (const system_call call{})
    return with_errno(os().locks.lock_file(descriptor, operation));
  return QUORATE_REAL(flock)(descriptor, operation);
}

QUORATE_INTERPOSE int lockf(int descriptor, int operation, off_t size) {
  return lock_section(QUORATE_REAL(lockf), descriptor, operation, size);
}

QUORATE_INTERPOSE int lockf64(int descriptor, int operation, off64_t size) {
  return lock_section(QUORATE_REAL(lockf64), descriptor, operation, size);
}

// -- identities -----------------------------------------------------------------------------------

QUORATE_INTERPOSE int stat(const char* path, struct stat* status) noexcept {
  return with_own_device(QUORATE_REAL(stat)(path, status), status);
}

QUORATE_INTERPOSE int stat64(const char* path, struct stat64* status) noexcept {
  return with_own_device(QUORATE_REAL(stat64)(path, status), status);
}

QUORATE_INTERPOSE int lstat(const char* path, struct stat* status) noexcept {
  return with_own_device(QUORATE_REAL(lstat)(path, status), status);
}

QUORATE_INTERPOSE int lstat64(const char* path, struct stat64* status) noexcept {
  return with_own_device(QUORATE_REAL(lstat64)(path, status), status);
}

QUORATE_INTERPOSE int fstat(int descriptor, struct stat* status) noexcept {
  return with_own_device(QUORATE_REAL(fstat)(descriptor, status), status);
}

QUORATE_INTERPOSE int fstat64(int descriptor, struct stat64* status) noexcept {
  return with_own_device(QUORATE_REAL(fstat64)(descriptor, status), status);
}

QUORATE_INTERPOSE int fstatat(int directory, const char* path, struct stat* status,
                              int flags) noexcept {
  return with_own_device(QUORATE_REAL(fstatat)(directory, path, status, flags), status);
}

QUORATE_INTERPOSE int fstatat64(int directory, const char* path, struct stat64* status,
                                int flags) noexcept {
  return with_own_device(QUORATE_REAL(fstatat64)(directory, path, status, flags), status);
}

// -- streams --------------------------------------------------------------------------------------

QUORATE_INTERPOSE FILE* fopen(const char* path, const char* mode) {
  return seed_if_random(QUORATE_REAL(fopen)(path, mode), mode);
}

QUORATE_INTERPOSE FILE* fopen64(const char* path, const char* mode) {
  return seed_if_random(QUORATE_REAL(fopen64)(path, mode), mode);
}

QUORATE_INTERPOSE FILE* fdopen(int descriptor, const char* mode) noexcept {
  if (const system_call call;
      call && (os().files.find(descriptor) != nullptr || is_random_device(descriptor)))
    return open_simulated_stream(descriptor, mode);
  return QUORATE_REAL(fdopen)(descriptor, mode);
}

QUORATE_INTERPOSE int fclose(FILE* closed) {
  if (const system_call call{})
    os().locks.before_close(::fileno(closed));
  return QUORATE_REAL(fclose)(closed);
}
