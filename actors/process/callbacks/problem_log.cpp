#include "actors/process/callbacks/problem_log.hpp"

#include "quorate/trace.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/single_line.hpp"

#include <iostream>

namespace quorate::api {

void problem_log::set_sink(sink to) {
  auto next = to ? std::make_shared<const sink>(std::move(to)) : nullptr;
  const std::lock_guard guard{mutex_};
  sink_.swap(next);
}

void problem_log::write(const handler_problem& problem) {
  std::unique_lock lock{mutex_};
  const auto to = sink_;
  lock.unlock();
  if (to)
    return invoke_user_callback(callback_kind::may_block, [&] { (*to)(problem); });
  auto line = (problem.is_of_queue ? "quorate: job " : "quorate: durable entity ")
              + escape_to_single_line(problem.name + '/' + problem.key) + ": "
              + escape_to_single_line(problem.reason.code != errc::none ? to_string(problem.reason)
                                      : problem.is_call
                                        ? problem.reason.message
                                        : problem.message + ": " + problem.reason.message);
  if (!problem.traceparent.empty())
    line.append(" (trace ").append(trace_id_of(problem.traceparent)) += ')';
  if (problem.left_out != 0)
    line += " (" + std::to_string(problem.left_out) + " earlier problems omitted)";
  std::cerr << line + '\n';
}

void problem_log::report(handler_problem problem, callback_queue& writer, std::uint64_t now_ms) {
  if (!admit(problem, now_ms / 1'000))
    return;
  writer.add_job([self = shared_from_this(), admitted = std::move(problem)] {
    self->write(admitted);
    const std::lock_guard guard{self->mutex_};
    --self->queued_count_;
  });
}

bool problem_log::admit(handler_problem& problem, std::uint64_t second) {
  constexpr std::size_t queued_lines_max = 10'000; // The rest is reserved for problems.
  constexpr std::size_t queued_max = queued_lines_max + 1'024;
  const std::lock_guard guard{mutex_};
  const std::uint64_t per_second_max = sink_ ? 10 : 1;
  auto& recent = rates_[{problem.is_of_queue, problem.name}];
  if (std::exchange(recent.second, second) != second)
    recent.count = 0;
  const bool is_problem = problem.reason.code != errc::none;
  if (is_problem ? ++recent.count > per_second_max || queued_count_ >= queued_max
                 : queued_count_ >= queued_lines_max / (problem.is_call ? 2 : 1)) {
    ++recent.left_out;
    return false;
  }
  problem.left_out = std::exchange(recent.left_out, 0);
  ++queued_count_;
  return true;
}

} // namespace quorate::api
