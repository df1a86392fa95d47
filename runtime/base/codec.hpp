// Encodes, decodes and prints whole messages. The encoding is used on disk, on the wire and for
// hashes.
//
//   std::string bytes = encode(command);
//   result<kv::command> again = decode<kv::command>(bytes);
//   log(describe_fields(*again)); // {format: 1, content: open_session{}}
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/base/encoder.hpp"

#include <string>
#include <string_view>

namespace quorate::base {

/// Returns the canonical encoding of a value; see encoder.hpp for the format.
template <class T>
std::string encode(const T& x) {
  std::string out;
  encoder f{out};
  f.value(x);
  return out;
}

/// Decodes untrusted input, which must be exactly one value. Otherwise returns `malformed`, with
/// the error's location.
template <class T>
result<T> decode(std::string_view in) {
  T decoded{};
  decoder f{in};
  f.value(decoded); // `finish` below reports any decoding error.
  auto done = f.finish();
  if (!done)
    return done.error();
  return decoded;
}

/// Like `decode`, but large byte strings share the buffer of `in` instead of being copied.
template <class T>
result<T> decode_zero_copy(const shared_bytes& in) {
  T decoded{};
  decoder f{in};
  f.value(decoded);
  auto done = f.finish();
  if (!done)
    return done.error();
  return decoded;
}

} // namespace quorate::base
