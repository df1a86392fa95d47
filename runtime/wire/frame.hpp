// Splits a connection's byte stream into frames, and writes frames (docs/internals/wire.md).
// Performs no I/O.
//
// A frame is an 8-byte header and a payload. Headers are untrusted, so they are fully validated
// before any allocation.
//
// Thread safety: none; a reader and a writer belong to one connection.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/wire/kinds.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::wire {

/// This build's wire version. A different major version is refused. A minor version adds frame
/// kinds, which older builds skip.
inline constexpr std::uint8_t version_major = 1;
inline constexpr std::uint8_t version_minor = 2;

/// The header holds the payload length (4 bytes, little-endian), the major and minor version, the
/// kind, and a reserved flags byte.
inline constexpr std::size_t frame_header_bytes = 8;

struct frame {
  kind type = kind::heartbeat;
  std::uint8_t minor = version_minor; ///< The minor version in the frame's header.
  shared_bytes payload;
  /// True if the frame wasn't admitted. `payload` then has only the first bytes, which include the
  /// id of a call.
  bool is_refused = false;
};

/// Decides from a frame's header whether the frame may be buffered.
class frame_admission {
public:
  virtual bool admit_frame(kind type, std::size_t payload_bytes) = 0;

protected:
  ~frame_admission() = default;
};

/// Appends frames to a buffer; payloads are encoded in place.
///
///   frame_writer out{buffer, peer_takes};
///   out.begin(kind::heartbeat).append(payload);
///   auto done = out.finish();
///
/// Complexity: linear in the payload; no copy of it is made.
class frame_writer {
public:
  /// `out` must outlive the writer. `payload_max` is the peer's limit.
  explicit frame_writer(std::string& out, std::size_t payload_max = limits::frame_payload_bytes_max)
    : out_(&out),
      payload_max_(payload_max) {
    // nop
  }

  /// Starts a frame and returns the buffer. Until `finish`, the caller may only append the payload
  /// to it.
  std::string& begin(kind type);

  /// Completes the frame. Errors: `invalid_argument` if the payload is too long; the frame is then
  /// removed, and the writer remains usable.
  result<void> finish();

private:
  std::string* out_;
  std::size_t payload_max_;
  std::optional<std::size_t> frame_start_; ///< The offset of the unfinished frame.
};

/// Reassembles frames from arbitrarily split input. Holds at most one incomplete frame. Each
/// payload is copied into a buffer once; a small payload is copied out again so that the buffer can
/// be reused.
///
/// Memory for a payload, at most `payload_max`, is reserved when its header arrives. Before the
/// handshake, the limit is just enough for a `hello`.
class frame_reader {
public:
  explicit frame_reader(std::size_t payload_max = limits::hello_payload_bytes_max)
    : payload_max_(payload_max) {
    // nop
  }

  /// Sets the limit for subsequent frames; an identified peer may send larger frames.
  void set_payload_max(std::size_t payload_max) noexcept {
    payload_max_ = payload_max;
  }

  /// Consumes `bytes` until a frame is complete, and returns the frame, leaving the rest in
  /// `bytes`. Returns `nullopt` if more input is needed. Without `admission`, all frames are
  /// admitted.
  ///
  /// Errors are final: `malformed` for an oversized payload, a set flag, or an unknown kind in a
  /// known version; `protocol_unsupported` for a different major version.
  ///
  /// Complexity: linear in the bytes taken.
  result<std::optional<frame>> feed(std::string_view& bytes, frame_admission* admission = nullptr);

  /// Returns how many frames were skipped because their kind is from a newer minor version.
  std::uint64_t skipped_frame_count() const noexcept {
    return skipped_frame_count_;
  }

  /// Returns whether a frame is partially received.
  bool has_partial_frame() const noexcept {
    return header_bytes_received_ > 0;
  }

  /// Returns the capacity of the payload buffer.
  std::size_t buffer_capacity() const noexcept {
    return payload_.capacity();
  }

private:
  // Checks the header, and gets ready for its payload.
  error start_payload(frame_admission* admission);
  error check_header(std::uint64_t length) const;
  frame finish_frame();

  std::size_t payload_max_;
  std::array<unsigned char, frame_header_bytes> header_{};
  std::size_t header_bytes_received_ = 0; ///< Header bytes received so far.
  std::string payload_;
  std::size_t payload_bytes_remaining_ = 0;
  bool is_skipping_payload_ = false; ///< The current payload is being discarded.
  bool is_frame_refused_ = false;    ///< Only the start of the current payload is kept.
  std::uint64_t skipped_frame_count_ = 0;
  error failure_;
};

} // namespace quorate::wire
