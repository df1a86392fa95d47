#include "runtime/driver/snapshots/blocking_io.hpp"

#include "runtime/driver/snapshots/loading.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// A tool waits neither for free space nor for file descriptors, so every error is final.
result<void> execute_io_requests(disk_io& io, storage::paged_disk* disk) {
  for (const auto& request : io.take_requests()) {
    auto done = disk->execute(request);
    if (done.failure.code != errc::none)
      return done.failure;
    io.on_result(std::move(done));
  }
  return {};
}

} // namespace

result<machine::machine> load_snapshot(std::shared_ptr<const raft::snapshot> source,
                                       storage::paged_disk* disk) {
  disk_io io;
  state_loader loader{std::move(source), options{}, io};
  for (;;) {
    base::work_budget unlimited;
    const auto is_complete = loader.advance(unlimited);
    if (const auto read = is_complete ? execute_io_requests(io, disk) : is_complete.error(); !read)
      return read.error();
    if (*is_complete)
      return loader.take_state();
  }
}

result<void> for_each_snapshot_piece(
  machine::machine& state, const std::function<result<void>(std::string, bool)>& consume) {
  state.begin_snapshot();
  for (bool is_last = false; !is_last;) {
    std::string piece;
    while (!is_last && piece.size() < tool_piece_bytes)
      is_last = state.continue_snapshot(piece, tool_piece_bytes);
    if (auto consumed = consume(std::move(piece), is_last); !consumed) {
      state.abort_snapshot();
      return consumed;
    }
  }
  return {};
}

result<void> write_snapshot_file(machine::machine& state, storage::paged_disk& disk,
                                 std::uint64_t last_file_number, raft::snapshot& out) {
  disk_io io;
  io.open(last_file_number, nullptr);
  file_writer writer{io, state.estimated_snapshot_bytes(), true};
  auto written = for_each_snapshot_piece(state, [&](std::string piece, bool is_last) {
    writer.append(std::move(piece), is_last);
    const auto done = execute_io_requests(io, &disk);
    return done ? writer.poll() : done;
  });
  out.file = writer.finished_file();
  return written;
}

} // namespace quorate::driver
