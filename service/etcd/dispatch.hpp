// Checks the size and authorization of a gRPC or JSON request, and passes it to `rpc_service`.
#pragma once

#include "service/etcd/rpc/rpc_service.hpp"
#include "service/http/ascii.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate::etcd {

/// Returns the maximum size of a message: the request limit plus 512 KiB, so that a slightly
/// oversized request reaches `rpc_service` and gets etcd's error message.
constexpr std::size_t message_bytes_max(std::size_t request_bytes_max) {
  return request_bytes_max + (std::size_t{512} << 10);
}

/// Returns an error that makes clients fail over to another member.
inline outcome too_many_streams_error() {
  return {status_code::unavailable, "etcdserver: too many long-lived client connections"};
}

/// Returns the error for an oversized request, with gRPC's exact message, which clients recognize.
inline outcome request_too_long_error(std::size_t bytes, std::size_t bytes_max) {
  return {status_code::resource_exhausted, "grpc: received message larger than max ("
                                             + std::to_string(bytes) + " vs. "
                                             + std::to_string(bytes_max) + ")"};
}

/// Extracts the token from `token` metadata or an `Authorization` header. Returns an empty string
/// for other schemes, such as a proxy's Basic credentials.
inline std::string extract_token(std::string_view value) {
  constexpr std::string_view bearer = "Bearer ";
  if (web::starts_with_ignoring_case(value, bearer))
    value.remove_prefix(bearer.size());
  return std::string{value.find(' ') == std::string_view::npos ? value : std::string_view{}};
}

template <class Request, class... Kinds>
inline constexpr bool is_one_of = (std::is_same_v<Request, Kinds> || ...);

/// Returns the access level that a request needs. Unlisted requests need root or an operator.
template <class Request>
access_check required_access_check([[maybe_unused]] const Request& request) {
  if constexpr (is_one_of<Request, pb::RangeRequest, pb::PutRequest, pb::DeleteRangeRequest,
                          pb::TxnRequest, pb::CompactionRequest, pb::LeaseGrantRequest,
                          pb::LeaseRevokeRequest, pb::LeaseTimeToLiveRequest,
                          pb::LeaseLeasesRequest, locks::UnlockRequest, elections::ProclaimRequest,
                          elections::LeaderRequest, elections::ResignRequest, pb::AuthStatusRequest,
                          pb::AuthDisableRequest, pb::AuthUserGetRequest, pb::AuthUserListRequest,
                          pb::AuthRoleGetRequest, pb::AuthRoleListRequest>)
    return access_check::checked_by_store;
  else if constexpr (is_one_of<Request, pb::AuthenticateRequest>)
    return access_check::login;
  else if constexpr (is_one_of<Request, pb::MemberListRequest>)
    return access_check::member_list;
  else if constexpr (is_one_of<Request, pb::StatusRequest>)
    return access_check::any_user;
  else if constexpr (is_one_of<Request, pb::AlarmRequest>)
    return request.action() == pb::AlarmRequest::GET ? access_check::any_user : access_check::root;
  else if constexpr (is_one_of<Request, pb::HashRequest, pb::HashKVRequest>)
    return access_check::root;
  else
    return access_check::root_or_operator;
}

/// Timeout for each store request of a unary RPC. A partitioned member thus fails early enough for
/// a client with the usual 8 s timeout to try another member.
inline constexpr std::chrono::milliseconds store_request_timeout{6'500};

/// Authorizes and handles a unary request. `client` holds the client's deadline.
// NOLINTBEGIN(performance-unnecessary-value-param): all requests but the health check move them.
template <class Request, class Response>
void dispatch(rpc_service& service, const credentials& presented, call_limits client,
              const Request& request, Response& response, done_callback on_done) {
  // NOLINTEND(performance-unnecessary-value-param)
  const auto bytes_max = message_bytes_max(service.request_bytes_max());
  if (const auto bytes = request.ByteSizeLong(); bytes > bytes_max)
    return on_done(request_too_long_error(bytes, bytes_max));
  if constexpr (is_one_of<Request, health::HealthCheckRequest>) {
    service.handle(request, response, std::move(on_done));
  } else {
    client.each = store_request_timeout;
    service.admit(presented, required_access_check(request),
                  [&request, &response, client = std::move(client), on_done = std::move(on_done)](
                    const outcome& decision, rpc_service& authorized) mutable {
                    if (!decision)
                      return on_done(decision);
                    authorized.set_call_limits(std::move(client));
                    authorized.handle(request, response, std::move(on_done));
                  });
  }
}

} // namespace quorate::etcd
