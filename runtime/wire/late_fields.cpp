#include "runtime/wire/late_fields.hpp"

namespace quorate::wire {

result<late_field_reader> late_field_reader::open(base::decoder& from) {
  late_field_reader out;
  std::uint8_t last = 0;
  while (!from.failed() && from.bytes_left() > 0) {
    std::uint8_t number = 0;
    std::string_view bytes;
    if (!from.value(number) || !from.view(bytes))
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

error late_field_reader::within(std::uint8_t number, const error& why) {
  return make_error(why.code, "Late field " + std::to_string(number) + ": " + why.message);
}

} // namespace quorate::wire
