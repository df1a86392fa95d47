#include "actors/durable/json_messages.hpp"

#include "actors/durable/json_input.hpp"
#include "actors/durable/json_schema.hpp"
#include "actors/durable/query_input.hpp"
#include "actors/durable/schema_registry.hpp"

#include <algorithm>
#include <utility>

namespace quorate::api {

bool has_json(const detail::type_description& type) {
  return type.tag.empty()
         || !contains(local_type_of(type).local_layout(), [](const durable::layout& x) {
              return x.kind == durable::layout_kind::unknown;
            });
}

result<void> json_messages::expose(const detail::json_type& message,
                                   const durable::message_types& handled,
                                   const detail::durable_program& program) {
  const auto& type = *message.description;
  const auto invalid = [&](const char* problem) {
    return make_error(errc::invalid_argument,
                      "The behavior exposes " + durable::describe_tag(type.tag) + problem);
  };
  const auto index = handled.find(type.tag);
  if (!index)
    return invalid(", but has no handler for that message.");
  const auto& reply = handled.reply(*index);
  entry added{message,
              &local_type_of(type),
              &reply.description(),
              *index,
              program.message_kinds[*index] == detail::message_handler_kind::stream,
              std::count(program.lenient.begin(), program.lenient.end(), &type) != 0};
  if (!has_json(type) || !has_json(reply.description()))
    return invalid(", but a struct in that message or its reply needs a QUORATE_SCHEMA for JSON.");
  if (!by_name_.emplace(durable::split_tag(type.tag).type, added).second)
    return invalid(", and another message of that name.");
  return {};
}

result<std::pair<std::string, std::size_t>> json_messages::read(
  const kv::envelope& request, const detail::query_parameters& query) const {
  const auto found = by_name_.find(request.subject);
  if (found == by_name_.end()) {
    std::string names;
    for (const auto& [name, each] : by_name_)
      names += (names.empty() ? "" : ", ") + name;
    return make_error(errc::malformed, "The entity's owner doesn't expose that message; it exposes "
                                         + (names.empty() ? "none" : names) + '.');
  }
  const auto& [message, local, reply, index, is_stream, is_lenient] = found->second;
  const auto merged = query.empty()
                        ? std::string{}
                        : add_query_fields(local->local_layout(), request.content.view(), query);
  if (!merged)
    return merged.error();
  auto tagged = from_json(message, local->local_layout(),
                          query.empty() ? request.content.view() : *merged,
                          is_lenient ? json_source::lenient_request : json_source::request);
  if (!tagged)
    return tagged.error();
  return std::pair{local->canonical(std::move(*tagged)), index};
}

bool json_messages::is_exposed(std::string_view message) const {
  if (const auto wrapped = kv::read_envelope(message);
      wrapped && wrapped->kind == kv::envelope_kind::json_request)
    return true;
  return std::any_of(by_name_.begin(), by_name_.end(), [message](const auto& x) {
    const auto& tag = x.second.message.description->tag;
    return message.substr(0, tag.size()) == tag;
  });
}

std::vector<exposed_message> json_messages::describe() const {
  std::vector<exposed_message> out;
  out.reserve(by_name_.size());
  for (const auto& [name, each] : by_name_) {
    out.push_back(describe_message(name, *each.message.description, *each.reply, each.is_lenient));
    out.back().is_stream = each.is_stream;
  }
  return out;
}

std::string json_messages::to_record() const {
  std::vector<exposed_layout> out;
  out.reserve(by_name_.size());
  for (const auto& [name, each] : by_name_)
    out.push_back({name, each.message.description->layout, each.is_stream});
  return durable::write_record(out);
}

} // namespace quorate::api
