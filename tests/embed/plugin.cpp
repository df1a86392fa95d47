// A plug-in that contains quorate, and that the test loads with `dlopen`.
#include "tests/embed/program.hpp"

#include <array>

/// One initial-exec variable in the library would move this block into static thread-local storage
/// too, of which `dlopen` has too little.
[[gnu::visibility("default")]] thread_local std::array<char, 1 << 16> plugin_buffer;

extern "C" [[gnu::visibility("default")]] int run_plugin() {
  auto node = quorate::embed::start_single_node();
  return node.client().put("key", "value") && node.stop() ? 0 : 1;
}
