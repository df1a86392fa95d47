#include "actors/client/backup/assembled_image.hpp"

#include "platform/process_memory.hpp"
#include "platform/write_all.hpp"
#include "runtime/base/limits.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace quorate::backup {

namespace {

constexpr std::uint64_t small_image_bytes_max = std::uint64_t{32} << 20;

error temporary_file_error(int error_number) {
  return make_error(errc::storage_unreadable,
                    "A snapshot in etcd's format needs a temporary file of the store's size: "
                      + std::generic_category().message(error_number)
                      + ". Set TMPDIR to a writable directory with enough space.");
}

/// Returns an unlinked file that only its owner can read, with space for `bytes`.
result<platform::descriptor> create_temporary_file(std::uint64_t bytes) {
  std::error_code problem;
  auto path = (std::filesystem::temp_directory_path(problem) / "quorate-XXXXXX").string();
  if (problem)
    return temporary_file_error(problem.value());
  platform::descriptor file{::mkostemp(path.data(), O_CLOEXEC)};
  if (!file.is_open())
    return temporary_file_error(errno);
  ::unlink(path.c_str());
  if (const int failure = ::posix_fallocate(file.get(), 0, static_cast<off_t>(bytes)); failure != 0)
    return temporary_file_error(failure);
  return file;
}

/// The process may run the node, and so hold the store too.
bool fits_into_memory_twice(std::uint64_t bytes) {
  return bytes <= limits::snapshot_bytes_max
         && bytes / 2 * 5 <= platform::process_memory_limit_bytes().value_or(UINT64_MAX);
}

} // namespace

assembled_image::~assembled_image() {
  if (mapping_ != nullptr)
    ::munmap(mapping_, total_bytes_);
}

result<void> assembled_image::add(const shared_bytes& part) {
  const auto* start = adjacent_parts_.empty() ? part.view().data() : adjacent_bytes_.data();
  if (!is_copying_ && part.view().data() == start + adjacent_bytes_.size()) {
    adjacent_bytes_ = {start, adjacent_bytes_.size() + part.size()};
    adjacent_parts_.push_back(part);
    return {};
  }
  if (!std::exchange(is_copying_, true))
    if (auto begun = begin_copy(); !begun)
      return begun;
  return append(part.view());
}

result<void> assembled_image::begin_copy() {
  if (total_bytes_ > small_image_bytes_max) {
    auto file = create_temporary_file(total_bytes_);
    if (file)
      file_ = std::move(*file);
    else if (!fits_into_memory_twice(total_bytes_))
      return file.error();
  }
  if (!file_.is_open())
    copy_.reserve(total_bytes_);
  const auto owners = std::exchange(adjacent_parts_, {});
  return append(adjacent_bytes_);
}

result<void> assembled_image::append(std::string_view bytes) {
  if (!file_.is_open()) {
    copy_ += bytes;
    return {};
  }
  if (!platform::write_all(file_.get(), bytes))
    return temporary_file_error(errno);
  return {};
}

result<std::string_view> assembled_image::finish() {
  if (!file_.is_open())
    return is_copying_ ? std::string_view{copy_} : adjacent_bytes_;
  auto* const mapped = ::mmap(nullptr, total_bytes_, PROT_READ, MAP_SHARED, file_.get(), 0);
  if (mapped == MAP_FAILED)
    return temporary_file_error(errno);
  mapping_ = mapped;
  return std::string_view{static_cast<const char*>(mapping_), total_bytes_};
}

} // namespace quorate::backup
