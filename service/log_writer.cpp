#include "service/log_writer.hpp"

#include "platform/threads.hpp"
#include "runtime/base/text/utc.hpp"

#include <cstdio>
#include <exception>
#include <utility>

namespace quorate::service {

namespace {

/// RFC 3339 in UTC, with milliseconds.
std::string format_log_time(std::chrono::system_clock::time_point time) {
  return base::format_utc(std::chrono::floor<std::chrono::microseconds>(time),
                          "%Y-%m-%dT%H:%M:%E3SZ");
}

const char* name_of_level(log_level severity) {
  switch (severity) {
  case log_level::info:
    return "info";
  case log_level::warn:
    return "warning";
  default:
    return "error";
  }
}

/// Writes the line in one piece, so that other threads' output can't split it.
void write_to_stderr(std::string text) {
  text += '\n';
  static_cast<void>(std::fwrite(text.data(), 1, text.size(), stderr));
  static_cast<void>(std::fflush(stderr));
}

} // namespace

log_writer::log_writer(log_options options)
  : options_(std::move(options)),
    thread_(platform::start_thread("q.log", [this] { run(); })) {
  // nop
}

log_writer::~log_writer() {
  {
    const std::lock_guard guard{mutex_};
    is_closing_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void log_writer::write(log_level level, std::string text, bool is_dispensable) {
  const std::lock_guard guard{mutex_};
  if (is_dispensable && 2 * pending_.size() >= options_.waiting_max) {
    ++dropped_count_;
    return;
  }
  if (pending_.size() >= options_.waiting_max) {
    pending_.pop_front();
    ++dropped_count_;
  }
  pending_.push_back({std::chrono::system_clock::now(), level, std::move(text)});
  changed_.notify_one();
}

void log_writer::run() {
  for (;;) {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return is_closing_ || !pending_.empty(); });
    if (pending_.empty())
      return;
    const auto next = std::move(pending_.front());
    pending_.pop_front();
    lock.unlock();
    try {
      deliver(next);
    } catch (const std::exception& thrown) {
      write_to_stderr(std::string{"quorate: the log callback threw: "} + thrown.what());
      write_to_stderr(format(next));
    }
  }
}

void log_writer::deliver(const line& entry) const {
  if (options_.on_line)
    options_.on_line(entry.level, options_.format == log_format::json_lines ? '{' + entry.text + '}'
                                                                            : entry.text);
  else if (options_.to)
    options_.to(format(entry));
  else
    write_to_stderr(format(entry));
}

std::string log_writer::format(const line& entry) const {
  const auto time = format_log_time(entry.time);
  const auto* severity = name_of_level(entry.level);
  if (options_.format == log_format::json_lines)
    return R"({"time":")" + time + R"(","level":")" + severity + "\"," + entry.text + '}';
  return "time=" + time + " level=" + severity + ' ' + entry.text;
}

} // namespace quorate::service
