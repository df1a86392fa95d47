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

std::optional<web::response> access_hooks::check(json_call& call) const {
  auto request = to_entity_request(call);
  request.caller = {}; // A stream's earlier name isn't verified any more.
  if (authenticate) {
    auto name = authenticate(request);
    if (!name)
      return hook_denial_response(name.error());
    if (name->size() > caller_bytes_max)
      throw std::length_error{"The authenticator has returned a name of over 1,024 bytes."};
    if (call.authorized_at && *name != call.caller)
      return hook_denial_response(
        make_error(errc::invalid_token, "The stream's credentials now belong to another caller."));
    call.caller = std::move(*name);
    request.caller = call.caller;
  }
  call.has_credentials = !authenticate || !call.caller.empty();
  const auto admitted = authorize ? authorize(request) : result<void>{};
  return admitted ? std::nullopt : std::optional{hook_denial_response(admitted.error())};
}

} // namespace quorate::service
