// Requests for Restate's metadata server, whose gRPC protocol differs from etcd's.
#pragma once

#include <string>
#include <string_view>

namespace quorate::bench::restate {

inline constexpr std::string_view get_method = "/restate.metadata_server_svc.MetadataServerSvc/Get";
inline constexpr std::string_view put_method = "/restate.metadata_server_svc.MetadataServerSvc/Put";

/// Encodes a get, which the leader serves after a quorum has confirmed its leadership.
std::string encode_get(std::string_view key);

/// Encodes a put without a precondition.
std::string encode_put(std::string_view key, std::string_view value);

} // namespace quorate::bench::restate
