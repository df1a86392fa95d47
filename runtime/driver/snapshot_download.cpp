#include "runtime/driver/snapshot_download.hpp"

#include <cstddef>

namespace quorate::driver {

namespace {

/// Large enough for efficient disk writes, and small enough not to delay other traffic.
constexpr std::size_t part_bytes = std::size_t{1} << 20;

} // namespace

result<void> snapshot_download::begin(kv::image_id id, std::uint64_t now_ms) {
  if (id == id_)
    return {};
  if (id == released_id_)
    return make_error(errc::deadline_exceeded, "The snapshot download was abandoned.");
  if (id_ && now_ms - last_request_ms_ < idle_timeout_ms)
    return make_error(errc::overloaded, "Another client is downloading this node's state.");
  release(id_);
  id_ = id;
  last_request_ms_ = now_ms;
  return {};
}

void snapshot_download::release(kv::image_id id) {
  *this = {};
  released_id_ = id;
}

result<kv::image_part> snapshot_download::part(const kv::image_request& request,
                                               std::uint64_t now_ms) {
  if (!id_ || request.id != id_) {
    released_id_ = request.id;
    return make_error(errc::deadline_exceeded, "This node no longer has that snapshot.");
  }
  last_request_ms_ = now_ms;
  kv::image_part out;
  out.image_bytes = image_.size();
  if (request.offset != 0 && request.offset >= image_.size()) {
    release(id_);
    return out;
  }
  if (image_.empty())
    return out;
  out.content = image_.share(image_.view().substr(request.offset, part_bytes));
  if (request.offset == 0)
    out.metadata = metadata_;
  return out;
}

void snapshot_download::tick(std::uint64_t now_ms) {
  if (id_ && now_ms - last_request_ms_ >= idle_timeout_ms)
    release(id_);
}

void snapshot_download::on_snapshot_started(const machine::machine& state) {
  if (needs_new_snapshot())
    metadata_ = state.snapshot_metadata();
}

void snapshot_download::on_snapshot_completed(log_index at, const shared_bytes& image) {
  if (is_waiting_for_snapshot() && metadata_ && metadata_->applied == at)
    image_ = image;
}

void snapshot_download::on_snapshot_aborted() {
  if (is_waiting_for_snapshot())
    metadata_.reset();
}

} // namespace quorate::driver
