#include "apps/quorate/verbs/job_command.hpp"

#include "quorate/queue.hpp"
#include "platform/descriptor.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/base/text/utf8.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/child.hpp"
#include "apps/quorate/kv/guarded.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <optional>

namespace quorate::app {

namespace {

using steady_clock = std::chrono::steady_clock;

/// How often to check whether the command may continue.
constexpr int job_poll_interval_ms = 100;
/// The time between SIGTERM and SIGKILL.
constexpr std::chrono::seconds job_kill_grace_period{10};
/// How long to wait for the output pipes to close after the command has exited, because its
/// children, such as `tee`, may still be writing. A daemon that keeps a pipe open delays the job by
/// this time.
constexpr std::chrono::seconds output_close_timeout{3};
/// The number of trailing bytes of standard error that are kept as the cause of a failure.
constexpr std::size_t stderr_tail_bytes = 12'000;
constexpr std::size_t stderr_summary_bytes_max = 1'000;

/// A pipe that captures a child's output, and is read without blocking.
struct captured_stream {
  platform::descriptor read_end;
  platform::descriptor write_end; ///< Closed in this process once the child has started.

  bool open() {
    std::array<int, 2> ends{-1, -1};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0)
      return false;
    read_end = platform::descriptor{ends[0]};
    write_end = platform::descriptor{ends[1]};
    return ::fcntl(read_end.get(), F_SETFL, O_NONBLOCK) == 0;
  }

  /// Passes the available bytes to `consume`, until the pipe is empty or `consume` returns false.
  template <class Take>
  void read_available(Take consume) {
    std::array<char, 16'384> bytes{};
    while (read_end.is_open()) {
      const auto got = ::read(read_end.get(), bytes.data(), bytes.size());
      if (got < 0 && errno == EINTR)
        continue;
      if (got < 0 && errno == EAGAIN)
        return;
      if (got <= 0)
        return read_end.close();
      if (!consume(std::string_view{bytes.data(), static_cast<std::size_t>(got)}))
        return;
    }
  }
};

/// One execution of a job's command, from its start until it is reaped.
class running_job {
public:
  explicit running_job(const job_command& command) : command_(command) {
    // nop
  }

  result<std::string> run() {
    const platform::descriptor input{make_memory_file(command_.input)};
    if (!input.is_open() || !stdout_pipe_.open() || !stderr_pipe_.open())
      return errno_error("the command's input and output can't be created", errno);
    const auto started = start_supervised_child(
      command_.args, command_.environment,
      {input.get(), stdout_pipe_.write_end.get(), stderr_pipe_.write_end.get(), true});
    if (!started) {
      if (command_.on_exec_failure && (errno == ENOENT || errno == EACCES || errno == ENOTDIR))
        command_.on_exec_failure(started.error());
      return started.error();
    }
    pid_ = *started;
    stdout_pipe_.write_end.close();
    stderr_pipe_.write_end.close();
    while (!has_finished()) {
      wait_for_output();
      read_streams();
      terminate_if_needed();
    }
    read_streams(); // Collects the remaining output.
    return reap_and_get_result();
  }

private:
  /// Returns true once the command has exited and its output pipes have closed, or the wait for the
  /// pipes has timed out. Doesn't reap the command, so that its pid stays valid for signals.
  bool has_finished() {
    siginfo_t exit_info{};
    if (!exited_at_
        && (::waitid(P_PID, static_cast<id_t>(pid_), &exit_info, WEXITED | WNOHANG | WNOWAIT) != 0
            || exit_info.si_pid != 0))
      exited_at_ = steady_clock::now();
    if (!exited_at_)
      return false;
    const bool streams_closed = !stdout_pipe_.read_end.is_open()
                                && !stderr_pipe_.read_end.is_open();
    return streams_closed
           || steady_clock::now()
                >= (is_terminating_ ? kill_deadline_ : *exited_at_ + output_close_timeout);
  }

  /// Waits for output. Once both streams are closed the exit is usually imminent, so this polls
  /// with a short, growing backoff.
  void wait_for_output() {
    std::array<pollfd, 2> streams{
      {{stdout_pipe_.read_end.get(), POLLIN, 0}, {stderr_pipe_.read_end.get(), POLLIN, 0}}};
    const bool any_open = stdout_pipe_.read_end.is_open() || stderr_pipe_.read_end.is_open();
    backoff_ms_ = any_open ? 0 : base::backoff{2, job_poll_interval_ms}.next_delay_ms(backoff_ms_);
    static_cast<void>(::poll(streams.data(), streams.size(),
                             any_open ? job_poll_interval_ms : static_cast<int>(backoff_ms_)));
  }

