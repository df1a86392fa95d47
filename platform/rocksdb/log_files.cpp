#include "platform/rocksdb/log_files.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::storage {

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

constexpr std::array<char, 65'536> zeros{};

class long_log final : public rocksdb::FSWritableFileOwnerWrapper {
public:
  long_log(std::unique_ptr<rocksdb::FSWritableFile> file,
           std::unique_ptr<rocksdb::FSRandomRWFile> behind, std::size_t ahead_bytes)
    : FSWritableFileOwnerWrapper(std::move(file)),
      behind_(std::move(behind)),
      ahead_bytes_(ahead_bytes) {
    // nop
  }

  IOStatus Append(const Slice& data, const IOOptions& how, IODebugContext* debug) override {
    auto s = make_room(data.size(), how, debug);
    return s.ok() ? target()->Append(data, how, debug) : s;
  }
  IOStatus Append(const Slice& data, const IOOptions& how, const rocksdb::DataVerificationInfo& sum,
                  IODebugContext* debug) override {
    auto s = make_room(data.size(), how, debug);
    return s.ok() ? target()->Append(data, how, sum, debug) : s;
  }
  /// Space that is allocated, but not written, would have to be entered in the journal later.
  void PrepareWrite(size_t, size_t, const IOOptions&, IODebugContext*) override {
    // nop
  }
  /// If the zeros stay, they do no harm.
  IOStatus Close(const IOOptions& how, IODebugContext* debug) override {
    target()->Truncate(written_, how, debug).PermitUncheckedError();
    behind_->Close(how, debug).PermitUncheckedError();
    return target()->Close(how, debug);
  }

private:
  /// For so many bytes at the end, which are about to be written.
  IOStatus make_room(std::size_t bytes, const IOOptions& how, IODebugContext* debug) {
    written_ += bytes;
    if (written_ <= length_ || full_)
      return IOStatus::OK();
    length_ = written_;
    for (std::size_t left = ahead_bytes_; left > 0;) {
      const auto count = std::min(left, zeros.size());
      auto s = behind_->Write(length_, {zeros.data(), count}, how, debug);
      full_ = s.IsNoSpace(); // There may be some for the entry.
      if (!s.ok())
        return full_ ? IOStatus::OK() : s;
      length_ += count;
      left -= count;
    }
    return IOStatus::OK();
  }

  std::unique_ptr<rocksdb::FSRandomRWFile> behind_; ///< The same file, to write at any place.
  std::size_t ahead_bytes_;
  std::uint64_t written_ = 0;
  std::uint64_t length_ = 0;
  bool full_ = false; ///< The disk.
};

class file_system final : public rocksdb::FileSystemWrapper {
public:
  file_system(const std::shared_ptr<rocksdb::FileSystem>& files, std::size_t ahead_bytes)
    : FileSystemWrapper(files),
      ahead_bytes_(ahead_bytes) {
    // nop
  }

  const char* Name() const override {
    return "quorate's long logs";
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& how,
                           std::unique_ptr<rocksdb::FSWritableFile>* out,
                           IODebugContext* debug) override {
    auto s = target()->NewWritableFile(path, how, out, debug);
    if (!s.ok() || !is_log(path))
      return s;
    std::unique_ptr<rocksdb::FSRandomRWFile> behind;
    s = target()->NewRandomRWFile(path, how, &behind, debug);
    if (s.ok())
      *out = std::make_unique<long_log>(std::move(*out), std::move(behind), ahead_bytes_);
    return s;
  }

private:
  static bool is_log(std::string_view path) {
    constexpr std::string_view ending = ".log";
    return path.size() > ending.size() && path.substr(path.size() - ending.size()) == ending;
  }

  std::size_t ahead_bytes_;
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> with_long_logs(
  const std::shared_ptr<rocksdb::FileSystem>& files, std::size_t ahead_bytes) {
  return std::make_shared<file_system>(files, ahead_bytes);
}

} // namespace quorate::storage
