#include "runtime/driver/snapshots/snapshot_download.hpp"

#include <cstddef>
#include <utility>

namespace quorate::driver {

namespace {

/// The size of one downloaded snapshot part: large enough for efficient disk writes, and small
/// enough not to delay other traffic.
constexpr std::size_t download_part_bytes = std::size_t{1} << 20;
/// Clients request four parts at a time.
constexpr std::size_t part_reads_max = 16;

} // namespace

result<void> snapshot_download::begin(kv::image_id id, std::uint64_t now_ms) {
  if (id == current_.id)
    return {};
  if (id == last_ended_download_id_)
    return make_error(errc::deadline_exceeded, "The snapshot download was abandoned.");
  const auto timeout_ms = current_.has_keep_alives ? keep_alive_timeout_ms : idle_timeout_ms;
  if (current_.id && now_ms - current_.last_request_ms < timeout_ms)
    return make_error(errc::overloaded, "Another client is downloading this node's state.");
  end_download();
  current_.id = id;
  current_.last_request_ms = now_ms;
  return {};
}

void snapshot_download::end_download() {
  last_ended_download_id_ = std::exchange(current_, {}).id;
}

std::optional<result<kv::image_part>> snapshot_download::read_part(request_token token,
                                                                   const kv::image_request& request,
                                                                   std::uint64_t now_ms) {
  if (!current_.id || request.id != current_.id) {
    last_ended_download_id_ = request.id;
    return make_error(errc::deadline_exceeded, "This node no longer has that snapshot.");
  }
  if (auto failure = current_.failure; failure.code != errc::none) {
    end_download();
    return failure;
  }
  current_.last_request_ms = now_ms;
  current_.has_keep_alives = request.sends_keep_alives;
  kv::image_part out;
  out.image_bytes = snapshot_bytes();
  if (request.offset >= out.image_bytes) {
    if (request.offset != 0)
      end_download();
    return out;
  }
  if (request.offset == 0)
    out.metadata = current_.metadata;
  if (!current_.file) {
    out.content = current_.image.share(
      current_.image.view().substr(request.offset, download_part_bytes));
    return out;
  }
  if (reads_.size() >= part_reads_max)
    return make_error(errc::overloaded, "Too many parts of the snapshot are being read.");
  reads_.push_back(
    {token, std::move(out), file_read{io_, current_.file, request.offset, download_part_bytes}});
  return std::nullopt;
}

/// After any error the download ends, because the client may already have damaged parts, and later
/// parts couldn't be verified. The error makes the client start a new download.
std::vector<snapshot_download::part_reply> snapshot_download::take_read_parts(
  std::uint64_t& damaged_file) {
  std::vector<part_reply> out;
  for (; !reads_.empty() && reads_.front().read.is_done(); reads_.pop_front()) {
    auto& [token, part, read] = reads_.front();
    auto bytes = verifier_.verified_bytes(read);
    if (bytes) {
      part.content = std::move(*bytes);
      out.push_back({token, std::move(part)});
      continue;
    }
    if (!storage::is_transient_io_error(bytes.error().code))
      damaged_file = read.file.number;
    if (read.file.number == current_.file.number)
      end_download();
    out.push_back({token, make_error(errc::deadline_exceeded,
                                     "The snapshot download has ended: " + bytes.error().message)});
  }
  return out;
}

std::vector<request_token> snapshot_download::cancel_reads() {
  std::vector<request_token> out;
  out.reserve(reads_.size());
  for (const auto& each : std::exchange(reads_, {}))
    out.push_back(each.token);
  return out;
}

void snapshot_download::tick(std::uint64_t now_ms) {
  if (current_.id && now_ms - current_.last_request_ms >= idle_timeout_ms)
    end_download();
}

void snapshot_download::on_snapshot_started(const machine::machine& state) {
  if (needs_new_snapshot())
    current_.metadata = state.snapshot_metadata();
}

void snapshot_download::on_snapshot_completed(log_index at, const shared_bytes& image,
                                              const raft::snapshot_file& file) {
  if (!is_waiting_for_snapshot() || !current_.metadata || current_.metadata->applied_index != at)
    return;
  current_.image = image;
  current_.file = file;
}

void snapshot_download::on_snapshot_aborted() {
  if (is_waiting_for_snapshot())
    current_.metadata.reset();
}

void snapshot_download::use_memory() noexcept {
  current_.uses_memory = is_waiting_for_snapshot();
}

void snapshot_download::fail(error reason) {
  if (is_waiting_for_snapshot())
    current_.failure = std::move(reason);
}

} // namespace quorate::driver
