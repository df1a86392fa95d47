#include "runtime/storage/emulated_files.hpp"

#include "runtime/base/check.hpp"
#include "runtime/storage/records.hpp"
#include "runtime/storage/recovery.hpp"

#include <memory>
#include <utility>

namespace quorate::storage {

recovered emulated_files::open(recovered whole, const paging_options& paging,
                               paged_contents& omitted) {
  *this = {};
  if (whole.damage.code != errc::none)
    return whole;
  accepted_ = image{whole};
  raw_disk_state disk;
  disk.raft_hard_state = whole.state;
  disk.snapshot = whole.image;
  for (auto& entry : std::exchange(whole.entries, {}))
    disk.log.push_back({std::move(entry), true});
  page_out_log(disk, log_index{UINT64_MAX}, paging);
  for (auto& record : disk.log)
    whole.entries.push_back(std::move(record.content));
  omitted.prefix = std::move(disk.prefix);
  if (whole.image != nullptr) {
    const auto bytes = whole.image->image;
    finished_files_[++last_file_number_] = bytes;
    omitted.snapshot_head = bytes.share(bytes.view().substr(0, paging.snapshot_head_bytes));
    const raft::snapshot_file file{last_file_number_, bytes.size(), checksum_of(bytes.view())};
    whole.image = std::make_shared<const raft::snapshot>(
      raft::snapshot{whole.image->last, whole.image->config, {}, file});
  }
  omitted.last_file_number = last_file_number_;
  return whole;
}

void emulated_files::resolve(write_batch& batch) {
  if (batch.image != nullptr) {
    const auto& file = batch.image->file;
    const auto found = finished_files_.find(file.number);
    QUORATE_CHECK(found != finished_files_.end(), "file", file.number);
    QUORATE_CHECK(found->second.size() == file.bytes
                    && checksum_of(found->second.view()) == file.checksum,
                  "file", file.number);
    batch.image = std::make_shared<const raft::snapshot>(
      raft::snapshot{batch.image->last, batch.image->config, found->second});
  }
  accepted_.apply(batch);
}

io_result emulated_files::execute(const io_request& request, io_fault fault) {
  io_result out{request.id};
  out.failure = std::visit([&](const auto& operation) { return execute(operation, fault, out); },
                           request.operation);
  return out;
}

error emulated_files::execute(const append_piece& piece, io_fault fault, io_result&) {
  if (piece.offset == 0) {
    QUORATE_CHECK(piece.file > last_file_number_, "file", piece.file);
    unfinished_number_ = last_file_number_ = piece.file;
    unfinished_content_.clear();
  }
  if (fault == io_fault::transient && piece.file == unfinished_number_)
    unfinished_number_ = 0;
  if (piece.file != unfinished_number_)
    return make_error(errc::storage_full, "the simulated disk is full.");
  QUORATE_CHECK(piece.offset == unfinished_content_.size(), "offset", piece.offset);
  unfinished_content_ += piece.bytes.view();
  if (piece.is_last)
    finished_files_[std::exchange(unfinished_number_, 0)] = std::exchange(unfinished_content_, {});
  return {};
}

error emulated_files::execute(const read_piece& piece, io_fault fault, io_result& out) const {
  const auto found = finished_files_.find(piece.file);
  QUORATE_CHECK(found != finished_files_.end(), "file", piece.file);
  QUORATE_CHECK(piece.bytes != 0 && piece.offset + piece.bytes <= found->second.size(), "offset",
                piece.offset);
  if (fault == io_fault::transient || (fault != io_fault::none && piece.is_for_loading))
    return make_error(errc::overloaded);
  std::string bytes{found->second.view().substr(piece.offset, piece.bytes)};
  if (fault == io_fault::short_read)
    bytes.pop_back();
  if (fault == io_fault::damage)
    ++bytes.back();
  out.bytes = std::move(bytes);
  return {};
}

error emulated_files::execute(const read_entries& page, io_fault fault, io_result& out) const {
  if (fault == io_fault::transient || (fault == io_fault::damage && page.is_for_loading))
    return make_error(errc::overloaded);
  if (fault == io_fault::damage || accepted_.find(page.first) == nullptr)
    return make_error(errc::storage_corrupt, "the simulated disk can't read these entries.");
  const auto entries_max = fault == io_fault::short_read ? 1 : page.entries_max;
  std::size_t bytes = 0;
  for (auto index = page.first;
       index <= page.last && out.entries.size() < entries_max && bytes < page.bytes_max;
       ++index.value) {
    const auto* entry = accepted_.find(index);
    QUORATE_CHECK(entry != nullptr, "index", index.value);
    bytes += out.entries.emplace_back(*entry).payload.size();
  }
  return {};
}

error emulated_files::execute(const release_file& released, io_fault, io_result&) {
  finished_files_.erase(released.file);
  if (released.file == unfinished_number_)
    unfinished_number_ = 0;
  return {};
}

} // namespace quorate::storage
