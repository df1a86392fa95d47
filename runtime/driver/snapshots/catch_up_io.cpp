#include "runtime/driver/snapshots/catch_up_io.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::driver {

namespace {

/// Further chunks are dropped, as the network may do. Only retransmissions during a disk stall
/// reach this limit.
constexpr std::size_t chunk_reads_max = 64;

} // namespace

void catch_up_io::start(raft::ready& ready) {
  for (auto& piece : ready.received_pieces) {
    if (piece.offset == 0) {
      snapshots_.abort(); // The disk writes one file at a time.
      received_file_.emplace(io_, piece.total_bytes, true);
    }
    const bool is_last = piece.offset + piece.bytes.size() == piece.total_bytes;
    received_file_->append(std::move(piece.bytes), is_last);
  }
  for (const auto& page : ready.log_page_requests)
    pages_.push_back({page, io_.submit(storage::read_entries{page.first, page.last,
                                                             settings_.log_page_entries_max(),
                                                             settings_.disk_piece_bytes})});
  auto& messages = ready.messages;
  messages.erase(std::remove_if(messages.begin(), messages.end(),
                                [this](auto& message) { return start_reading_chunk(message); }),
                 messages.end());
}

/// Returns false if the message isn't a chunk.
bool catch_up_io::start_reading_chunk(raft::envelope& message) {
  const auto* chunk = std::get_if<raft::install_snapshot>(&message.content);
  if (chunk == nullptr)
    return false;
  if (const auto file = core_.file_of(*chunk); file && chunks_.size() < chunk_reads_max)
    chunks_.push_back(
      {message, file_read{io_, file, chunk->offset, settings_.consensus.snapshot_chunk_bytes}});
  return true;
}

std::vector<raft::envelope> catch_up_io::advance() {
  advance_received_file();
  advance_pages();
  std::vector<raft::envelope> out;
  for (; !chunks_.empty() && chunks_.front().read.is_done(); chunks_.pop_front()) {
    auto& [message, read] = chunks_.front();
    auto bytes = verifiers_[message.to.id].verified_bytes(read);
    if (bytes) {
      std::get<raft::install_snapshot>(message.content).bytes = std::move(*bytes);
      out.push_back(std::move(message));
    } else if (!storage::is_transient_io_error(bytes.error().code)) {
      snapshots_.on_file_damaged(read.file.number);
    }
  }
  if (!verifiers_.empty() && core_.snapshots_in_use().size() <= 1)
    verifiers_.clear(); // No transfer is left.
  return out;
}

void catch_up_io::advance_received_file() {
  if (!core_.is_receiving_snapshot())
    received_file_.reset();
  if (!received_file_)
    return;
  if (const auto written = received_file_->poll(); !written) {
    refusal_ = make_error(written.error().code,
                          "The node can't store the leader's snapshot: " + written.error().message);
    received_file_.reset();
    return core_.abort_snapshot_receive();
  }
  if (received_file_->stored_bytes() != 0)
    refusal_ = {};
  core_.on_snapshot_stored(received_file_->stored_bytes(), received_file_->finished_file());
}

void catch_up_io::advance_pages() {
  for (; !pages_.empty() && pages_.front().result->has_value(); pages_.pop_front()) {
    const auto& [request, result] = pages_.front();
    const auto code = (*result)->failure.code;
    if (code != errc::none && !storage::is_transient_io_error(code)
        && core_.on_log_damaged(request.first))
      snapshots_.on_log_damaged();
    core_.on_log_page(request.peer, (*result)->entries);
  }
}

void catch_up_io::add_files_in_use(std::set<std::uint64_t>& out) const {
  if (received_file_)
    out.insert(received_file_->number());
}

void catch_up_io::check_announced_size(const raft::install_snapshot& chunk,
                                       std::uint64_t bytes_max) {
  if (chunk.total_bytes > bytes_max)
    refusal_ = make_error(errc::memory_full,
                          "The node refuses the leader's snapshot, which is larger than "
                            + std::to_string(bytes_max) + " bytes. "
                            + (settings_.consensus.has_paged_disk
                                 ? "Raise this node's memory limit."
                                 : "Such a store needs nodes with a data directory."));
}

} // namespace quorate::driver
