#include "simulation/kernel/process_locals.hpp"

#include <unistd.h>

#include <cstring>

/// The static variable of `get_signal_state`, in Boost.Asio and in standalone Asio. The address is
/// null unless the program uses that `signal_set`.
extern "C" __attribute__((weak, visibility("default"))) char quorate_boost_asio_signals[] __asm__(
  "_ZZN5boost4asio6detail16get_signal_stateEvE5state");
extern "C" __attribute__((weak, visibility("default"))) char quorate_asio_signals[] __asm__(
  "_ZZN4asio6detail16get_signal_stateEvE5state");

namespace quorate::simulated {

namespace {

/// The layout and initial value of that variable. Asio 1.28 appends a member, which stays shared.
struct asio_signal_state {
  pthread_mutex_t mutex{};
  std::array<int, 2> pipe{-1, -1};
  bool is_fork_prepared = false;
  void* services = nullptr;
  std::array<std::size_t, NSIG> registrations{};
};

bool has_expected_layout(const char* state) {
  const asio_signal_state initial;
  return state != nullptr
         && std::memcmp(state + sizeof initial.mutex, initial.pipe.data(), sizeof initial.pipe)
              == 0;
}

} // namespace

template <class T>
void process_locals::add(void* address, const T& initial) {
  variables_.push_back({address, sizeof(T)});
  initial_values_.append(reinterpret_cast<const char*>(&initial), sizeof(T));
}

process_locals::process_locals() {
  add(&::optind, 0); // Zero also resets the private state of `getopt`.
  add(&::opterr, 1);
  add(&::optopt, int{'?'});
  add(static_cast<void*>(&::optarg), std::uintptr_t{0});
  for (auto* state : {quorate_boost_asio_signals, quorate_asio_signals})
    if (has_expected_layout(state))
      add(state, asio_signal_state{});
}

void process_locals::load(process_state& next) {
  if (loaded_ == &next)
    return;
  if (next.locals.empty())
    next.locals = initial_values_;
  std::size_t offset = 0;
  for (const auto& [address, size] : variables_) {
    if (loaded_ != nullptr)
      std::memcpy(&loaded_->locals[offset], address, size);
    std::memcpy(address, &next.locals[offset], size);
    offset += size;
  }
  loaded_ = &next;
}

} // namespace quorate::simulated
