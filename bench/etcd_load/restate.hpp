// What Restate's own metadata server is asked, which speaks another protocol by gRPC than etcd.
#pragma once

#include <string>
#include <string_view>

namespace quorate::bench::restate {

inline constexpr std::string_view get_method = "/restate.metadata_server_svc.MetadataServerSvc/Get";
inline constexpr std::string_view put_method = "/restate.metadata_server_svc.MetadataServerSvc/Put";

/// Answered by the leader, after a quorum has confirmed it.
std::string encode_get(std::string_view key);

/// Without a precondition.
std::string encode_put(std::string_view key, std::string_view value);

} // namespace quorate::bench::restate
