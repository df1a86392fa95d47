// Streams snapshot files and reads pages of the log for the node (runtime/storage/paged_disk.hpp).
#include "platform/rocksdb/life.hpp"
#include "runtime/base/check.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace quorate::storage {

namespace {

/// A file is synced in steps, because one large sync at its end would delay the log's syncs.
constexpr std::uint64_t unsynced_file_bytes_max = std::uint64_t{1} << 20;

} // namespace

io_result rocksdb_store::life::execute(const io_request& request) {
  io_result out{request.id, failure_};
  if (failure_.code != errc::none)
    return out;
  const auto done = std::visit([&](const auto& operation) { return execute(operation, out); },
                               request.operation);
  if (!done)
    out.failure = done.error().code == errc::storage_failed ? fail(done.error()) : done.error();
  return out;
}

// -- snapshot files -------------------------------------------------------------------------------

result<void> rocksdb_store::life::execute(const append_piece& piece, io_result&) {
  if (piece.offset != 0 && (!streamed_ || streamed_->number != piece.file))
    return make_error(errc::storage_full, "an earlier part of the snapshot couldn't be written.");
  auto done = piece.offset == 0 ? begin_streamed_file(piece) : result<void>{};
  if (done)
    done = append_to_streamed_file(piece);
  if (done)
    return done;
  abandon_streamed_file();
  if (done.error().code == errc::storage_full)
    refused_file_bytes_ = piece.expected_file_bytes;
  return done;
}

result<void> rocksdb_store::life::begin_streamed_file(const append_piece& first) {
  QUORATE_CHECK(first.file > files_made_ && !taking_, "file", first.file, "last", files_made_);
  abandon_streamed_file();
  files_made_ = first.file;
  const auto bytes = first.expected_file_bytes;
  if (is_spare_oversized(bytes))
    drop_spare();
  const auto missing_bytes = bytes - std::min(bytes, spare_bytes_);
  if (engine_->free_bytes().value_or(UINT64_MAX) < missing_bytes
      || (!first.is_received && !has_room_for_own_file(missing_bytes)))
    return make_error(errc::storage_full, "the disk has too little free space for a snapshot of "
                                            + std::to_string(bytes) + " bytes.");
  streamed_ = streamed_file{first.file, bytes};
  const auto reused = make_file(first.file, bytes);
  if (!reused)
    return reused.error();
  streamed_->reused_bytes = *reused;
  refused_file_bytes_ = 0;
  return {};
}

result<void> rocksdb_store::life::append_to_streamed_file(const append_piece& piece) {
  auto& file = *streamed_;
  QUORATE_CHECK(piece.offset == file.written_bytes, "offset", piece.offset);
  if (auto done = engine_->append_file(piece.bytes.view()); !done)
    return done;
  file.written_bytes += piece.bytes.size();
  if (piece.is_last) {
    if (auto done = engine_->finish_file(); !done)
      return done;
    held_files_.insert(piece.file);
    streamed_.reset();
  } else if (file.written_bytes - file.synced_bytes >= unsynced_file_bytes_max) {
    file.synced_bytes = file.written_bytes;
    return engine_->sync_file();
  }
  return {};
}

/// Deletes the unfinished file, if there is one, because the disk may need its space.
void rocksdb_store::life::abandon_streamed_file() {
  if (!streamed_)
    return;
  engine_->drop_file();
  engine_->remove_file(snapshot_file_name(streamed_->number));
  streamed_.reset();
}

result<void> rocksdb_store::life::execute(const read_piece& piece, io_result& out) const {
  QUORATE_CHECK(held_files_.count(piece.file) != 0 || engine_->is_read_only(), "file", piece.file);
  auto bytes = engine_->read_file(snapshot_file_name(piece.file), piece.offset, piece.bytes);
  if (!bytes)
    return bytes.error();
  if (*bytes)
    out.bytes = std::move(**bytes);
  return {};
}

result<void> rocksdb_store::life::execute(const release_file& released, io_result&) {
  const auto file = released.file;
  if (streamed_ && streamed_->number == file)
    abandon_streamed_file();
  // The durable table may still refer to a stale file; `write_all` disposes of such a file.
  if (held_files_.erase(file) != 0 && file != image_file_
      && std::find(stale_files_.begin(), stale_files_.end(), file) == stale_files_.end())
    dispose_of(file);
  return {};
}

// -- the log --------------------------------------------------------------------------------------

result<void> rocksdb_store::life::execute(const read_entries& page, io_result& out) const {
  if (!engine_->is_open())
    return make_error(errc::overloaded, "the log can't be read until the disk has free space.");
  auto& entries = out.entries;
  std::size_t bytes = 0;
  error failure;
  const auto take_run = [&](std::string_view key, std::string_view record) {
    // A run overwrites the end of the previous run, so that end counts only now.
    const auto first = parse_entry_key(key).value_or(log_index{});
    while (!entries.empty() && entries.back().index >= first)
      entries.pop_back();
    if (!entries.empty() && (entries.size() >= page.entries_max || bytes >= page.bytes_max))
      return false;
    auto run = decode_entry_run(key, record);
    if (!run) {
      failure = run.error();
      return false;
    }
    bytes += record.size();
    for (auto& entry : *run)
      if (entry.index.value == page.first.value + entries.size() && entry.index <= page.last)
        entries.push_back(std::move(entry));
    return true;
  };
  const auto later_run = std::upper_bound(runs_.begin(), runs_.end(), page.first);
  if (page.first >= begin_ && later_run != runs_.begin())
    if (auto done = engine_->scan(entry_key(*std::prev(later_run)),
                                  entry_key(log_index{page.last.value + 1}), take_run);
        !done)
      failure = done.error();
  if (failure.code == errc::none && entries.empty())
    failure = make_error(errc::storage_corrupt,
                         "entry " + std::to_string(page.first.value) + " is missing from the log.");
  if (failure.code == errc::none)
    return {};
  entries.clear();
  return failure;
}

} // namespace quorate::storage
