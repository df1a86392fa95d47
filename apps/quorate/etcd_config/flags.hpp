// The settings of etcd 3.4 to 3.6, and how `quorate etcd` treats each (docs/etcd.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::app::etcd_config {

enum class flag_handling : std::uint8_t {
  mapped_to_option,
  ignored,
  refused,
  refused_with_https, ///< Refused if a client URL uses https. Otherwise ignored, as in etcd.
  peer_tls,           ///< Mapped, unless quorate's own TLS is configured for the peer port.
};

struct flag {
  flag_handling handling = flag_handling::mapped_to_option;
  bool is_boolean = false;
  /// If an unsupported flag has this value, the flag is ignored instead of refused.
  std::string_view tolerated_value;
  std::string_view explanation;
};

/// Returns all known flags, keyed by name without leading dashes or the prefix `experimental-`.
const std::map<std::string, flag, std::less<>>& all_flags();

} // namespace quorate::app::etcd_config
