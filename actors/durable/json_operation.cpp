// Converts the messages and replies of a service's operations (quorate/internal/durable.hpp).
#include "quorate/internal/durable.hpp"
#include "actors/durable/json_input.hpp"
#include "actors/durable/json_messages.hpp"
#include "actors/durable/json_schema.hpp"
#include "actors/durable/schema_registry.hpp"
#include "runtime/schema/layout_json.hpp"

namespace quorate {

std::string name_of_message(const detail::type_description& message) {
  return durable::split_tag(message.tag).type;
}

result<exposed_message> describe_operation(const detail::type_description& message,
                                           const detail::type_description& reply) {
  for (const auto* type : {&message, &reply})
    if (const auto complete = durable::check_complete(*type); !complete)
      return complete.error();
  if (!api::has_json(message) || !api::has_json(reply))
    return make_error(errc::invalid_argument,
                      "A struct in the operation " + durable::describe_tag(message.tag)
                        + " or in its reply needs a QUORATE_SCHEMA for JSON.");
  return api::describe_message(name_of_message(message), message, reply);
}

result<std::string> read_operation_json(const detail::json_type& message, std::string_view text) {
  return api::from_json(message, api::local_type_of(*message.description).local_layout(), text,
                        api::json_source::request);
}

result<std::string> write_operation_json(const detail::type_description& reply,
                                         std::string_view tagged) {
  if (reply.tag.empty())
    return std::string{"{}"};
  if (auto json = durable::to_api_json(api::local_type_of(reply).local_layout(), tagged))
    return std::move(*json);
  return make_error(errc::response_lost,
                    "The operation has run, but its reply can't be converted to JSON.");
}

} // namespace quorate
