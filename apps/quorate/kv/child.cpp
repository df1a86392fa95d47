#include "apps/quorate/kv/child.hpp"

#include "platform/write_all.hpp"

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

/// Spawns the child, and returns 0 or an `errno` value. The child gets default SIGPIPE handling and
/// an empty signal mask, because the quorate library changes both in this process.
int spawn_child(pid_t& child, int input, std::vector<std::string> args,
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
  const int failure = posix_spawn(&child, args[0].c_str(), &files, &attributes,
                                  to_argv(args).data(), to_argv(environment).data());
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return failure;
}

} // namespace

error errno_error(std::string_view message, int number) {
  return make_error(errc::invalid_argument,
                    std::string{message} + ": " + std::generic_category().message(number) + '.');
}

int make_memory_file(const std::string& bytes) {
  const int file = ::memfd_create("quorate", MFD_CLOEXEC);
  if (file >= 0 && !platform::write_all(file, bytes)) {
    const int error_number = errno;
    ::close(file);
    errno = error_number;
    return -1;
  }
  if (file >= 0)
    static_cast<void>(::lseek(file, 0, SEEK_SET));
  return file;
}

int exit_code_from_status(int status) {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

std::vector<std::string> environment_with_overrides(
  const std::vector<std::pair<std::string, std::string>>& overrides) {
  std::vector<std::string> variables;
  variables.reserve(overrides.size());
  for (const auto& [name, value] : overrides)
    variables.emplace_back(name).append("=").append(value);
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string entry{*each};
    const auto name = entry.substr(0, entry.find('='));
    if (std::none_of(overrides.begin(), overrides.end(),
                     [&](const auto& x) { return x.first == name; }))
      variables.push_back(entry);
  }
  return variables;
}

std::vector<char*> to_argv(std::vector<std::string>& args) {
  std::vector<char*> pointers;
  pointers.reserve(args.size() + 1);
  for (auto& each : args)
    pointers.push_back(each.data());
  pointers.push_back(nullptr);
  return pointers;
}

result<int> run_child(const child_command& command) {
  const int input = make_memory_file(command.input);
  if (input < 0)
    return errno_error("the command's input can't be created", errno);
  pid_t child = 0;
  const int error_number = spawn_child(child, input, {"/bin/sh", "-c", command.script},
                                       environment_with_overrides(command.environment));
  ::close(input);
  if (error_number != 0)
    return errno_error("the command can't be started", error_number);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR)
      return errno_error("the command can't be waited for", errno);
  return exit_code_from_status(status);
}

} // namespace quorate::app
