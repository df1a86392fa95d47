// Reports the progress of a long subcommand on standard error, at most once per second.
#pragma once

#include "apps/quorate/command/call.hpp"

#include <chrono>
#include <ostream>

namespace quorate::app {

/// Returns a callback for the progress, which prints what `describe` returns for its argument.
template <class Describe>
auto progress_display(call& context, Describe describe) {
  using clock = std::chrono::steady_clock;
  return [&context, describe, printed = clock::now()](const auto& progress) mutable {
    if (const auto now = clock::now(); now - printed >= std::chrono::seconds{1}) {
      printed = now;
      context.around().err << "quorate " << context.given().which->path << ": "
                           << describe(progress) << std::endl;
    }
  };
}

} // namespace quorate::app
