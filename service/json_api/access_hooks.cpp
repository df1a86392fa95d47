#include "service/json_api/access_hooks.hpp"

#include <quorate/durable/context.hpp>

#include <stdexcept>
#include <utility>

namespace quorate::service {

/// For a path without a route, assumes that the names of the set and the message have no slash.
entity_request to_entity_request(const json_call& call) {
  const auto& request = call.request();
  entity_request out{call.route->set,
                     call.key,
                     {},
                     request.fields,
                     request.from.has_valid_certificate ? std::string_view{request.from.name} : "",
                     request.query,
                     request.body,
                     call.caller};
  const std::string_view path = request.path;
  const auto set_end = path.find('/', 1);
  const auto key_end = path.rfind('/');
  if (!call.route->set.empty()) {
    out.message = call.route->suffix.empty() ? call.route->message
                                             : std::string_view{call.route->suffix}.substr(1);
  } else if (set_end < key_end && key_end != path.npos) {
    out.set = path.substr(1, set_end - 1);
    out.key = path.substr(set_end + 1, key_end - set_end - 1);
    out.message = path.substr(key_end + 1);
  }
  return out;
}

hook_decision access_hooks::check(const json_call& call) const {
  hook_decision out{call.caller, call.has_credentials};
  auto request = to_entity_request(call);
  request.caller = {}; // A stream's earlier name isn't verified any more.
  if (authenticate) {
    auto name = authenticate(request);
    if (name && name->size() > caller_bytes_max)
      throw std::length_error{"The authenticator has returned a name of over 1,024 bytes."};
    if (name && call.authorized_at && *name != call.caller)
      name = make_error(errc::invalid_token,
                        "The stream's credentials now belong to another caller.");
    if (!name) {
      out.denial = hook_denial_response(name.error());
      return out;
    }
    out.caller = std::move(*name);
    request.caller = out.caller;
  }
  out.has_credentials = !authenticate || !out.caller.empty();
  if (const auto admitted = authorize ? authorize(request) : result<void>{}; !admitted)
    out.denial = hook_denial_response(admitted.error());
  return out;
}

} // namespace quorate::service
