#include "bench/etcd_load/restate.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>

namespace quorate::bench::restate {

namespace {

using wire = google::protobuf::internal::WireFormatLite;

/// Encodes a protobuf message field by field; so few messages don't justify generated code.
class protobuf_writer {
public:
  protobuf_writer& add_bytes_field(int field, std::string_view x) {
    google::protobuf::io::StringOutputStream to{&bytes_};
    google::protobuf::io::CodedOutputStream out{&to};
    wire::WriteBytes(field, std::string{x}, &out);
    return *this;
  }
  protobuf_writer& add_uint32_field(int field, std::uint32_t x) {
    google::protobuf::io::StringOutputStream to{&bytes_};
    google::protobuf::io::CodedOutputStream out{&to};
    wire::WriteUInt32(field, x, &out);
    return *this;
  }
  const std::string& bytes() const noexcept {
    return bytes_;
  }

private:
  std::string bytes_;
};

} // namespace

std::string encode_get(std::string_view key) {
  return protobuf_writer{}.add_bytes_field(1, key).bytes();
}

std::string encode_put(std::string_view key, std::string_view value) {
  constexpr std::uint32_t no_precondition = 1;
  const auto version = protobuf_writer{}.add_uint32_field(1, 1).bytes();
  const auto
    versioned = protobuf_writer{}.add_bytes_field(1, version).add_bytes_field(2, value).bytes();
  const auto condition = protobuf_writer{}.add_uint32_field(1, no_precondition).bytes();
  return protobuf_writer{}
    .add_bytes_field(1, key)
    .add_bytes_field(2, versioned)
    .add_bytes_field(3, condition)
    .bytes();
}

} // namespace quorate::bench::restate
