// Whole messages to bytes, back, and to text. The bytes go to disk, to the wire and into hashes.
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

/// The one encoding of a value; see encoder.hpp for the format.
template <class T>
std::string encode(const T& x) {
  std::string out;
  encoder f{out};
  f.value(x);
  return out;
}

/// The value, provided that `in` is exactly its encoding. Else `malformed`, with a sentence that
/// says where. Takes any input.
template <class T>
result<T> decode(std::string_view in) {
  T decoded{};
  decoder f{in};
  f.value(decoded); // A failure is remembered by the decoder.
  auto done = f.finish();
  if (!done)
    return done.error();
  return decoded;
}

/// Likewise, but the byte strings in the value share those of `in` instead of copying them.
template <class T>
result<T> decode_sharing(const shared_bytes& in) {
  T decoded{};
  decoder f{in};
  f.value(decoded);
  auto done = f.finish();
  if (!done)
    return done.error();
  return decoded;
}

} // namespace quorate::base
