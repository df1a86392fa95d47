// Serializes CAF messages to entities, and their replies. Each value carries its type name and
// version, so that the receiver can reject unknown types.
//
// Thread safety: free functions. A `state` must not be modified while they read it.
#pragma once

#include "quorate/entities/messages.hpp"
#include "quorate/result.hpp"
#include "actors/framework/mail_content.hpp"

#include <caf/error.hpp>
#include <caf/message.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

class entity_messages::state {
public:
  std::map<std::pair<std::string, std::uint32_t>, message> types_by_name;
  std::map<caf_type, std::pair<std::string, std::uint32_t>> names_by_type;
  std::map<std::string, errors> errors_by_name;
  std::map<std::uint64_t, std::string> error_names; ///< Keyed by CAF error category.
  std::string registration_error;                   ///< Describes an invalid `add`, if any.
};

namespace api {

using actors::mail_content;

struct entity_envelope {
  bool wants_reply = false;
  caf::message content;
};

/// Encodes a message. Errors: `invalid_argument` for a type missing from `types`,
/// `value_too_large`.
result<std::string> encode_message(const entity_messages::state& types, const mail_content& content,
                                   bool wants_reply);
/// Decodes a message, or returns `malformed`.
result<entity_envelope> decode_message(const entity_messages::state& types, std::string_view bytes);

/// Encodes an actor's reply, which may be a CAF error. Fails like `encode_message`.
result<std::string> encode_reply(const entity_messages::state& types, const mail_content& content);
/// Decodes a reply. Returns a message with a CAF error if the reply is an error or has an unknown
/// type.
caf::message decode_reply(const entity_messages::state& types, std::string_view bytes);

/// Returns the error if the message consists of one, and an empty error otherwise.
caf::error extract_caf_error(const mail_content& content);

} // namespace api
} // namespace quorate
