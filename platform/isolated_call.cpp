#include "platform/isolated_call.hpp"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __linux__
#include <sys/prctl.h>
#endif

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <exception>
#include <fstream>
#include <memory>
#include <new>
#include <string_view>
#include <system_error>

namespace quorate::platform {

namespace {

using call_ending = call_outcome::kind;

/// The start of the shared memory. The caller's progress follows.
struct alignas(std::max_align_t) child_report {
  call_ending ending = call_ending::crashed; ///< Unchanged if the child dies in the function.
  std::array<char, 256> exception_text{};
};

/// Each of these settings only limits the damage of a failure, so errors are ignored.
void prepare_child() {
  const rlimit no_core{0, 0};
  static_cast<void>(::setrlimit(RLIMIT_CORE, &no_core));
  static_cast<void>(std::signal(SIGPROF, SIG_DFL));
#ifdef __linux__
  static_cast<void>(::prctl(PR_SET_PDEATHSIG, SIGKILL));
  std::ofstream{"/proc/self/oom_score_adj"} << 1000;
#endif
}

[[noreturn]] void run_child(child_report& report, const std::function<void(void*)>& function) {
  const auto record_exception = [&report](std::string_view text) {
    text.copy(report.exception_text.data(), report.exception_text.size() - 1);
    report.ending = call_ending::exception;
  };
  try {
    prepare_child();
    function(&report + 1);
    report.ending = call_ending::returned;
  } catch (const std::bad_alloc&) {
    report.ending = call_ending::out_of_memory;
  } catch (const std::exception& thrown) {
    record_exception(thrown.what());
  } catch (...) {
    record_exception("of an unknown type");
  }
  ::_exit(0); // Destructors and buffered output belong to the parent.
}

call_outcome classify_child_exit(const child_report& report, int status) {
  if (report.ending == call_ending::returned)
    return {};
  if (report.ending == call_ending::out_of_memory)
    return {report.ending, "the process ran out of memory"};
  if (report.ending == call_ending::exception)
    return {report.ending,
            std::string{"an exception was thrown ("} + report.exception_text.data() + ')'};
  if (!WIFSIGNALED(status))
    return {call_ending::crashed, "the process exited unexpectedly"};
  switch (WTERMSIG(status)) {
  case SIGABRT:
    return {call_ending::aborted, "the process aborted"};
  case SIGKILL:
    return {call_ending::killed, "the process was killed, probably because memory ran out"};
  case SIGPROF:
    return {call_ending::timeout, "the process exceeded its limit of processor time"};
  default:
    return {call_ending::crashed,
            "the process crashed with signal " + std::to_string(WTERMSIG(status))};
  }
}

error child_start_error() {
  return make_error(errc::overloaded,
                    "a child process can't be started: " + std::generic_category().message(errno)
                      + ". Free some memory, or raise the limit on processes.");
}

} // namespace

result<call_outcome> call_isolated(void* progress, std::size_t progress_bytes,
                                   const std::function<void(void*)>& function) {
  const auto shared_size = sizeof(child_report) + progress_bytes;
  void* memory = ::mmap(nullptr, shared_size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
                        -1, 0);
  if (memory == MAP_FAILED)
    return child_start_error();
  const auto unmap = [shared_size](child_report* mapped) { ::munmap(mapped, shared_size); };
  const std::unique_ptr<child_report, decltype(unmap)> report{new (memory) child_report{}, unmap};
  std::memcpy(static_cast<void*>(report.get() + 1), progress, progress_bytes);
  const auto child = ::fork();
  if (child < 0)
    return child_start_error();
  if (child == 0)
    run_child(*report, function);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    // If SIGCHLD is ignored, the call fails once the child has exited, and the status stays zero.
  }
  std::memcpy(progress, report.get() + 1, progress_bytes);
  return classify_child_exit(*report, status);
}

void limit_isolated_call(std::chrono::milliseconds cpu_time) noexcept {
  itimerval timer{};
  timer.it_value.tv_sec = static_cast<time_t>(cpu_time.count() / 1'000);
  timer.it_value.tv_usec = static_cast<suseconds_t>(cpu_time.count() % 1'000 * 1'000);
  static_cast<void>(::setitimer(ITIMER_PROF, &timer, nullptr));
}

} // namespace quorate::platform
