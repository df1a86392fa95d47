// Gives each process its own copy of the static variables that ordinary programs can't avoid:
// those of `getopt`, and the state of Asio's `signal_set`.
#pragma once

#include "simulation/kernel/process.hpp"

#include <string>
#include <vector>

namespace quorate::simulated {

class process_locals {
public:
  process_locals();

  /// Saves the variables of the process that ran last, and loads those of `next`.
  void load(process_state& next);

private:
  struct variable {
    void* address = nullptr;
    std::size_t size = 0;
  };

  template <class T>
  void add(void* address, const T& initial);

  std::vector<variable> variables_;
  std::string initial_values_;
  process_state* loaded_ = nullptr;
};

} // namespace quorate::simulated
