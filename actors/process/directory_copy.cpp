#include "actors/process/directory_copy.hpp"

#include "platform/descriptor.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace quorate::api {

namespace {

namespace fs = std::filesystem;

error failed(const std::string& what, const std::error_code& why) {
  return make_error(errc::storage_failed, what + " failed: " + why.message() + '.');
}

/// Of a file, or of the names in a directory.
result<void> sync(const fs::path& path) {
  const platform::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.is_open() && ::fsync(file.get()) == 0)
    return {};
  return failed("syncing " + path.string(), {errno, std::generic_category()});
}

result<void> sync_all(const fs::path& root) {
  std::error_code problem;
  fs::recursive_directory_iterator at{root, problem};
  for (; !problem && at != fs::recursive_directory_iterator{}; at.increment(problem))
    if (auto done = sync(at->path()); !done)
      return done;
  return problem ? result<void>{failed("reading " + root.string(), problem)} : sync(root);
}

/// Owner, group and modes are those of the original, whoever makes the copy. Nothing is changed by
/// way of a link, which could lead anywhere by now.
result<void> give_to_owner(const fs::path& copy, const fs::path& original) {
  struct stat wanted {};
  const auto last = [&](const std::string& attempt) {
    return failed(attempt + copy.string() + " as " + original.string() + " has them",
                  {errno, std::generic_category()});
  };
  if (::lstat(original.c_str(), &wanted) != 0)
    return last("reading the owner and modes for ");
  if (S_ISLNK(wanted.st_mode))
    return ::lchown(copy.c_str(), wanted.st_uid, wanted.st_gid) == 0
             ? result<void>{}
             : last("setting the owner of ");
  const platform::descriptor file{
    ::open(copy.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
  const bool done = file.is_open() && ::fchown(file.get(), wanted.st_uid, wanted.st_gid) == 0
                    && ::fchmod(file.get(), wanted.st_mode & 07777) == 0;
  return done ? result<void>{}
              : last("setting the owner and modes, which root and the owner can, of ");
}

result<void> give_all_to_owners(const fs::path& copy, const fs::path& original) {
  std::error_code problem;
  fs::recursive_directory_iterator at{copy, problem};
  for (; !problem && at != fs::recursive_directory_iterator{}; at.increment(problem))
    if (auto done = give_to_owner(at->path(), original / at->path().lexically_relative(copy));
        !done)
      return done;
  return problem ? result<void>{failed("reading " + copy.string(), problem)}
                 : give_to_owner(copy, original);
}

result<void> make_copy(const std::string& from, const std::string& partial, const std::string& to,
                       const std::function<result<void>(const std::string& copy)>& check) {
  std::error_code problem;
  fs::copy(from, partial, fs::copy_options::recursive | fs::copy_options::copy_symlinks, problem);
  if (problem)
    return failed("copying " + from + " to " + partial, problem);
  if (auto done = give_all_to_owners(partial, from); !done)
    return done;
  if (auto good = check(partial); !good)
    return make_error(good.error().code,
                      "the copy " + partial + " is unusable: " + good.error().message);
  if (auto done = sync_all(partial); !done) // What was opened may have been written to.
    return done;
  fs::rename(partial, to, problem);
  if (problem)
    return failed("renaming " + partial, problem);
  return sync(fs::absolute(to).parent_path());
}

} // namespace

result<void> copy_directory(const std::string& from, const std::string& to,
                            const std::function<result<void>(const std::string& copy)>& check) {
  const auto partial = to + ".partial";
  std::error_code problem;
  fs::remove_all(partial, problem);
  if (problem)
    return failed("removing " + partial, problem);
  auto done = make_copy(from, partial, to, check);
  if (!done)
    fs::remove_all(partial, problem); // The reason counts, not what is left.
  return done;
}

} // namespace quorate::api
