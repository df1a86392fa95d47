#include "apps/quorate/verbs/job_command.hpp"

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

using steady = std::chrono::steady_clock;

/// How often it is looked whether the command may go on.
constexpr int look_every_ms = 100;
/// For a command to end in order.
constexpr std::chrono::seconds time_to_end_job{10};
/// After the command has exited, its children may still write its output, as `tee` does. A daemon
/// that keeps the pipe open delays the job by this time.
constexpr std::chrono::seconds time_to_close_output{3};
/// The end of standard error that is kept as the cause of a failure.
constexpr std::size_t errors_kept = 12'000;
constexpr std::size_t last_words_max = 1'000;

/// Closes itself.
class pipe_end {
public:
  pipe_end() = default;
  explicit pipe_end(int file) : file_(file) {
    // nop
  }
  pipe_end(const pipe_end&) = delete;
  pipe_end& operator=(const pipe_end&) = delete;
  ~pipe_end() {
    close();
  }

  int get() const noexcept {
    return file_;
  }
  bool is_open() const noexcept {
    return file_ >= 0;
  }
  void set(int file) noexcept {
    close();
    file_ = file;
  }
  void close() noexcept {
    if (file_ >= 0)
      ::close(std::exchange(file_, -1));
  }

private:
  int file_ = -1;
};

/// What a command writes, read without waiting for it.
struct captured_stream {
  pipe_end from;
  pipe_end to; ///< The command's; closed here once that has begun.

  bool open() {
    std::array<int, 2> ends{-1, -1};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0)
      return false;
    from.set(ends[0]);
    to.set(ends[1]);
    return ::fcntl(from.get(), F_SETFL, O_NONBLOCK) == 0;
  }

  /// Hands on what is there, until `take` wants no more.
  template <class Take>
  void read_all_there(Take take) {
    std::array<char, 16'384> bytes{};
    while (from.is_open()) {
      const auto got = ::read(from.get(), bytes.data(), bytes.size());
      if (got < 0 && errno == EINTR)
        continue;
      if (got < 0 && errno == EAGAIN)
        return;
      if (got <= 0)
        return from.close();
      if (!take(std::string_view{bytes.data(), static_cast<std::size_t>(got)}))
        return;
    }
  }
};

/// From its beginning to its end.
class running_job {
public:
  explicit running_job(const job_command& what) : what_(what) {
    // nop
  }

  result<std::string> run() {
    const pipe_end input{file_with(what_.input)};
    if (!input.is_open() || !output_.open() || !errors_.open())
      return system_refuses("the command's input and output can't be created", errno);
    const auto begun = start_guarded(what_.words, what_.environment,
                                     {input.get(), output_.to.get(), errors_.to.get(), true});
    if (!begun) {
      if (what_.on_unusable && (errno == ENOENT || errno == EACCES || errno == ENOTDIR))
        what_.on_unusable(begun.error());
      return begun.error();
    }
    id_ = *begun;
    output_.to.close();
    errors_.to.close();
    while (!is_over()) {
      await_news();
      read_streams();
      end_if_it_must();
    }
    read_streams(); // What it wrote last.
    return outcome();
  }

private:
  /// Doesn't reap the command, so that its process id stays valid for signals.
  bool is_over() {
    siginfo_t ended{};
    if (!exited_at_
        && (::waitid(P_PID, static_cast<id_t>(id_), &ended, WEXITED | WNOHANG | WNOWAIT) != 0
            || ended.si_pid != 0))
      exited_at_ = steady::now();
    if (!exited_at_)
      return false;
    const bool all_silent = !output_.from.is_open() && !errors_.from.is_open();
    return all_silent
           || steady::now() >= (must_end_ ? killed_at_ : *exited_at_ + time_to_close_output);
  }

  /// A command that has closed its streams ends soon, mostly.
  void await_news() {
    std::array<pollfd, 2> streams{
      {{output_.from.get(), POLLIN, 0}, {errors_.from.get(), POLLIN, 0}}};
    const bool any_open = output_.from.is_open() || errors_.from.is_open();
    pause_ms_ = any_open ? 1 : std::min(2 * pause_ms_, look_every_ms);
    static_cast<void>(::poll(streams.data(), streams.size(), any_open ? look_every_ms : pause_ms_));
  }

  void read_streams() {
    output_.read_all_there([this](std::string_view bytes) {
      if (printed_.size() + bytes.size() > job_output_max)
        too_long_ = true;
      else if (!too_long_)
        printed_ += bytes;
      return !too_long_;
    });
    std::size_t taken = 0;
    errors_.read_all_there([&](std::string_view bytes) {
      if (what_.on_errors)
        what_.on_errors(bytes);
      said_ += bytes;
      said_.erase(0, said_.size() - std::min(said_.size(), errors_kept));
      taken += bytes.size();
      return taken < job_output_max; // The command is looked at in between, whatever it writes.
    });
  }

  void end_if_it_must() {
    if (!must_end_ && (too_long_ || (!exited_at_ && !what_.may_go_on()))) {
      must_end_ = true;
      killed_at_ = steady::now() + time_to_end_job;
      send(SIGTERM);
    } else if (must_end_ && steady::now() >= killed_at_) {
      send(SIGKILL);
    }
  }

  /// To its group, and to it alone if it has left that.
  void send(int signal) const {
    if (::kill(-id_, signal) != 0)
      ::kill(id_, signal);
  }

  result<std::string> outcome() {
    if (must_end_)
      send(SIGKILL);
    int status = 0;
    while (::waitpid(id_, &status, 0) < 0)
      if (errno != EINTR)
        return system_refuses("the command can't be waited for", errno);
    if (too_long_)
      return make_error(errc::invalid_argument, "it printed more than 1 MiB");
    const auto code = code_of_ended(status);
    if (code == 0 && !must_end_)
      return std::move(printed_);
    if (code == 0) // Many programs handle SIGTERM by cleaning up and exiting with 0.
      return make_error(errc::invalid_argument, "it was interrupted");
    const auto summary = last_words(said_);
    auto message = "it exited with code " + std::to_string(code)
                   + (summary.empty() ? "" : ": " + summary);
    if (!summary.empty() && said_ != summary && said_ != summary + '\n')
      message += '\n' + said_;
    const bool is_permanent = code == what_.permanent_exit_code && !must_end_;
    return make_error(is_permanent ? errc::job_rejected : errc::invalid_argument, message);
  }

  const job_command& what_;
  pid_t id_ = 0;
  captured_stream output_;
  captured_stream errors_;
  std::string printed_;
  std::string said_;
  bool too_long_ = false;
  bool must_end_ = false;
  steady::time_point killed_at_;
  std::optional<steady::time_point> exited_at_;
  int pause_ms_ = 1;
};

} // namespace

std::string last_words(std::string_view errors) {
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
  auto from = out.size() - std::min(out.size(), last_words_max);
  while (from < out.size() && from > 0 && (static_cast<unsigned char>(out[from]) & 0xC0U) == 0x80U)
    ++from; // In the midst of a character.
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
  return system_refuses("'" + printable(program) + "' can't be started", reason);
}

result<std::string> run_job_command(const job_command& what) {
  return running_job{what}.run();
}

} // namespace quorate::app
