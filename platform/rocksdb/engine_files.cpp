// The engine's files outside of RocksDB: snapshots, and the durable mark file, which records the
// last acknowledged write.
#include "platform/rocksdb/engine_parts.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/large_pages.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::storage {

namespace {

constexpr auto durable_mark_file_name = "durable_mark";

} // namespace

rocksdb::IOStatus rocksdb_engine::parts::probe_disk_writable(std::uint64_t bytes) {
  constexpr auto probe = "probe";
  std::unique_ptr<rocksdb::FSWritableFile> made;
  if (auto s = file_system->NewWritableFile(path(probe), {}, &made, nullptr); !s.ok())
    return s;
  static constexpr std::array<char, 65'536> zeros{};
  rocksdb::IOStatus written;
  while (bytes > 0 && written.ok()) {
    const auto count = std::min<std::uint64_t>(bytes, zeros.size());
    written = made->Append({zeros.data(), count}, default_io_options, nullptr);
    bytes -= count;
    if (bytes == 0 && written.ok()) // Some file systems report a full disk only on sync.
      written = made->Sync(default_io_options, nullptr);
  }
  made.reset();
  auto removed = file_system->DeleteFile(path(probe), default_io_options, nullptr);
  return written.ok() ? removed : written;
}

result<void> rocksdb_engine::parts::sync_directory_at(const std::string& directory_path) {
  std::unique_ptr<rocksdb::FSDirectory> opened;
  if (auto s = file_system->NewDirectory(directory_path, default_io_options, &opened, nullptr);
      !s.ok())
    return make_write_error("opening " + directory_path, s);
  if (auto s = opened->Fsync(default_io_options, nullptr); !s.ok())
    return make_write_error("syncing " + directory_path, s);
  return {};
}

result<void> rocksdb_engine::parts::open_durable_mark_file() {
  const auto table_there = exists(std::string{database_directory} + "/CURRENT");
  if (!table_there)
    return table_there.error();
  const auto mark_there = exists(durable_mark_file_name);
  if (!mark_there)
    return mark_there.error();
  const bool fresh = !*table_there;
  if (!*mark_there && !fresh)
    return make_error(
      errc::storage_corrupt,
      "the durable mark in " + directory
        + " is missing, so lost writes can't be ruled out: start this node with empty "
          "storage.");
  std::unique_ptr<rocksdb::FSWritableFile> made;
  if (!*mark_there)
    if (auto s = file_system->NewWritableFile(path(durable_mark_file_name), {}, &made, nullptr);
        !s.ok())
      return make_write_error("making the durable mark", s);
  made.reset();
  if (auto s = file_system->NewRandomRWFile(path(durable_mark_file_name), {}, &durable_mark_file,
                                            nullptr);
      !s.ok())
    return make_read_error("the durable mark of " + directory, s);
  if (!fresh)
    return {};
  if (auto s = durable_mark_file->Fsync(default_io_options, nullptr); !s.ok())
    return make_write_error("syncing the durable mark", s);
  // A file is durable only once its directory entry is. Create the database directory now, then
  // sync the data directory and its parent. Ignore a failure for the parent: if the parent is
  // inaccessible, this process can't have created the data directory in it.
  if (auto s = file_system->CreateDirIfMissing(path(database_directory), default_io_options,
                                               nullptr);
      !s.ok())
    return make_write_error("making " + path(database_directory), s);
  static_cast<void>(sync_directory_at(path("..")));
  return sync_directory();
}

// -- plain files ----------------------------------------------------------------------------------

result<void> rocksdb_engine::make_file(const std::string& name) {
  const auto s = parts_->file_system->NewWritableFile(parts_->path(name), {},
                                                      &parts_->file_being_written, nullptr);
  if (!s.ok())
    return make_write_error("making " + parts_->path(name), s);
  return {};
}

result<void> rocksdb_engine::reuse_file(const std::string& name, const std::string& old) {
  const auto s = parts_->file_system->ReuseWritableFile(parts_->path(name), parts_->path(old), {},
                                                        &parts_->file_being_written, nullptr);
  if (!s.ok())
    return make_write_error("making " + parts_->path(name), s);
  return {};
}

