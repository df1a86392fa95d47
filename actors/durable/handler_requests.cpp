// Converts the requests and messages of other processes to this host's types.
#include "quorate/internal/durable.hpp"
#include "actors/durable/handler_table.hpp"

#include <utility>

namespace quorate::api {

result<durable::incoming_request> handler_table::accept(durable::extended_request request,
                                                        std::string_view metadata,
                                                        durable::reply_form& form,
                                                        const durable::caller_info& from) const {
  auto& content = request.request;
  const auto wrapped = kv::read_envelope(content.message.view());
  const bool is_json = wrapped && wrapped->kind == kv::envelope_kind::json_request;
  if (is_json) {
    form.wanted = durable::reply_form::kind::json;
    auto converted = json_.read(*wrapped, from.port.query);
    if (!converted)
      return converted.error();
    content.message = std::move(converted->first);
    metadata = messages_.metadata(converted->second);
  }
  auto out = messages_.accept(std::move(content), metadata, form,
                              [this](const durable::stored_type& type, const std::string& layout) {
                                return schemas_.check_peer(set_, type, layout);
                              });
  if (is_json)
    form.wanted = durable::reply_form::kind::json;
  if (!out)
    return out;
  out->waiter = request.waiter;
  out->caller = from.name();
  out->allows_stale = from.allows_stale;
  out->hides_mistakes = is_json || from.port.source != detail::request_source::native;
  out->awaits_reply = request.awaits_reply;
  if (!out->type_index)
    return out;
  const bool may_write = program_.message_kinds[*out->type_index]
                         == detail::message_handler_kind::write;
  if (!may_write && out->idempotency_key.starts_with(derived_key_prefix))
    out->idempotency_key.clear(); // A repeated login must not see a user who was removed since.
  if (request.only_reads && may_write)
    return make_error(errc::invalid_argument, "The request may only read, but the handler of "
                                                + durable::describe_tag(out->message.view())
                                                + " isn't from on_read.");
  return out;
}

/// Two structs of one program may have the same schema name.
result<shared_bytes> handler_table::from_sender(const durable::stored_type& type,
                                                shared_bytes message,
                                                const detail::type_description& sent) const {
  return &sent == &type.description()
           ? type.from_local(std::move(message))
           : from_sender(type, message, local_type_of(sent).layout_text());
}

/// Errors: `malformed`, if the types conflict; `unreachable`, if the sender's type is unknown.
result<shared_bytes> handler_table::from_sender(const durable::stored_type& type,
                                                const shared_bytes& value,
                                                const std::string& layout) const {
  const auto sender = schemas_.check_peer(set_, type, layout);
  return sender ? type.from_sender(value, **sender) : sender.error();
}

} // namespace quorate::api
