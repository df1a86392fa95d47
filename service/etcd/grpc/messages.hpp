// gRPC message framing: a compression flag byte, a four-byte length, then the message.
#pragma once

#include "service/etcd/dispatch.hpp"
#include "service/etcd/grpc/exchange.hpp"
#include "service/etcd/rpc/outcome.hpp"

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::etcd {

inline constexpr std::size_t frame_header_bytes = 5;

inline std::string frame_message(const google::protobuf::MessageLite& message) {
  const auto bytes = message.ByteSizeLong();
  std::string out(frame_header_bytes + bytes, '\0');
  for (std::size_t i = 0; i < 4; ++i)
    out[1 + i] = static_cast<char>(bytes >> (24 - 8 * i) & 0xFFU);
  auto* to = reinterpret_cast<std::uint8_t*>(out.data() + frame_header_bytes);
  // The returned end pointer is not needed.
  static_cast<void>(message.SerializeWithCachedSizesToArray(to));
  return out;
}

/// Reassembles an RPC's messages from arbitrary chunks, buffering at most one incomplete message.
/// Each message is charged to the port's request budget as soon as its length is known.
///
/// Thread safety: not thread-safe; it belongs to the server's thread.
class message_reader {
public:
  /// With `on_admitted`, a large message waits for the budget, and `on_admitted` is called when the
  /// wait is over. Otherwise, a message that doesn't fit is refused.
  explicit message_reader(std::shared_ptr<web::port_memory> memory,
                          std::function<void()> on_admitted = {},
                          std::size_t request_bytes_max = default_request_bytes_max)
    : memory_(std::move(memory)),
      on_admitted_(std::move(on_admitted)),
      message_bytes_max_(message_bytes_max(request_bytes_max)) {
    // nop
  }
  message_reader(const message_reader&) = delete;
  message_reader& operator=(const message_reader&) = delete;

  /// Calls `on_message(bytes, reservation)` for each complete message. After an error, report it to
  /// the client and stop using the reader.
  template <class Callback>
  outcome read(std::string_view bytes, Callback on_message) {
    const bool is_first = buffer_.empty();
    if (!is_first)
      buffer_.append(bytes);
    auto rest = is_first ? bytes : std::string_view{buffer_};
    while (rest.size() >= frame_header_bytes) {
      const auto length = parse_message_length(rest);
      const bool is_complete = rest.size() - frame_header_bytes >= length;
      if (auto admitted = admit_message(rest.front(), length, is_complete); !admitted) {
        discard();
        return admitted;
      }
      if (!is_complete)
        break;
      on_message(rest.substr(frame_header_bytes, length), std::exchange(reservation_, nullptr));
      rest.remove_prefix(frame_header_bytes + length);
    }
    if (is_first || rest.size() < buffer_.size())
      std::string{rest}.swap(buffer_); // Also frees the memory of the complete messages.
    return {};
  }

  grpc_input_state input_state() const noexcept {
    return budget_wait_ != nullptr   ? grpc_input_state::waiting
           : reservation_ != nullptr ? grpc_input_state::receiving
                                     : grpc_input_state::idle;
  }

  /// Frees the incomplete message, and its share of the budget.
  void discard() {
    std::string{}.swap(buffer_);
    reservation_ = nullptr;
    budget_wait_ = nullptr;
  }

private:
  /// The approximate memory of an RPC in flight, apart from its messages.
  static constexpr std::size_t rpc_overhead_bytes = 512;

  static std::size_t parse_message_length(std::string_view head) noexcept {
    std::size_t out = 0;
    for (std::size_t i = 1; i < frame_header_bytes; ++i)
      out = out << 8U | static_cast<unsigned char>(head[i]);
    return out;
  }

  outcome admit_message(char compression_flag, std::size_t length, bool is_complete) {
    if (compression_flag != 0)
      return {status_code::unimplemented, "grpc: compressed messages aren't supported"};
    if (length > message_bytes_max_)
      return request_too_long_error(length, message_bytes_max_);
    const auto bytes = length + rpc_overhead_bytes;
    if (input_state() == grpc_input_state::idle) {
      reservation_ = memory_->try_reserve_request(bytes);
      if (reservation_ == nullptr && !is_complete && on_admitted_)
        budget_wait_ = memory_->wait_for_request_budget(bytes, [this](auto reserved) {
          reservation_ = std::move(reserved);
          budget_wait_ = nullptr;
          on_admitted_();
        });
    }
    // A message that fits into the stream's window can't be held back.
    if (reservation_ == nullptr && (is_complete || budget_wait_ == nullptr))
      return {status_code::resource_exhausted, "etcdserver: too many requests"};
    return {};
  }

  const std::shared_ptr<web::port_memory> memory_;
  const std::function<void()> on_admitted_;
  const std::size_t message_bytes_max_;
  std::string buffer_;
  web::byte_reservation reservation_; ///< The share of the incomplete message.
  web::port_memory::wait_ticket budget_wait_;
};

} // namespace quorate::etcd
