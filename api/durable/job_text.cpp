// The values and results of typed jobs (quorate/durable/names.hpp).
#include "quorate/durable/names.hpp"
#include "api/durable/json_input.hpp"
#include "runtime/schema/layout_json.hpp"

#include <utility>

namespace quorate::detail {

result<std::string> to_job_text(const type_description& type, const result<std::string>& tagged) {
  if (!tagged)
    return tagged;
  if (std::string text; type.layout == "s" && fields::read_tagged(*tagged, text))
    return text;
  auto json = durable::to_api_json(durable::parse_layout(type.layout), *tagged);
  if (!json)
    return make_error(errc::invalid_argument,
                      "A typed job and its result must consist of types that JSON can express.");
  return std::move(*json);
}

result<std::string> from_job_text(const json_type& type, std::string_view text) {
  if (type.description->tag.empty())
    return std::string{};
  if (type.description->layout == "s")
    return fields::write_tagged(std::string{text});
  return api::from_json(type, durable::parse_layout(type.description->layout), text,
                        api::unknown_fields::ignore);
}

} // namespace quorate::detail
