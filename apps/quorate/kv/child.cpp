#include "apps/quorate/kv/child.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <system_error>

namespace quorate::app {

namespace {

/// Returns an error's number. Signals are as a shell would have them: the library takes some.
int start(pid_t& child, int input, std::vector<std::string> words,
          std::vector<std::string> environment) {
  sigset_t preset{};
  sigemptyset(&preset);
  sigaddset(&preset, SIGPIPE);
  sigset_t none{};
  sigemptyset(&none);
  posix_spawnattr_t attributes{};
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigdefault(&attributes, &preset);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
  posix_spawn_file_actions_t files{};
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  const int failure = posix_spawn(&child, words[0].c_str(), &files, &attributes,
                                  pointers_to(words).data(), pointers_to(environment).data());
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return failure;
}

} // namespace

error system_refuses(std::string_view what, int number) {
  return make_error(errc::invalid_argument,
                    std::string{what} + ": " + std::generic_category().message(number) + '.');
}

int file_with(const std::string& bytes) {
  const int file = ::memfd_create("quorate", MFD_CLOEXEC);
  for (std::size_t done = 0; file >= 0 && done < bytes.size();) {
    const auto written = ::write(file, bytes.data() + done, bytes.size() - done);
    if (written < 0 && errno != EINTR) {
      const int why = errno;
      ::close(file);
      errno = why;
      return -1;
    }
    done += written > 0 ? static_cast<std::size_t>(written) : 0;
  }
  if (file >= 0)
    static_cast<void>(::lseek(file, 0, SEEK_SET));
  return file;
}

int code_of_ended(int status) {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

std::vector<std::string> environment_with(
  const std::vector<std::pair<std::string, std::string>>& more) {
  std::vector<std::string> all;
  all.reserve(more.size());
  for (const auto& [name, value] : more)
    all.emplace_back(name).append("=").append(value);
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string one{*each};
    const auto name = one.substr(0, one.find('='));
    if (std::none_of(more.begin(), more.end(), [&](const auto& x) { return x.first == name; }))
      all.push_back(one);
  }
  return all;
}

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> all;
  all.reserve(words.size() + 1);
  for (auto& each : words)
    all.push_back(each.data());
  all.push_back(nullptr);
  return all;
}

result<int> run_child(const child_command& what) {
  const int input = file_with(what.input);
  if (input < 0)
    return system_refuses("the command's input can't be created", errno);
  pid_t child = 0;
  const int why = start(child, input, {"/bin/sh", "-c", what.words},
                        environment_with(what.environment));
  ::close(input);
  if (why != 0)
    return system_refuses("the command can't be started", why);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR)
      return system_refuses("the command can't be waited for", errno);
  return code_of_ended(status);
}

} // namespace quorate::app
