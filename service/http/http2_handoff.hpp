// A connection that is passed to the implementation of HTTP/2.
#pragma once

#include "platform/descriptor.hpp"
#include "service/http/channel.hpp"

#include <string>

namespace quorate::web {

struct http2_handoff {
  platform::descriptor socket; ///< The socket that `channel` uses.
  web::channel channel;
  std::string received; ///< Bytes that were read already, decrypted.
};

} // namespace quorate::web
