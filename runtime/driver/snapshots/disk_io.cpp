#include "runtime/driver/snapshots/disk_io.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::driver {

// -- requests and files ---------------------------------------------------------------------------

void disk_io::open(std::uint64_t last_file_number, const raft::snapshot* found) {
  last_file_number_ = last_file_number;
  if (found != nullptr && found->file)
    held_files_.insert(found->file.number);
}

pending_io disk_io::submit(storage::io_operation operation) {
  requests_.push_back({++last_request_id_, std::move(operation)});
  return unanswered_[last_request_id_] = std::make_shared<pending_io::element_type>();
}

void disk_io::on_result(storage::io_result done) {
  if (auto request = unanswered_.extract(done.id)) {
    *request.mapped() = std::move(done);
    has_new_results_ = true;
  }
}

std::uint64_t disk_io::create_file() {
  held_files_.insert(++last_file_number_);
  return last_file_number_;
}

void disk_io::release_files_except(const std::set<std::uint64_t>& in_use) {
  for (auto file = held_files_.begin(); file != held_files_.end();) {
    const bool is_unused = in_use.count(*file) == 0;
    if (is_unused)
      submit(storage::release_file{*file});
    file = is_unused ? held_files_.erase(file) : std::next(file);
  }
}

// -- writing --------------------------------------------------------------------------------------

file_writer::file_writer(disk_io& io, std::uint64_t expected_bytes, bool is_received)
  : io_(io),
    next_{io.create_file(), 0, {}, expected_bytes, false, is_received} {}

void file_writer::append(shared_bytes piece, bool is_last) {
  QUORATE_CHECK(!next_.is_last && !piece.empty(), "offset", next_.offset);
  hasher_.add(piece.view());
  next_.is_last = is_last;
  auto request = next_;
  next_.offset += piece.size();
  request.bytes = std::move(piece);
  unanswered_.push_back({io_.submit(std::move(request)), next_.offset});
}

result<void> file_writer::poll() {
  for (; !unanswered_.empty() && unanswered_.front().result->has_value(); unanswered_.pop_front()) {
    if (const auto& failure = (*unanswered_.front().result)->failure; failure.code != errc::none)
      return failure;
    stored_bytes_ = unanswered_.front().end;
  }
  return {};
}

raft::snapshot_file file_writer::finished_file() const noexcept {
  return next_.is_last && unanswered_.empty()
           ? raft::snapshot_file{next_.file, next_.offset, hasher_.value()}
           : raft::snapshot_file{};
}

// -- reading --------------------------------------------------------------------------------------

file_read::file_read(disk_io& io, const raft::snapshot_file& from, std::uint64_t at,
                     std::size_t bytes_max, bool is_for_loading)
  : file(from),
    offset(at),
    bytes(static_cast<std::size_t>(std::min<std::uint64_t>(bytes_max, from.bytes - at))),
    result(io.submit(storage::read_piece{from.number, at, bytes, is_for_loading})) {}

result<shared_bytes> file_verifier::verified_bytes(const file_read& read) {
  const auto& done = **read.result;
  if (done.failure.code != errc::none)
    return done.failure;
  if (done.bytes.size() != read.bytes)
    return make_error(errc::storage_corrupt, "the snapshot file is truncated.");
  if (auto intact = add(read.file, read.offset, done.bytes.view()); !intact)
    return intact.error();
  return done.bytes;
}

result<void> file_verifier::add(const raft::snapshot_file& file, std::uint64_t offset,
                                std::string_view bytes) {
  if (std::exchange(file_, file.number) != file.number || offset == 0) {
    hashed_bytes_ = 0;
    hasher_ = {};
  }
  if (offset <= hashed_bytes_ && hashed_bytes_ < offset + bytes.size()) {
    hasher_.add(bytes.substr(hashed_bytes_ - offset));
    hashed_bytes_ = offset + bytes.size();
  }
  if (hashed_bytes_ == file.bytes && hasher_.value() != file.checksum)
    return make_error(errc::storage_corrupt, "the snapshot file fails its checksum.");
  return {};
}

} // namespace quorate::driver
