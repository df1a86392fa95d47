// The host name, which is the default name of a node.
#pragma once

#include <unistd.h>

#include <array>
#include <string>

namespace quorate::app {

/// Returns the host name up to its first dot, or an empty string on failure.
inline std::string host_name() {
  std::array<char, 256> text{};
  if (::gethostname(text.data(), text.size() - 1) != 0)
    return {};
  const std::string all{text.data()};
  return all.substr(0, all.find('.'));
}

} // namespace quorate::app
