#include "simulation/libc/interpose.hpp"

#include <dlfcn.h>

namespace quorate::simulated {

const char* interposition_problem() {
  link_clocks();
  link_initializers();
  link_io();
  link_polling();
  link_process();
  link_randomness();
  link_real_files();
  link_refusals();
  link_signals();
  link_sockets();
  link_threads();
  for (const auto* sanitizer : {"__asan_init", "__tsan_init", "__msan_init"})
    if (::dlsym(RTLD_DEFAULT, sanitizer) != nullptr)
      return "A sanitizer replaces the same functions as quorate::simulation. Build simulation "
             "tests without it.";
  Dl_info visible{};
  Dl_info expected{};
  ::dladdr(::dlsym(RTLD_DEFAULT, "pthread_create"), &visible);
  ::dladdr(reinterpret_cast<void*>(&find_real_symbol), &expected);
  if (visible.dli_fbase != expected.dli_fbase)
    return "Shared libraries don't see the functions of quorate::simulation. Link it into the "
           "executable, without --exclude-libs or a version script.";
  return nullptr;
}

} // namespace quorate::simulated
