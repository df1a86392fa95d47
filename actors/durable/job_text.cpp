#include "actors/durable/job_text.hpp"

#include "actors/durable/json_input.hpp"
#include "actors/durable/schema_registry.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/queues/records.hpp"
#include "runtime/schema/job_types.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"

namespace quorate {

namespace {

result<std::string> write_job_text(const durable::layout& type, const result<std::string>& tagged) {
  if (!tagged || tagged->empty())
    return tagged;
  if (std::string text;
      is_plain_string(type) && fields::read(durable::split_tag(*tagged).fields, text))
    return text;
  return durable::to_job_json(type, *tagged);
}

result<std::string> read_job_text(const detail::json_type& type, const durable::layout& form,
                                  std::string_view text) {
  if (type.description->tag.empty())
    return std::string{};
  if (!is_plain_string(form))
    return api::from_json(type, form, text, api::json_source::job);
  auto tagged = type.description->tag;
  if (!fields::write(std::string{text}, tagged, fields::durable_bytes_max))
    return make_error(errc::value_too_large, "A typed job's value or result is limited to 1 MiB.");
  return type.normalize(tagged);
}

/// Fails if the job has a value in a field that only its sender has.
result<void> check_job_fields(const detail::type_description& message,
                              const durable::job_types& types, std::string_view text) {
  if (!types.sender || !types.sender->fields)
    return {};
  const auto& local = api::local_type_of(message);
  const auto sent = api::from_json({}, *types.sender->fields, text, api::json_source::job);
  const auto stored = sent ? local.from_sender(message.tag + *sent, *types.sender) : sent.error();
  const auto read = stored ? local.read_message(stored->view()) : stored.error();
  return read ? result<void>{} : read.error();
}

bool has_json_fields(const durable::layout& type) {
  return is_protobuf(type) ? !type.members.front().members.empty()
                           : type.kind == durable::layout_kind::structure && !type.members.empty();
}

} // namespace

result<std::string> detail::to_job_text(const type_description& type,
                                        const result<std::string>& tagged) {
  return write_job_text(api::local_type_of(type).local_layout(), tagged);
}

result<std::string> detail::from_job_text(const json_type& type, std::string_view text) {
  return read_job_text(type, api::local_type_of(*type.description).local_layout(), text);
}

bool detail::has_job_type(const type_description& type, std::string_view job_name) {
  return durable::is_job_of(type, job_name);
}

result<std::string> api::run_typed_job(const detail::job_handler& handler, const job& claimed,
                                       const durable::job_types& types) {
  for (const auto* form : {&types.result_layout, &types.value_layout})
    if (!*form)
      return postpone(form->error().message);
  const auto known = check_job_fields(*handler.message.description, types, claimed.value);
  const auto message = known ? read_job_text(handler.message, *types.value_layout, claimed.value)
                             : known.error();
  if (!message) // No release can read a value that isn't JSON, so that job doesn't wait.
    return message.error().code == errc::malformed ? postpone(message.error().message)
                                                   : message.error();
  return write_job_result(*types.result_layout, handler.run(claimed, *message));
}

result<std::string> api::write_job_result(const durable::layout& form,
                                          const result<std::string>& reply) {
  if (!reply)
    return reply;
  if (reply->empty() && form.kind != durable::layout_kind::unknown) // The result is too large.
    return queues::dropped_form_of({});
  auto text = write_job_text(form, reply);
  if (!text) // Another attempt would repeat the job's effects, and fail again.
    return make_error(errc::job_rejected,
                      "The job has run, but its result can't be sent: " + text.error().message);
  return text;
}

result<std::string> api::read_job_result(const detail::json_type& reply, std::string_view text,
                                         const durable::job_types& types) {
  if (reply.description->tag.empty())
    return std::string{};
  if (!types.may_have_result)
    return make_error(errc::malformed, "The job was added without a reply type.");
  const auto& form = types.result_layout;
  if (!form)
    return form.error();
  if (has_json_fields(*form) && base::is_empty_json_body(text))
    return make_error(errc::malformed, "It is empty, but must be a JSON object.");
  return read_job_text(reply, *form, text);
}

} // namespace quorate
