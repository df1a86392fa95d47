#include "runtime/wire/frame.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <utility>

namespace quorate::wire {

namespace {

// The size of the length field, and the byte offsets of the other fields in a frame header.
constexpr std::size_t length_field_bytes = 4;
constexpr std::size_t major_version_offset = 4;
constexpr std::size_t minor_version_offset = 5;
constexpr std::size_t kind_offset = 6;
constexpr std::size_t flags_offset = 7;

/// Payloads up to this size are copied out of the read buffer, which is cheaper than handing the
/// buffer over and allocating a new one.
constexpr std::size_t copied_payload_bytes_max = 4'096;
/// The part of a refused payload that is kept: enough for the id of a call.
constexpr std::size_t refused_payload_prefix_bytes = 16;

static_assert(limits::frame_payload_bytes_max <= UINT32_MAX, "a length has 32 bits");

std::string to_decimal(std::uint64_t x) {
  return std::to_string(x);
}

} // namespace

// -- writing --------------------------------------------------------------------------------------

std::string& frame_writer::begin(kind type) {
  QUORATE_CHECK(!frame_start_, "begun_at", *frame_start_);
  frame_start_ = out_->size();
  out_->append(length_field_bytes, '\0'); // `finish` fills in the length.
  const auto minor = info_of(type).minor;
  for (auto x : {version_major, minor, static_cast<std::uint8_t>(type), std::uint8_t{0}})
    out_->push_back(static_cast<char>(x));
  return *out_;
}

result<void> frame_writer::finish() {
  QUORATE_CHECK(frame_start_ && out_->size() >= *frame_start_ + frame_header_bytes, "size",
                out_->size());
  const auto start = *std::exchange(frame_start_, std::nullopt);
  const auto length = out_->size() - start - frame_header_bytes;
  if (length > payload_max_) {
    const auto type = static_cast<kind>((*out_)[start + kind_offset]);
    out_->resize(start);
    return make_error(errc::invalid_argument, std::string{to_string(type)} + " has "
                                                + to_decimal(length) + " bytes; the peer accepts "
                                                + to_decimal(payload_max_) + " at most.");
  }
  for (std::size_t i = 0; i < length_field_bytes; ++i)
    (*out_)[start + i] = static_cast<char>(length >> (8 * i));
  return {};
}

// -- reading --------------------------------------------------------------------------------------

result<std::optional<frame>> frame_reader::feed(std::string_view& bytes,
                                                frame_admission* admission) {
  if (failure_.code != errc::none)
    return failure_;
  for (;;) {
    if (header_bytes_received_ < frame_header_bytes) {
      const auto taken = std::min(frame_header_bytes - header_bytes_received_, bytes.size());
      std::copy_n(bytes.begin(), taken, header_.begin() + header_bytes_received_);
      header_bytes_received_ += taken;
      bytes.remove_prefix(taken);
      if (header_bytes_received_ < frame_header_bytes)
        return std::optional<frame>{};
      failure_ = start_payload(admission);
      if (failure_.code != errc::none)
        return failure_;
    }
    const auto taken = std::min(payload_bytes_remaining_, bytes.size());
    if (is_frame_refused_)
      payload_.append(
        bytes.substr(0, std::min(taken, refused_payload_prefix_bytes - payload_.size())));
    else if (!is_skipping_payload_)
      payload_.append(bytes.substr(0, taken));
    payload_bytes_remaining_ -= taken;
    bytes.remove_prefix(taken);
    if (payload_bytes_remaining_ > 0)
      return std::optional<frame>{};
    header_bytes_received_ = 0;
    if (!is_skipping_payload_)
      return std::optional{finish_frame()};
    ++skipped_frame_count_;
  }
}

error frame_reader::start_payload(frame_admission* admission) {
  std::uint64_t length = 0;
  for (std::size_t i = 0; i < length_field_bytes; ++i)
    length |= std::uint64_t{header_[i]} << (8 * i);
  auto refusal = check_header(length);
  if (refusal.code != errc::none)
    return refusal;
  payload_bytes_remaining_ = length;
  const auto type = static_cast<kind>(header_[kind_offset]);
  is_skipping_payload_ = to_string(type).empty();
  is_frame_refused_ = !is_skipping_payload_ && admission != nullptr
                      && !admission->admit_frame(type, length);
  if (!is_skipping_payload_ && !is_frame_refused_)
    payload_.reserve(length);
  return {};
}

/// Validates a frame header. Checks the length before the version, so that plain text or TLS data,
/// which decodes to an impossible length, isn't reported as a version mismatch.
error frame_reader::check_header(std::uint64_t length) const {
  constexpr std::string_view http_reply = "HTTP";
  if (std::equal(http_reply.begin(), http_reply.end(), header_.begin()))
    return make_error(errc::malformed,
                      "This port speaks HTTP. Use the node's own port (its --listen address), not "
                      "that of --http or --etcd.");
  if (length > payload_max_)
    return make_error(errc::malformed, "A frame announces " + to_decimal(length) + " bytes; "
                                         + to_decimal(payload_max_) + " are allowed.");
  if (header_[major_version_offset] != version_major)
    return make_error(errc::protocol_unsupported,
                      "A frame has version " + to_decimal(header_[major_version_offset]) + '.'
                        + to_decimal(header_[minor_version_offset])
                        + " of the wire; this build speaks " + to_decimal(version_major) + '.'
                        + to_decimal(version_minor) + '.');
  if (header_[flags_offset] != 0)
    return make_error(errc::malformed, "A frame has the flags " + to_decimal(header_[flags_offset])
                                         + "; none is defined.");
  const auto type = header_[kind_offset];
  const auto known = !to_string(static_cast<kind>(type)).empty();
  if (!known && (type == 0 || header_[minor_version_offset] <= version_minor))
    return make_error(errc::malformed,
                      "A frame of version " + to_decimal(header_[major_version_offset]) + '.'
                        + to_decimal(header_[minor_version_offset]) + " is of kind "
                        + to_decimal(type) + ", which doesn't exist.");
  return {};
}

frame frame_reader::finish_frame() {
  frame out{
    static_cast<kind>(header_[kind_offset]), header_[minor_version_offset], {}, is_frame_refused_};
  if (payload_.size() <= copied_payload_bytes_max) {
    out.payload = shared_bytes::copy_of(payload_);
    payload_.clear(); // Reuse the buffer for the next frame.
  } else {
    out.payload = shared_bytes{std::exchange(payload_, {})};
  }
  return out;
}

} // namespace quorate::wire
