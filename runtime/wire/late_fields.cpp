#include "runtime/wire/late_fields.hpp"

namespace quorate::wire {

result<late_field_reader> late_field_reader::parse(base::decoder& from) {
  late_field_reader out;
  std::uint8_t last = 0;
  while (!from.failed() && from.bytes_left() > 0) {
    std::uint8_t number = 0;
    std::string_view bytes;
    if (!from.value(number) || !from.read_string_view(bytes))
      break;
    if (number <= last)
      from.fail("the late field " + std::to_string(number) + " stands behind "
                + std::to_string(last));
    last = number;
    out.fields_.emplace_back(number, bytes);
  }
  auto whole = from.finish();
  if (!whole)
    return whole.error();
  return out;
}

error late_field_reader::field_error(std::uint8_t number, const error& cause) {
  return make_error(cause.code, "Late field " + std::to_string(number) + ": " + cause.message);
}

} // namespace quorate::wire