  void read_streams() {
    std::size_t taken = 0;
    stdout_pipe_.read_available([&](std::string_view bytes) {
      stdout_text_ += bytes.substr(0, job_output_bytes_max + 1 - stdout_text_.size());
      taken += bytes.size();
      return taken < job_output_bytes_max; // Endless output must not starve the cancellation check.
    });
    taken = 0;
    stderr_pipe_.read_available([&](std::string_view bytes) {
      if (command_.on_stderr)
        command_.on_stderr(bytes);
      stderr_tail_ += bytes;
      stderr_tail_.erase(0, stderr_tail_.size() - std::min(stderr_tail_.size(), stderr_tail_bytes));
      taken += bytes.size();
      return taken < job_output_bytes_max;
    });
  }

  void terminate_if_needed() {
    if (!is_terminating_ && !exited_at_ && !command_.may_continue()) {
      is_terminating_ = true;
      kill_deadline_ = steady_clock::now() + job_kill_grace_period;
      send_signal(SIGTERM);
    } else if (is_terminating_ && steady_clock::now() >= kill_deadline_) {
      send_signal(SIGKILL);
    }
  }

  /// Signals the command's process group, or only the command if it has left the group.
  void send_signal(int signal) const {
    if (::kill(-pid_, signal) != 0)
      ::kill(pid_, signal);
  }

  result<std::string> reap_and_get_result() {
    if (is_terminating_)
      send_signal(SIGKILL);
    int status = 0;
    while (::waitpid(pid_, &status, 0) < 0)
      if (errno != EINTR)
        return errno_error("the command can't be waited for", errno);
    const auto code = exit_code_from_status(status);
    if (code == 0 && !is_terminating_)
      return std::move(stdout_text_);
    if (code == 0) // Many programs handle SIGTERM by cleaning up and exiting with 0.
      return make_error(errc::invalid_argument, "it was interrupted");
    if (code == command_.refusal_exit_code && !is_terminating_)
      return quorate::refuse(stdout_text_.substr(0, stdout_text_.find_last_not_of('\n') + 1));
    const auto summary = stderr_summary(stderr_tail_);
    auto message = "it exited with code " + std::to_string(code)
                   + (summary.empty() ? "" : ": " + summary);
    if (!summary.empty() && stderr_tail_ != summary && stderr_tail_ != summary + '\n')
      message += '\n' + stderr_tail_;
    const bool is_permanent = code == command_.permanent_failure_exit_code && !is_terminating_;
    return make_error(is_permanent ? errc::job_rejected : errc::invalid_argument, message);
  }

  const job_command& command_;
  pid_t pid_ = 0;
  captured_stream stdout_pipe_;
  captured_stream stderr_pipe_;
  std::string stdout_text_;
  std::string stderr_tail_;
  bool is_terminating_ = false;
  steady_clock::time_point kill_deadline_;
  std::optional<steady_clock::time_point> exited_at_;
  std::uint64_t backoff_ms_ = 0;
};

} // namespace

std::string stderr_summary(std::string_view errors) {
  std::string out;
  for (const char each : errors) {
    const bool is_blank = each == ' ' || (each >= '\t' && each <= '\r');
    if (!is_blank)
      out += each;
    else if (!out.empty() && out.back() != ' ')
      out += ' ';
  }
  if (!out.empty() && out.back() == ' ')
    out.pop_back();
  auto from = out.size() - std::min(out.size(), stderr_summary_bytes_max);
  while (from < out.size() && from > 0 && base::is_utf8_continuation(out[from]))
    ++from; // Skips a partial UTF-8 character.
  return printable(std::string_view{out}.substr(from));
}

result<void> check_executable(const std::string& program) {
  const char* variable = std::getenv("PATH");
  std::string_view directories = program.find('/') != std::string::npos ? ""
                                 : variable != nullptr                  ? variable
                                                                        : "/bin:/usr/bin";
  int reason = ENOENT;
  for (bool is_last = false; !is_last;) {
    const auto end = directories.find(':');
    const std::string directory{directories.substr(0, end)};
    const auto path = directory.empty() ? program : (directory + '/').append(program);
    struct stat file {};
    if (::stat(path.c_str(), &file) == 0) {
      if (S_ISREG(file.st_mode) && ::access(path.c_str(), X_OK) == 0)
        return {};
      reason = EACCES;
    }
    is_last = end == std::string_view::npos;
    directories.remove_prefix(is_last ? 0 : end + 1);
  }
  return errno_error("'" + printable(program) + "' can't be started", reason);
}

result<std::string> run_job_command(const job_command& command) {
  return running_job{command}.run();
}

} // namespace quorate::app
