#include "actors/process/paths.hpp"

#include <filesystem>
#include <system_error>

namespace quorate::api {

result<void> make_absolute(std::string& path) {
  if (path.empty())
    return {};
  std::error_code problem;
  auto whole = std::filesystem::absolute(path, problem);
  if (problem)
    return make_error(errc::storage_unreadable,
                      path + " is relative to a working directory that no longer exists: "
                        + problem.message() + '.');
  path = whole.string();
  return {};
}

result<void> make_absolute(tls_options& options) {
  for (auto* path : {&options.ca_file, &options.certificate_file, &options.key_file})
    if (auto done = make_absolute(*path); !done)
      return done;
  return {};
}

} // namespace quorate::api
