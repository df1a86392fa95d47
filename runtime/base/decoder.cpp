#include "runtime/base/decoder.hpp"

namespace quorate::base {

result<void> decoder::finish() {
  if (!failed() && bytes_left() > 0)
    fail(std::to_string(bytes_left()) + " bytes are left over");
  if (!failed())
    return {};
  std::string message = "Doesn't decode at byte " + std::to_string(preceding_bytes_ + position_)
                        + " of " + std::to_string(preceding_bytes_ + input_.size());
  if (!error_path_.empty())
    message += ", in " + error_path_;
  return make_error(errc::malformed, message + ": " + first_error_ + '.');
}

bool decoder::fail(std::string problem) {
  QUORATE_CHECK(!problem.empty(), "position", position_);
  if (!failed())
    first_error_ = std::move(problem);
  return false;
}

bool decoder::prepend_error_path(std::string_view name) {
  QUORATE_CHECK(failed(), "name", name);
  bool joined = error_path_.empty() || error_path_.front() == '[';
  error_path_.insert(0, joined ? "" : ".");
  error_path_.insert(0, name);
  return false;
}

/// Not inlined, so that `read_byte` is.
[[gnu::noinline]] bool decoder::fail_truncated() {
  is_truncated_ = is_truncated_ || !failed();
  return fail("it ends too early");
}

bool decoder::read_byte(std::uint8_t& out) {
  if (failed() || bytes_left() == 0)
    return fail_truncated();
  out = static_cast<std::uint8_t>(input_[position_++]);
  return true;
}

bool decoder::read_bool(bool& out) {
  std::uint8_t found = 0;
  if (!read_byte(found))
    return false;
  if (found > 1)
    return fail("a flag is 0 or 1, not " + std::to_string(found));
  out = found == 1;
  return true;
}

bool decoder::read_varint(std::uint64_t& out) {
  std::uint64_t sum = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    std::uint8_t next = 0;
    if (!read_byte(next))
      return false;
    if (shift == 63 && next > 1)
      return fail("a number has more than 64 bits");
    sum |= static_cast<std::uint64_t>(next & 0x7F) << shift;
    if (next >= 0x80)
      continue;
    if (next == 0 && shift > 0)
      return fail("a number isn't in its shortest form");
    out = sum;
    return true;
  }
  return fail("a number has more than 64 bits");
}

bool decoder::read_fixed64(std::uint64_t& out) {
  std::uint64_t sum = 0;
  for (int shift = 0; shift < 64; shift += 8) {
    std::uint8_t next = 0;
    if (!read_byte(next))
      return false;
    sum |= static_cast<std::uint64_t>(next) << shift;
  }
  out = sum;
  return true;
}

bool decoder::read_length(std::uint64_t& out, std::uint64_t max, std::string_view unit) {
  if (!read_varint(out))
    return false;
  if (out <= max && out <= bytes_left())
    return true;
  is_truncated_ = out <= max;
  std::string problem = "it announces " + std::to_string(out) + ' ';
  problem += unit;
  return fail(problem + (out > max ? ", more than allowed" : ", more than there are bytes"));
}

bool decoder::read_length_prefixed(std::string_view& x) {
  std::uint64_t size = 0;
  if (!read_length(size, limits::decoded_string_bytes_max, "bytes"))
    return false;
  x = input_.substr(position_, size);
  position_ += size;
  return true;
}

} // namespace quorate::base
