// Seeds the randomness of the kernel, the C and C++ libraries, and OpenSSL.
#include "simulation/libc/interpose.hpp"

#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdlib>
#include <random>

/// OpenSSL's `RAND_set_rand_method`. Its address is null unless the program links OpenSSL.
extern "C" __attribute__((weak, visibility("default"))) int quorate_set_openssl_generator(
  const void* method) __asm__("RAND_set_rand_method");

namespace quorate::simulated {

void link_randomness() {
  // nop
}

namespace {

int generate_for_openssl(unsigned char* buffer, int size) {
  fill_randomly(buffer, size);
  return 1;
}

/// A `RAND_METHOD`. Seeding OpenSSL's own generator isn't enough, because that generator also uses
/// memory addresses.
struct openssl_generator {
  int (*seed)(const void*, int) = [](const void*, int) { return 1; };
  int (*bytes)(unsigned char*, int) = generate_for_openssl;
  void (*cleanup)() = nullptr;
  int (*add)(const void*, int, double) = [](const void*, int, double) { return 1; };
  int (*pseudorandom_bytes)(unsigned char*, int) = generate_for_openssl;
  int (*status)() = [] { return 1; };
};

} // namespace

void fill_randomly(void* buffer, std::size_t size) {
  std::generate_n(static_cast<char*>(buffer), size,
                  [] { return static_cast<char>(os().entropy.next()); });
}

bool is_random_device(int descriptor) {
  struct stat status {};
  return ::fstat(descriptor, &status) == 0 && S_ISCHR(status.st_mode)
         && (status.st_rdev == makedev(1, 8) || status.st_rdev == makedev(1, 9));
}

void seed_libraries() {
  std::srand(static_cast<unsigned>(os().entropy.next()));
  static constexpr openssl_generator generator;
  if (&quorate_set_openssl_generator != nullptr)
    quorate_set_openssl_generator(&generator);
}

} // namespace quorate::simulated

using namespace quorate::simulated;

QUORATE_INTERPOSE ssize_t getrandom(void* buffer, size_t size, unsigned flags) {
  if (const system_call call{}) {
    fill_randomly(buffer, size);
    return static_cast<ssize_t>(size);
  }
  return QUORATE_REAL(getrandom)(buffer, size, flags);
}

QUORATE_INTERPOSE int getentropy(void* buffer, size_t size) {
  if (const system_call call{}) {
    fill_randomly(buffer, size);
    return 0;
  }
  return QUORATE_REAL(getentropy)(buffer, size);
}

#ifdef __GLIBCXX__
/// libstdc++ would use a CPU instruction instead of the C library.
__attribute__((visibility("default"))) unsigned std::random_device::_M_getval() {
  if (const system_call call{})
    return static_cast<unsigned>(os().entropy.next());
  auto* real = QUORATE_REAL_SYMBOL("_ZNSt13random_device9_M_getvalEv");
  return reinterpret_cast<unsigned (*)(std::random_device*)>(real)(this);
}
#endif

#if __GLIBC_PREREQ(2, 36)
QUORATE_INTERPOSE uint32_t arc4random() noexcept {
  if (const system_call call{})
    return static_cast<uint32_t>(os().entropy.next());
  return QUORATE_REAL(arc4random)();
}

QUORATE_INTERPOSE void arc4random_buf(void* buffer, size_t size) noexcept {
  if (const system_call call{})
    return fill_randomly(buffer, size);
  QUORATE_REAL(arc4random_buf)(buffer, size);
}

QUORATE_INTERPOSE uint32_t arc4random_uniform(uint32_t bound) noexcept {
  if (const system_call call{})
    return static_cast<uint32_t>(os().entropy.below(std::max(bound, 1U)));
  return QUORATE_REAL(arc4random_uniform)(bound);
}
#endif