result<void> rocksdb_engine::append_file(std::string_view bytes) {
  QUORATE_CHECK(parts_->file_being_written != nullptr);
  if (auto s = parts_->file_being_written->Append(slice(bytes), default_io_options, nullptr);
      !s.ok())
    return make_write_error("writing a file in " + parts_->directory, s);
  return {};
}

result<void> rocksdb_engine::sync_file() {
  QUORATE_CHECK(parts_->file_being_written != nullptr);
  if (auto s = parts_->file_being_written->Sync(default_io_options, nullptr); !s.ok())
    return make_write_error("syncing a file in " + parts_->directory, s);
  return {};
}

result<void> rocksdb_engine::finish_file() {
  QUORATE_CHECK(parts_->file_being_written != nullptr);
  if (auto s = parts_->file_being_written->Fsync(default_io_options, nullptr); !s.ok())
    return make_write_error("syncing a file in " + parts_->directory, s);
  if (auto s = std::exchange(parts_->file_being_written, nullptr)
                 ->Close(default_io_options, nullptr);
      !s.ok())
    return make_write_error("closing a file in " + parts_->directory, s);
  return parts_->sync_directory();
}

void rocksdb_engine::drop_file() {
  parts_->file_being_written.reset();
}

result<std::optional<std::string>> rocksdb_engine::read_file(const std::string& name,
                                                             std::uint64_t offset,
                                                             std::uint64_t bytes_max) const {
  const auto path = parts_->path(name);
  std::unique_ptr<rocksdb::FSSequentialFile> file;
  std::uint64_t size = 0;
  auto s = parts_->file_system->NewSequentialFile(path, {}, &file, nullptr);
  if (s.IsPathNotFound())
    return std::optional<std::string>{};
  if (s.ok())
    s = parts_->file_system->GetFileSize(path, default_io_options, &size, nullptr);
  size = std::min(size - std::min(size, offset), bytes_max);
  if (s.ok() && offset != 0)
    s = file->Skip(offset);
  std::string out; // Sized up front; RocksDB's helper would grow it in 8 KiB steps.
  base::reserve_in_large_pages(out, size);
  out.resize(size);
  std::size_t done = 0;
  for (rocksdb::Slice read{"?"}; s.ok() && !read.empty() && done < size; done += read.size()) {
    s = file->Read(size - done, default_io_options, &read, out.data() + done, nullptr);
    if (s.ok() && read.data() != out.data() + done) // `Read` may return its own buffer.
      std::copy_n(read.data(), read.size(), out.data() + done);
  }
  if (!s.ok())
    return make_read_error(path, s);
  out.resize(done);
  return std::optional{std::move(out)};
}

result<std::vector<std::string>> rocksdb_engine::list_files() const {
  std::vector<std::string> out;
  if (auto s = parts_->file_system->GetChildren(parts_->directory, default_io_options, &out,
                                                nullptr);
      !s.ok())
    return make_read_error(parts_->directory, s);
  return out;
}

std::uint64_t rocksdb_engine::file_bytes(const std::string& name) const {
  std::uint64_t out = 0;
  parts_->file_system->GetFileSize(parts_->path(name), default_io_options, &out, nullptr)
    .PermitUncheckedError();
  return out;
}

void rocksdb_engine::remove_file(const std::string& name) {
  parts_->file_system->DeleteFile(parts_->path(name), default_io_options, nullptr)
    .PermitUncheckedError();
}

// -- the durable mark -----------------------------------------------------------------------------

result<std::string> rocksdb_engine::read_mark() const {
  constexpr std::size_t bytes_max = 8'192; // The durable mark file holds only two small records.
  std::string out(bytes_max, '\0');
  rocksdb::Slice found;
  if (auto s = parts_->durable_mark_file->Read(0, out.size(), default_io_options, &found,
                                               out.data(), nullptr);
      !s.ok())
    return make_read_error("the durable mark", s);
  return std::string{view(found)};
}

result<void> rocksdb_engine::write_mark(std::uint64_t offset, std::string_view bytes, bool synced) {
  if (auto s = parts_->durable_mark_file->Write(offset, slice(bytes), default_io_options, nullptr);
      !s.ok())
    return make_write_error("writing the durable mark", s);
  if (!synced)
    return {};
  if (auto s = parts_->durable_mark_file->Sync(default_io_options, nullptr); !s.ok())
    return make_write_error("syncing the durable mark", s);
  return {};
}

} // namespace quorate::storage
