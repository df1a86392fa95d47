// Seeded random numbers that are the same with every standard library.
#pragma once

#include "simulation/kernel/time.hpp"

#include <cstdint>
#include <random>
#include <vector>

namespace quorate::simulated {

/// Each use has its own stream, so that removing a fault doesn't change the other faults.
enum class random_use : std::uint8_t { scheduling, network, disks, faults, application };

class random_stream {
public:
  // NOLINTNEXTLINE(bugprone-random-generator-seed): the body seeds the engine.
  random_stream(std::uint64_t seed, random_use use) {
    std::seed_seq sequence{seed, seed >> 32, static_cast<std::uint64_t>(use)};
    engine_.seed(sequence);
  }

  std::uint64_t next() {
    return engine_();
  }
  std::uint64_t below(std::uint64_t bound) {
    return next() % bound;
  }
  bool one_in(std::uint64_t count) {
    return below(count) == 0;
  }
  nanos between(nanos low, nanos high) {
    return low + nanos{below((high - low).count() + 1)};
  }
  template <class T>
  T pick(const std::vector<T>& choices) {
    return choices[below(choices.size())];
  }

private:
  std::mt19937_64 engine_;
};

} // namespace quorate::simulated
