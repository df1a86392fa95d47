#include "actors/process/resources.hpp"

#include "platform/threads.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <future>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

namespace quorate::actors {

namespace {

error resource_limit_error(std::size_t wanted, const char* resource, const std::string& reason,
                           const char* limit) {
  return make_error(errc::overloaded, "The system refused this process " + std::to_string(wanted)
                                        + " more " + resource + ": " + reason
                                        + ". Raise its limit (" + limit + "), or configure fewer.");
}

/// Checks that `count` more threads can run at the same time by starting and then joining them.
result<void> check_thread_limit(std::size_t count) {
  std::promise<void> all_started;
  const auto wait = all_started.get_future().share();
  std::vector<std::thread> created;
  created.reserve(count);
  std::string reason;
  try {
    while (created.size() < count)
      created.push_back(platform::start_thread("q.limit-check", [wait] { wait.wait(); }));
  } catch (const std::system_error& failure) {
    reason = failure.code().message();
  }
  all_started.set_value();
  for (auto& each : created)
    each.join();
  return reason.empty() ? result<void>{}
                        : resource_limit_error(count, "threads", reason,
                                               "`ulimit -u`, `pids.max`, and memory for stacks");
}

result<void> check_open_file_limit(std::size_t count) {
  std::vector<int> created;
  created.reserve(count);
  std::string reason;
  while (created.size() < count && reason.empty()) {
    const auto file = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (file >= 0)
      created.push_back(file);
    else
      reason = std::generic_category().message(errno);
  }
  for (const auto each : created)
    ::close(each);
  return reason.empty() ? result<void>{}
                        : resource_limit_error(count, "files", reason, "`ulimit -n`");
}

} // namespace

result<void> check_resources(std::size_t threads, std::size_t files) {
  auto enough = check_open_file_limit(files);
  return enough ? check_thread_limit(threads) : enough;
}

} // namespace quorate::actors
