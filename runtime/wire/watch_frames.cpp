#include "runtime/wire/watch_frames.hpp"

#include "runtime/base/limits.hpp"

#include <utility>
#include <variant>

namespace quorate::wire {

std::vector<kv::watch_request_batch> split_into_frames(kv::watch_request_batch calls) {
  constexpr std::size_t numbers_bytes = 64;
  std::vector<kv::watch_request_batch> out;
  std::size_t batch_bytes = 0;
  for (auto& request : calls.requests) {
    auto bytes = numbers_bytes;
    if (const auto* begin = std::get_if<kv::watch_begin>(&request))
      bytes += begin->keys.from.size() + begin->keys.to.size() + begin->caller.user.size();
    if (out.empty() || batch_bytes + bytes > limits::frame_payload_bytes_min) {
      out.emplace_back();
      batch_bytes = 0;
    }
    batch_bytes += bytes;
    out.back().requests.push_back(std::move(request));
  }
  return out;
}

} // namespace quorate::wire
