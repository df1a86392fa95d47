// Messages of CAF as the bytes that one process sends another to reach an entity, and what comes
// back. Each value has its name and version, so what the other end doesn't know, it refuses.
//
// Thread safety: free functions; whoever reads a `state` shares it with readers only.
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
  std::map<std::pair<std::string, std::uint32_t>, message> by_name;
  std::map<caf_type, std::pair<std::string, std::uint32_t>> names;
  std::map<std::string, errors> errors_by_name;
  std::map<std::uint64_t, std::string> error_names; ///< By category.
  std::string registration_error;                   ///< What `add` was given wrongly.
};

namespace api {

using actors::mail_content;

struct entity_envelope {
  bool wants_reply = false;
  caf::message content;
};

/// Errors: `invalid_argument`: a type that isn't among `known`; `value_too_large`.
result<std::string> encode_message(const entity_messages::state& known, const mail_content& content,
                                   bool wants_reply);
/// Errors: `malformed`.
result<entity_envelope> decode_message(const entity_messages::state& known, std::string_view bytes);

/// An answer of an actor: also one that is an error. Errors: as `encode_mail`.
result<std::string> encode_reply(const entity_messages::state& known, const mail_content& content);
/// What the asker gets: an error where `bytes` is one, or nothing that is known here.
caf::message decode_reply(const entity_messages::state& known, std::string_view bytes);

/// The error that a message is, or none.
caf::error error_in(const mail_content& content);

} // namespace api
} // namespace quorate
