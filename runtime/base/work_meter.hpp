// Measures the work of the current thread in checked builds, whether or not a budget limits that
// work. The simulator fails a driver step that exceeds its budget. Other builds measure nothing.
//
// Include this only from source files of the runtime and from tests, as explained in mutants.hpp.
#pragma once

#include "runtime/base/work_budget.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::base {

struct measured_work {
  std::uint64_t keys = 0;           ///< Keys and events that were visited or changed.
  std::uint64_t bytes = 0;          ///< Bytes of records that were put into replies.
  std::uint64_t schedule_steps = 0; ///< Occurrences of schedules that were computed.
};

#ifdef QUORATE_CHECKED

void measure_work(const measured_work& more) noexcept;
/// Returns the work of this thread since the previous call.
measured_work take_measured_work() noexcept;

#else

constexpr void measure_work(const measured_work&) noexcept {}

#endif

/// Measures work, and charges the budget for it.
inline void charge(work_budget& budget, std::size_t keys, std::size_t bytes = 0) noexcept {
  measure_work({keys, bytes, 0});
  budget.spend(keys, bytes);
}

} // namespace quorate::base
