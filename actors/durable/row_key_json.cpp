#include "actors/durable/row_key_json.hpp"

#include "quorate/durable/row_key.hpp"
#include "actors/durable/json_input.hpp"
#include "runtime/base/text/json_text.hpp"

#include <cstdint>
#include <type_traits>

namespace quorate::api {

namespace {

/// Calls `convert` with a value of the type that the letter stands for.
template <class Convert>
result<std::string> with_key_part(char letter, const Convert& convert) {
  return letter == 'u'   ? convert(std::uint64_t{})
         : letter == 'i' ? convert(std::int64_t{})
         : letter == 't' ? convert(timestamp{})
         : letter == 'd' ? convert(double{})
                         : convert(std::string{});
}

template <class Part>
const durable::layout& key_part_layout() {
  static const auto& out = *new durable::layout{
    durable::parse_layout(detail::description_of<Part>())};
  return out;
}

} // namespace

result<std::string> row_key_to_json(std::string_view encoded, durable::json_form form) {
  const auto take_part = [&](auto part) -> result<std::string> {
    using part_type = decltype(part);
    if (!detail::read_row_key(encoded, part))
      return make_error(errc::invalid_argument, "This release can't read the key.");
    const auto tagged = fields::write_tagged(part).value_or("");
    if (form == durable::json_form::job)
      return durable::to_job_json(key_part_layout<part_type>(), tagged);
    return durable::value_as_json(detail::description_of<part_type>().layout, tagged,
                                  std::is_same_v<part_type, timestamp> ? durable::json_form::api
                                                                       : form)
      .value_or("null");
  };
  std::string out;
  std::size_t count = 0;
  for (; !encoded.empty(); ++count) {
    auto part = with_key_part(encoded.front(), take_part);
    if (!part)
      return part;
    out += (count == 0 ? "" : ",") + *part;
  }
  return count == 1 ? out : '[' + out + ']';
}

result<std::string> row_key_from_json(std::string_view letters, std::string_view json) {
  const bool is_array = letters.size() != 1;
  if (is_array && (json.front() != '[' || base::json_parts{json}.count() != letters.size()))
    return make_error(errc::invalid_argument, "The JSON value must be an array of "
                                                + std::to_string(letters.size()) + " elements.");
  std::string out;
  base::json_parts parts{json};
  for (const char letter : letters) {
    const auto text = is_array ? parts.next() : json;
    auto tagged = with_key_part(letter, [&](auto part) {
      using part_type = decltype(part);
      auto read = from_json({&detail::description_of<part_type>()}, key_part_layout<part_type>(),
                            text, json_source::import);
      if (read && fields::read_tagged(*read, part))
        detail::write_row_key(part, out);
      return read;
    });
    if (!tagged)
      return tagged;
  }
  return out;
}

} // namespace quorate::api
