// Frames: how messages follow each other on a connection (docs/wire.md). Bytes in, frames out, and
// the other way round; nothing here knows where the bytes come from.
//
// A frame is a header of 8 bytes and a payload. Everything in a header is checked before anything
// is allocated, because anybody who can connect may send one.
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

/// The wire of this build. Another major version is refused. A minor version adds kinds, and
/// whoever doesn't know them skips them.
inline constexpr std::uint8_t version_major = 1;
inline constexpr std::uint8_t version_minor = 2;

/// Length of the payload (4 bytes, lowest first), major and minor version, kind, and a byte of
/// flags, of which none is defined.
inline constexpr std::size_t frame_header_bytes = 8;

struct frame {
  kind type = kind::heartbeat;
  std::uint8_t minor = version_minor; ///< Of the sender's build.
  shared_bytes payload;
};

/// Appends frames to a buffer, each payload written in its place.
///
///   frame_writer out{buffer, peer_takes, peer_reads_late_fields};
///   out.begin(kind::heartbeat).append(payload);
///   auto done = out.finish();
///
/// Complexity: linear in the payload; no copy of it is made.
class frame_writer {
public:
  /// `out` has to outlive the writer. `payload_max` is what the other end takes; `late_fields`:
  /// whether that end's build reads them (late_fields.hpp).
  explicit frame_writer(std::string& out, std::size_t payload_max = limits::frame_payload_bytes_max,
                        bool late_fields = false)
    : out_(&out),
      payload_max_(payload_max),
      late_fields_(late_fields) {
    // nop
  }

  bool writes_late_fields() const noexcept {
    return late_fields_;
  }

  /// Begins a frame, and returns the buffer for the caller to append the payload to, and to do
  /// nothing else with it before `finish`.
  std::string& begin(kind type);

  /// Ends the frame. Errors: `invalid_argument` if the payload is too long; then the buffer is as
  /// it was before `begin`, and the writer is good for the next one.
  result<void> finish();

private:
  std::string* out_;
  std::size_t payload_max_;
  bool late_fields_;
  std::optional<std::size_t> frame_start_; ///< Where the frame under way begins.
};

/// Finds frames in bytes that arrive in any pieces. Holds at most one unfinished frame; its payload
/// is copied once, from the piece to where it stays, or twice if it is short.
///
/// Memory for a payload is asked for when its header has come, and at most `payload_max`. A peer
/// that hasn't said who it is gets the little that a hello needs.
class frame_reader {
public:
  explicit frame_reader(std::size_t payload_max = limits::hello_payload_bytes_max)
    : payload_max_(payload_max) {
    // nop
  }

  /// From the next header on: once the peer is known, it may send longer frames.
  void set_payload_max(std::size_t payload_max) noexcept {
    payload_max_ = payload_max;
  }

  /// Takes bytes from the front of `bytes` until a frame is whole, and returns it; what is left in
  /// `bytes` is for the next call. None: all of `bytes` was taken, and the next frame isn't whole.
  ///
  /// Errors, after which it takes nothing any more: `malformed` for a payload that is longer than
  /// allowed, a flag, or an unknown kind of a version that this build knows;
  /// `protocol_unsupported` for another major version.
  ///
  /// Complexity: linear in the bytes taken.
  result<std::optional<frame>> feed(std::string_view& bytes);

  /// Frames of kinds that only newer minor versions know.
  std::uint64_t skipped() const noexcept {
    return skipped_;
  }

  /// Whether a frame has begun and isn't whole: the end of the connection would cut it off.
  bool within_frame() const noexcept {
    return header_size_ > 0;
  }

  /// Bytes of memory that it holds for the payload under way, or the next one.
  std::size_t reserved() const noexcept {
    return payload_.capacity();
  }

private:
  // Checks the header, and gets ready for its payload.
  error start_payload();
  error check_header(std::uint64_t length) const;
  frame finish_frame();

  std::size_t payload_max_;
  std::array<unsigned char, frame_header_bytes> header_{};
  std::size_t header_size_ = 0; ///< How much of it has come.
  std::string payload_;
  std::size_t payload_left_ = 0;
  bool skipping_ = false; ///< The payload under way is thrown away as it comes.
  std::uint64_t skipped_ = 0;
  error failure_;
};

} // namespace quorate::wire
