#include "runtime/driver/snapshot_download.hpp"

#include <cstddef>

namespace quorate::driver {

namespace {

/// The size of one downloaded snapshot part: large enough for efficient disk writes, and small
/// enough not to delay other traffic.
constexpr std::size_t download_part_bytes = std::size_t{1} << 20;

} // namespace

result<void> snapshot_download::begin(kv::image_id id, std::uint64_t now_ms) {
  if (id == id_)
    return {};
  if (id == last_ended_download_id_)
    return make_error(errc::deadline_exceeded, "The snapshot download was abandoned.");
  if (id_ && now_ms - last_request_ms_ < idle_timeout_ms)
    return make_error(errc::overloaded, "Another client is downloading this node's state.");
  end_download(id_);
  id_ = id;
  last_request_ms_ = now_ms;
  return {};
}

void snapshot_download::end_download(kv::image_id id) {
  *this = {};
  last_ended_download_id_ = id;
}

result<kv::image_part> snapshot_download::read_part(const kv::image_request& request,
                                                    std::uint64_t now_ms) {
  if (!id_ || request.id != id_) {
    last_ended_download_id_ = request.id;
    return make_error(errc::deadline_exceeded, "This node no longer has that snapshot.");
  }
  last_request_ms_ = now_ms;
  kv::image_part out;
  out.image_bytes = snapshot_data_.size();
  if (request.offset != 0 && request.offset >= snapshot_data_.size()) {
    end_download(id_);
    return out;
  }
  if (snapshot_data_.empty())
    return out;
  out.content = snapshot_data_.share(
    snapshot_data_.view().substr(request.offset, download_part_bytes));
  if (request.offset == 0)
    out.metadata = metadata_;
  return out;
}

void snapshot_download::tick(std::uint64_t now_ms) {
  if (id_ && now_ms - last_request_ms_ >= idle_timeout_ms)
    end_download(id_);
}

void snapshot_download::on_snapshot_started(const machine::machine& state) {
  if (needs_new_snapshot())
    metadata_ = state.snapshot_metadata();
}

void snapshot_download::on_snapshot_completed(log_index at, const shared_bytes& image) {
  if (is_waiting_for_snapshot() && metadata_ && metadata_->applied_index == at)
    snapshot_data_ = image;
}

void snapshot_download::on_snapshot_aborted() {
  if (is_waiting_for_snapshot())
    metadata_.reset();
}

} // namespace quorate::driver
