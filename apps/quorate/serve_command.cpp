#include "apps/quorate/local_commands.hpp"
#include "apps/quorate/serve.hpp"

namespace quorate::app {

int serve_command(int argc, const char* const* argv) {
  return serve(argc, argv, {}, {});
}

} // namespace quorate::app
