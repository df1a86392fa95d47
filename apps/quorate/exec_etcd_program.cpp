#include "apps/quorate/serve.hpp"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

namespace quorate::app {

namespace {

error needs_program(const std::string& why) {
  return make_error(errc::invalid_argument,
                    std::string{"--etcd needs the program "} + etcd_program + ", which " + why);
}

} // namespace

error exec_etcd_program(int argc, const char* const* argv) {
  std::error_code failure;
  const auto own = std::filesystem::read_symlink("/proc/self/exe", failure);
  if (failure)
    return needs_program("can't be located: /proc/self/exe can't be read.");
  std::vector<char*> words{program_invocation_name};
  for (int i = 0; i < argc; ++i)
    words.push_back(const_cast<char*>(argv[i])); // `execv` changes none of them.
  words.push_back(nullptr);
  const auto folder = own.parent_path();
  for (const auto& at : {folder, folder / QUORATE_PROGRAMS_FROM_BIN}) {
    ::execv((at / etcd_program).c_str(), words.data());
    if (errno != ENOENT && errno != ENOTDIR)
      failure = {errno, std::generic_category()};
  }
  if (failure)
    return needs_program("can't be run: " + failure.message() + '.');
  return needs_program(
    "isn't installed. Install the Debian package quorate-etcd, or build with cmake "
    "-DQUORATE_BUILD_ETCD=ON.");
}

} // namespace quorate::app
