#include "actors/process/archive_files.hpp"

#include "platform/descriptor.hpp"
#include "runtime/base/limits.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

namespace quorate::api {

namespace {

/// Returns pointers to the fields that make up a chunk's file name, in the order in which they
/// appear there.
std::array<std::uint64_t*, 7> file_name_fields_of(kv::chunk_descriptor& x) {
  return {&x.cluster.high,      &x.cluster.low,          &x.from.at_revision.value,
          &x.from.event_offset, &x.to.at_revision.value, &x.to.event_offset,
          &x.log_time_ms};
}

std::string file_name_of(kv::chunk_descriptor name) {
  std::string out;
  for (const auto* number : file_name_fields_of(name)) {
    std::array<char, 16> digits{};
    out += out.empty() ? "" : "-";
    out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), *number, 16).ptr);
  }
  return out;
}

/// Returns nullopt if `file` isn't the name of a chunk.
std::optional<kv::chunk_descriptor> parse_chunk_name(const std::string& file) {
  kv::chunk_descriptor out;
  const auto* next = file.data();
  const auto* const end = next + file.size();
  for (auto* number : file_name_fields_of(out)) {
    next = std::from_chars(next, end, *number, 16).ptr;
    next += next != end ? 1 : 0;
  }
  return file_name_of(out) == file ? std::optional{out} : std::nullopt;
}

/// When running as root, gives a new file to the user who owns the node's data.
void chown_to_data_owner(const std::string& directory, const std::string& made) {
  struct stat mark {};
  if (::geteuid() == 0 && ::stat((directory + "/durable_mark").c_str(), &mark) == 0) {
    [[maybe_unused]] const auto given = ::lchown(made.c_str(), mark.st_uid, mark.st_gid);
  }
}

} // namespace

archive_files::archive_files(std::string directory)
  : data_directory_(std::move(directory)),
    history_directory_(data_directory_ + "/history") {
  // nop
}

std::string archive_files::path_of(const kv::chunk_descriptor& name) const {
  return history_directory_ + '/' + file_name_of(name);
}

kv::archive_contents archive_files::list() {
  namespace fs = std::filesystem;
  kv::archive_contents out;
  std::error_code problem;
  const auto capacity = fs::space(data_directory_, problem).capacity;
  out.bytes_max = problem ? 0 : capacity / limits::archive_disk_divisor;
  for (fs::directory_iterator at{history_directory_, problem};
       !problem && at != fs::directory_iterator{}; at.increment(problem)) {
    std::error_code gone;
    const auto name = parse_chunk_name(at->path().filename().string());
    if (const auto bytes = at->file_size(gone); name && !gone)
      out.chunks.push_back({*name, bytes});
  }
  return out;
}

void archive_files::write(const kv::chunk_descriptor& name, const shared_bytes& content) {
  if (::mkdir(history_directory_.c_str(), S_IRWXU) == 0)
    chown_to_data_owner(data_directory_, history_directory_);
  const auto path = path_of(name);
  const platform::descriptor file{
    ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR)};
  if (!file.is_open())
    return;
  chown_to_data_owner(data_directory_, path);
  if (::write(file.get(), content.view().data(), content.size())
      != static_cast<ssize_t>(content.size()))
    drop(name); // The disk is full.
}

shared_bytes archive_files::read(const kv::chunk_descriptor& name) {
  const platform::descriptor file{::open(path_of(name).c_str(), O_RDONLY | O_CLOEXEC)};
  struct stat facts {};
  if (!file.is_open() || ::fstat(file.get(), &facts) != 0
      || static_cast<std::size_t>(facts.st_size) > limits::frame_payload_bytes_max)
    return {};
  std::string out(static_cast<std::size_t>(facts.st_size), '\0');
  if (::read(file.get(), out.data(), out.size()) != facts.st_size)
    return {};
  return out;
}

void archive_files::drop(const kv::chunk_descriptor& name) {
  ::unlink(path_of(name).c_str());
}

} // namespace quorate::api
