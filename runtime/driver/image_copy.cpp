#include "runtime/driver/image_copy.hpp"

#include <cstddef>

namespace quorate::driver {

namespace {

/// Much for a disk, and little beside what others are sent.
constexpr std::size_t part_bytes = std::size_t{1} << 20;

} // namespace

result<void> image_copy::begin(kv::image_id id, std::uint64_t now_ms) {
  if (id == id_)
    return {};
  if (id == gone_)
    return make_error(errc::deadline_exceeded, "The snapshot download was abandoned.");
  if (id_ && now_ms - asked_ms_ < patience_ms)
    return make_error(errc::overloaded, "Another client is downloading this node's state.");
  release(id_);
  id_ = id;
  asked_ms_ = now_ms;
  return {};
}

void image_copy::release(kv::image_id which) {
  *this = {};
  gone_ = which;
}

result<kv::image_part> image_copy::part(const kv::image_request& request, std::uint64_t now_ms) {
  if (!id_ || request.id != id_) {
    gone_ = request.id;
    return make_error(errc::deadline_exceeded, "This node no longer has that snapshot.");
  }
  asked_ms_ = now_ms;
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
    out.facts = facts_;
  return out;
}

void image_copy::tick(std::uint64_t now_ms) {
  if (id_ && now_ms - asked_ms_ >= patience_ms)
    release(id_);
}

void image_copy::begun(const machine::machine& of) {
  if (is_wanted())
    facts_ = of.facts();
}

void image_copy::completed(log_index at, const shared_bytes& image) {
  if (is_awaited() && facts_ && facts_->applied == at)
    image_ = image;
}

void image_copy::lost() {
  if (is_awaited())
    facts_.reset();
}

} // namespace quorate::driver
