#include "apps/quorate/serve.hpp"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

namespace quorate::app {

namespace {

error missing_program_error(const std::string& reason) {
  return make_error(errc::invalid_argument, std::string{"--etcd needs the program "}
                                              + etcd_program_name + ", which " + reason);
}

} // namespace

error exec_etcd_program(int argc, const char* const* argv) {
  std::error_code failure;
  const auto executable = std::filesystem::read_symlink("/proc/self/exe", failure);
  if (failure)
    return missing_program_error("can't be located: /proc/self/exe can't be read.");
  std::vector<char*> args{program_invocation_name};
  for (int i = 0; i < argc; ++i)
    args.push_back(const_cast<char*>(argv[i])); // `execv` doesn't modify its arguments.
  args.push_back(nullptr);
  const auto folder = executable.parent_path();
  for (const auto& directory : {folder, folder / QUORATE_PROGRAMS_FROM_BIN}) {
    ::execv((directory / etcd_program_name).c_str(), args.data());
    if (errno != ENOENT && errno != ENOTDIR)
      failure = {errno, std::generic_category()};
  }
  if (failure)
    return missing_program_error("can't be run: " + failure.message() + '.');
  return missing_program_error(
    "isn't installed. Install the Debian package quorate-etcd, or build with cmake "
    "-DQUORATE_BUILD_ETCD=ON.");
}

} // namespace quorate::app
