#include "runtime/durable/message_types.hpp"

#include "runtime/base/shard_of.hpp"
#include "runtime/schema/layout_json.hpp"

#include <utility>

namespace quorate::durable {

namespace {

/// Precedes the record of `request_types::compact`.
constexpr char compact_metadata_format = 'R';

result<std::string> reply_as_json(const stored_type& type, std::string_view record) {
  auto decoded = read_record<reply_record>(record);
  if (!decoded || decoded->code != 0)
    return std::string{record};
  std::optional<std::string> json = "{}";
  if (const auto stored = decoded->content.view(); !type.description().tag.empty()) {
    const auto local = type.matches(stored) ? type.read(stored) : make_error(errc::malformed);
    json = local ? to_api_json(type.local_layout(), local->bytes.empty() ? stored : local->bytes)
                 : std::nullopt;
  }
  if (!json)
    return make_error(errc::response_lost,
                      "The request was handled, but its reply can't be converted to JSON.");
  decoded->content = std::move(*json);
  return write_record(*decoded);
}

} // namespace

request_types::request_types(const stored_type& message, const stored_type& reply)
  : full(write_record(
    request_metadata{message.layout_text(), reply.description().tag, reply.layout_text()})) {
  if (is_layout_reference(message.compact_layout()) || is_layout_reference(reply.compact_layout()))
    compact = compact_metadata_format
              + write_record(request_metadata{message.compact_layout(), reply.description().tag,
                                              reply.compact_layout()});
}

void message_types::add(stored_type message, stored_type reply) {
  const request_types own{message, reply};
  auto metadata = own.compact.empty() ? own.full : own.compact;
  types_.push_back({std::move(message), std::move(reply), std::move(metadata)});
}

result<std::size_t> message_types::find(std::string_view bytes) const {
  for (std::size_t index = 0; index < types_.size(); ++index)
    if (types_[index].message.matches(bytes))
      return index;
  return make_error(errc::malformed, "The entity's owner has no handler for the message "
                                       + describe_tag(bytes) + '.');
}

/// Returns whether the caller can read the reply as it is stored.
result<bool> message_types::check_reply(std::size_t index, const request_metadata& caller,
                                        const peer_checker& check_peer) const {
  if (caller.reply_tag.empty()) // The caller ignores the reply.
    return true;
  const auto& tag = reply(index).description().tag;
  const auto checked = caller.reply_tag == tag
                         ? check_peer(reply(index), caller.reply_layout)
                         : make_error(errc::malformed,
                                      "The caller expects " + describe_tag(caller.reply_tag)
                                        + ", but the handler returns "
                                        + (tag.empty() ? "nothing" : describe_tag(tag)) + '.');
  if (checked)
    return (*checked)->is_stored_unchanged;
  return make_error(errc::malformed, "The caller can't read the reply to "
                                       + describe_tag(message(index).description().tag) + ". "
                                       + checked.error().message);
}

result<incoming_request> message_types::accept(request_record request, std::string_view metadata,
                                               reply_form& form,
                                               const peer_checker& check_peer) const {
  incoming_request out{std::move(request.idempotency_key), std::move(request.message)};
  const auto index = find(out.message.view());
  if (!index)
    return out;
  out.type_index = *index;
  const auto& type = types_[*index];
  form = {metadata.empty() ? reply_form::kind::original : reply_form::kind::stored, *index};
  if (!metadata.empty()
      && !(metadata == type.metadata && type.message.is_original() && type.reply.is_original())) {
    const auto caller = read_record<request_metadata>(
      metadata.substr(metadata.front() == compact_metadata_format ? 1 : 0));
    const auto reads_stored = caller ? check_reply(*index, *caller, check_peer) : caller.error();
    const auto sender = reads_stored ? check_peer(type.message, caller->message_layout)
                                     : reads_stored.error();
    if (!sender)
      return make_error(errc::malformed, sender.error().message);
    auto stored = type.message.from_sender(out.message, **sender);
    if (!stored)
      return stored.error();
    out.message = std::move(*stored);
    form.wanted = *reads_stored ? reply_form::kind::stored : reply_form::kind::framed;
  }
  if (out.idempotency_key.empty())
    return out;
  // Added fields aren't compared, because a retry may come from another release.
  if (!type.message.is_framed(out.message.view()))
    out.hash = sharding::fnv1a(out.message.view());
  else if (const auto original = type.message.as_original(out.message.view()))
    out.hash = sharding::fnv1a(*original);
  return out;
}

result<std::string> message_types::reply_in(const reply_form& form, std::string_view record) const {
  if (form.hides_exception && error_in_reply(record) == errc::handler_failed)
    return write_record(reply_record{
      0, std::to_underlying(errc::handler_failed),
      std::string{"The entity's handler has failed. The service's log has the cause."}});
  if (form.wanted == reply_form::kind::stored)
    return std::string{record};
  const auto& type = reply(form.message_index);
  if (form.wanted == reply_form::kind::json)
    return reply_as_json(type, record);
  const bool wants_framed = form.wanted == reply_form::kind::framed;
  auto decoded = read_record<reply_record>(record);
  if (!decoded || decoded->code != 0 || decoded->content.empty() || type.description().tag.empty()
      || !type.matches(decoded->content.view())
      || type.is_framed(decoded->content.view()) == wants_framed)
    return std::string{record};
  auto converted = wants_framed ? type.as_framed(decoded->content.view())
                                : type.as_original(decoded->content.view());
  if (!converted)
    return make_error(errc::outcome_unknown,
                      "The request was handled, but the caller can't read its reply: "
                        + converted.error().message);
  decoded->content = std::move(*converted);
  return write_record(*decoded);
}

} // namespace quorate::durable
