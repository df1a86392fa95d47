#include "runtime/base/work_meter.hpp"

#ifdef QUORATE_CHECKED

#include <utility>

namespace quorate::base {

namespace {

thread_local measured_work thread_work;

} // namespace

void measure_work(const measured_work& more) noexcept {
  auto& total = thread_work;
  total.keys += more.keys;
  total.bytes += more.bytes;
  total.schedule_steps += more.schedule_steps;
}

measured_work take_measured_work() noexcept {
  return std::exchange(thread_work, {});
}

} // namespace quorate::base

#endif
