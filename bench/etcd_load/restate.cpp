#include "bench/etcd_load/restate.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>

namespace quorate::bench::restate {

namespace {

using wire = google::protobuf::internal::WireFormatLite;

/// Encodes a protobuf message field by field; so few messages don't justify generated code.
class message {
public:
  message& text(int field, std::string_view x) {
    google::protobuf::io::StringOutputStream to{&bytes_};
    google::protobuf::io::CodedOutputStream out{&to};
    wire::WriteBytes(field, std::string{x}, &out);
    return *this;
  }
  message& number(int field, std::uint32_t x) {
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
  return message{}.text(1, key).bytes();
}

std::string encode_put(std::string_view key, std::string_view value) {
  constexpr std::uint32_t no_precondition = 1;
  const auto version = message{}.number(1, 1).bytes();
  const auto versioned = message{}.text(1, version).text(2, value).bytes();
  const auto condition = message{}.number(1, no_precondition).bytes();
  return message{}.text(1, key).text(2, versioned).text(3, condition).bytes();
}

} // namespace quorate::bench::restate
