// A set of durable entities, as the entities' port calls it.
#pragma once

#include "service/json_api/json_call.hpp"

#include <quorate/durable.hpp>

namespace quorate::service {

struct served_set {
  const durable_entities* entities = nullptr;
  bool is_hosted = false; ///< By this process.

  /// Returns the options that pass on the call's caller and its trace.
  request_options options_for(const json_call& call) const {
    using source = detail::request_source;
    request_options out;
    out.traceparent = call.traceparent();
    out.tracestate = call.tracestate();
    out.caller = call.caller;
    out.port.source = is_hosted              ? source::own_port
                      : call.has_credentials ? source::other_port
                                             : source::other_port_without_credentials;
    return out;
  }
};

} // namespace quorate::service
