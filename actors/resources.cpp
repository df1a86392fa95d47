#include "actors/resources.hpp"

#include "platform/held_signals.hpp"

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

error no_more(std::size_t wanted, const char* what, const std::string& why, const char* limit) {
  return make_error(errc::overloaded, "The system refused this process " + std::to_string(wanted)
                                        + " more " + what + ": " + why + ". Raise its limit ("
                                        + limit + "), or configure fewer.");
}

/// Holds all threads at once, because they are needed at the same time.
result<void> try_threads(std::size_t count) {
  std::promise<void> all_there;
  const auto wait = all_there.get_future().share();
  std::vector<std::thread> made;
  made.reserve(count);
  std::string reason;
  try {
    const platform::held_signals held;
    while (made.size() < count)
      made.emplace_back([wait] { wait.wait(); });
  } catch (const std::system_error& failure) {
    reason = failure.code().message();
  }
  all_there.set_value();
  for (auto& each : made)
    each.join();
  return reason.empty()
           ? result<void>{}
           : no_more(count, "threads", reason, "`ulimit -u`, `pids.max`, and memory for stacks");
}

result<void> try_files(std::size_t count) {
  std::vector<int> made;
  made.reserve(count);
  std::string reason;
  while (made.size() < count && reason.empty()) {
    const auto file = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (file >= 0)
      made.push_back(file);
    else
      reason = std::generic_category().message(errno);
  }
  for (const auto each : made)
    ::close(each);
  return reason.empty() ? result<void>{} : no_more(count, "files", reason, "`ulimit -n`");
}

} // namespace

result<void> can_have(std::size_t threads, std::size_t files) {
  auto enough = try_files(files);
  return enough ? try_threads(threads) : enough;
}

} // namespace quorate::actors
