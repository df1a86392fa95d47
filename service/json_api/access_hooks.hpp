// A service's own access check, which replaces the cluster's users and roles at its port.
//
// Thread safety: immutable. The hooks are called on several threads at a time.
#pragma once

#include "service/json_api/json_call.hpp"

#include <quorate/service/entity_request.hpp>

namespace quorate::service {

/// The result refers to the call.
entity_request to_entity_request(const json_call& call);

struct access_hooks {
  entity_authenticator authenticate{};
  entity_authorizer authorize{};

  explicit operator bool() const noexcept {
    return authenticate || authorize;
  }

  /// Blocks, and passes on a hook's exception.
  hook_decision check(const json_call& call) const;
};

} // namespace quorate::service
