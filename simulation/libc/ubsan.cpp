// Fails the seed on a report of UBSan, and keeps UBSan's own calls out of the simulation.
#include "simulation/libc/interpose.hpp"

#include <dlfcn.h>

/// UBSan defines this function.
extern "C" __attribute__((weak, visibility("default"))) void __ubsan_get_current_report_data(
  const char** kind, const char** message, const char** file, unsigned* line, unsigned* column,
  char** address);

/// `__sanitizer::IsAccessibleMemoryRange`. Its address is null unless UBSan is linked statically.
extern "C" __attribute__((weak)) void quorate_sanitizer_probe() __asm__(
  "_ZN11__sanitizer23IsAccessibleMemoryRangeEmm");

namespace quorate::simulated {

bool is_ubsan_code(const void* address) {
  if (&quorate_sanitizer_probe != nullptr) {
    constexpr std::uintptr_t probe_bytes = 128; // Its call of `pipe` is near its start.
    return reinterpret_cast<std::uintptr_t>(address)
             - reinterpret_cast<std::uintptr_t>(&quorate_sanitizer_probe)
           < probe_bytes;
  }
  Dl_info caller{};
  return &__ubsan_get_current_report_data != nullptr && ::dladdr(address, &caller) != 0
         && std::string_view{caller.dli_fname}.find("ubsan") != std::string_view::npos;
}

} // namespace quorate::simulated

using namespace quorate::simulated;

/// UBSan calls this function for each report.
QUORATE_INTERPOSE void __ubsan_on_report() {
  if (const system_call call{}) {
    const char* kind = nullptr;
    const char* message = nullptr;
    const char* file = nullptr;
    unsigned line = 0;
    unsigned column = 0;
    char* address = nullptr;
    __ubsan_get_current_report_data(&kind, &message, &file, &line, &column, &address);
    os().record.capture_backtrace();
    os().record.fail(failure_kind::crash, "Process " + os().current_host().name
                                            + " has undefined behavior at " + file + ':'
                                            + std::to_string(line) + ": " + message);
  }
}
