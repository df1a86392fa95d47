// Seeds for the random choices of a process.
#pragma once

#include <cstdint>
#include <random>

namespace quorate::api {

/// Draws a seed from the system's random numbers.
inline std::uint64_t draw_seed() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

} // namespace quorate::api
