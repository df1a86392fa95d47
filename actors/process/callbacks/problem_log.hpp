// Logs the problems of a process's durable sets and queue workers that have no callback.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "quorate/handler_problem.hpp"
#include "quorate/trace.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace quorate::api {

class callback_queue;

/// `key` is empty if no single entity is concerned.
inline handler_problem problem_of_set(std::string set, std::string key, error reason,
                                      std::string_view traceparent = {}) {
  return {
    false, std::move(set), std::move(key), std::move(reason), 0, parse_traceparent(traceparent)};
}

inline handler_problem problem_of_queue(std::string queue, std::string job_name, error reason,
                                        std::string_view traceparent) {
  auto out = problem_of_set(std::move(queue), std::move(job_name), std::move(reason), traceparent);
  out.is_of_queue = true;
  return out;
}

class problem_log : public std::enable_shared_from_this<problem_log> {
public:
  using sink = std::function<void(const handler_problem&)>;

  /// Without a sink, problems go to standard error.
  void set_sink(sink to);

  /// Writes the problem on this thread, without a rate limit.
  void write(const handler_problem& problem);
  /// Lets `writer` write the problem, unless that exceeds the rate limit of its set or queue.
  /// Never blocks.
  void report(handler_problem problem, callback_queue& writer, std::uint64_t now_ms);

private:
  struct rate {
    std::uint64_t second = 0;
    std::uint64_t count = 0;
    std::uint64_t left_out = 0;
  };

  bool admit(handler_problem& problem, std::uint64_t second);

  std::mutex mutex_; ///< Guards the members below.
  std::shared_ptr<const sink> sink_;
  std::map<std::pair<bool, std::string>, rate> rates_;
  std::size_t queued_count_ = 0;
};

} // namespace quorate::api
