#include "service/log_writer.hpp"

#include <spdlog/common.h>
#include <spdlog/details/mpmc_blocking_q.h>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

namespace quorate::service {

namespace {

/// An spdlog sink that passes each formatted line to the user's callback.
class function_sink : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
public:
  explicit function_sink(std::function<void(std::string_view)> callback)
    : callback_(std::move(callback)) {
    // nop
  }

private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    callback_(std::string_view{line.data(), line.size()});
  }
  void flush_() override {
    // nop
  }

  std::function<void(std::string_view)> callback_;
};

std::shared_ptr<spdlog::sinks::sink> make_log_sink(const log_options& options) {
  if (options.to)
    return std::make_shared<function_sink>(options.to);
  return std::make_shared<spdlog::sinks::stderr_sink_mt>();
}

std::unique_ptr<spdlog::formatter> make_log_formatter(const log_options& options) {
  const std::string pattern = options.format == log_format::json_lines
                                ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l",%v})"
                                : "time=%Y-%m-%dT%H:%M:%S.%eZ level=%l %v";
  return std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc,
                                                     options.to ? "" : "\n");
}

spdlog::level::level_enum to_spdlog_level(log_level level) {
  switch (level) {
  case log_level::info:
    return spdlog::level::info;
  case log_level::warn:
    return spdlog::level::warn;
  default:
    return spdlog::level::err;
  }
}

} // namespace

class log_writer::impl {
public:
  explicit impl(const log_options& options)
    : pending_lines(options.waiting_max),
      logger_("quorate", make_log_sink(options)) {
    logger_.set_formatter(make_log_formatter(options));
    // Flush every line, because standard error may be redirected to a buffered file.
    logger_.flush_on(spdlog::level::info);
    thread_ = std::thread{[this] { run(); }};
  }
  ~impl() {
    pending_lines.enqueue({});
    thread_.join();
  }

  /// A queued log line. A queue of spdlog's own message type is avoided because it would
  /// preallocate 1.8 MB of text buffers.
  struct line {
    spdlog::log_clock::time_point time;
    spdlog::level::level_enum level = spdlog::level::off; ///< `off` stops the thread.
    std::string text;
  };
  spdlog::details::mpmc_blocking_queue<line> pending_lines;

private:
  void run() {
    constexpr std::chrono::hours wait_time{1}; // Arbitrary: the loop waits again after a timeout.
    for (line next;;) {
      if (!pending_lines.dequeue_for(next, wait_time))
        continue;
      if (next.level == spdlog::level::off)
        return;
      logger_.log(next.time, {}, next.level,
                  spdlog::string_view_t{next.text.data(), next.text.size()});
    }
  }

  spdlog::logger logger_;
  std::thread thread_;
};

log_writer::log_writer(const log_options& options) : impl_(std::make_unique<impl>(options)) {
  // nop
}

log_writer::~log_writer() = default;

void log_writer::write(log_level level, std::string text) {
  impl_->pending_lines.enqueue_nowait(
    {spdlog::log_clock::now(), to_spdlog_level(level), std::move(text)});
}

std::uint64_t log_writer::dropped_count() const {
  return impl_->pending_lines.overrun_counter();
}

} // namespace quorate::service
