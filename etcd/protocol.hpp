// Every call of the protocol, by its name in gRPC and its path in the gateway, if it has one.
#pragma once

#include "etcd/rpc/calls.hpp"

#include <type_traits>

namespace quorate::etcd {

/// Calls `to.add_call<Request, Response>(name, path)` for each call with one request and one
/// response.
template <class Visitor>
void visit_calls(Visitor& to) {
  // clang-format off
  to.template add_call<pb::RangeRequest, pb::RangeResponse>("/etcdserverpb.KV/Range", "/kv/range");
  to.template add_call<pb::PutRequest, pb::PutResponse>("/etcdserverpb.KV/Put", "/kv/put");
  to.template add_call<pb::DeleteRangeRequest, pb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", "/kv/deleterange");
  to.template add_call<pb::TxnRequest, pb::TxnResponse>("/etcdserverpb.KV/Txn", "/kv/txn");
  to.template add_call<pb::CompactionRequest, pb::CompactionResponse>("/etcdserverpb.KV/Compact", "/kv/compaction");

  to.template add_call<pb::LeaseGrantRequest, pb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", "/lease/grant");
  to.template add_call<pb::LeaseRevokeRequest, pb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", "/lease/revoke");
  to.template add_call<pb::LeaseTimeToLiveRequest, pb::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive", "/lease/timetolive");
  to.template add_call<pb::LeaseLeasesRequest, pb::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases", "/lease/leases");

  to.template add_call<locks::UnlockRequest, locks::UnlockResponse>("/v3lockpb.Lock/Unlock", "/lock/unlock");
  to.template add_call<elections::ProclaimRequest, elections::ProclaimResponse>("/v3electionpb.Election/Proclaim", "/election/proclaim");
  to.template add_call<elections::LeaderRequest, elections::LeaderResponse>("/v3electionpb.Election/Leader", "/election/leader");
  to.template add_call<elections::ResignRequest, elections::ResignResponse>("/v3electionpb.Election/Resign", "/election/resign");

  to.template add_call<pb::MemberListRequest, pb::MemberListResponse>("/etcdserverpb.Cluster/MemberList", "/cluster/member/list");
  to.template add_call<pb::MemberAddRequest, pb::MemberAddResponse>("/etcdserverpb.Cluster/MemberAdd", "/cluster/member/add");
  to.template add_call<pb::MemberRemoveRequest, pb::MemberRemoveResponse>("/etcdserverpb.Cluster/MemberRemove", "/cluster/member/remove");
  to.template add_call<pb::MemberUpdateRequest, pb::MemberUpdateResponse>("/etcdserverpb.Cluster/MemberUpdate", "/cluster/member/update");
  to.template add_call<pb::MemberPromoteRequest, pb::MemberPromoteResponse>("/etcdserverpb.Cluster/MemberPromote", "/cluster/member/promote");

  to.template add_call<pb::StatusRequest, pb::StatusResponse>("/etcdserverpb.Maintenance/Status", "/maintenance/status");
  to.template add_call<pb::AlarmRequest, pb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm");
  to.template add_call<pb::DefragmentRequest, pb::DefragmentResponse>("/etcdserverpb.Maintenance/Defragment", "/maintenance/defragment");
  to.template add_call<pb::HashRequest, pb::HashResponse>("/etcdserverpb.Maintenance/Hash", "/maintenance/hash");
  to.template add_call<pb::HashKVRequest, pb::HashKVResponse>("/etcdserverpb.Maintenance/HashKV", "/maintenance/hashkv");
  to.template add_call<pb::MoveLeaderRequest, pb::MoveLeaderResponse>("/etcdserverpb.Maintenance/MoveLeader", "/maintenance/transfer-leadership");

  to.template add_call<pb::AuthStatusRequest, pb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus", "/auth/status");
  to.template add_call<pb::AuthEnableRequest, pb::AuthEnableResponse>("/etcdserverpb.Auth/AuthEnable", "/auth/enable");
  to.template add_call<pb::AuthDisableRequest, pb::AuthDisableResponse>("/etcdserverpb.Auth/AuthDisable", "/auth/disable");
  to.template add_call<pb::AuthenticateRequest, pb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", "/auth/authenticate");
  to.template add_call<pb::AuthUserAddRequest, pb::AuthUserAddResponse>("/etcdserverpb.Auth/UserAdd", "/auth/user/add");
  to.template add_call<pb::AuthUserGetRequest, pb::AuthUserGetResponse>("/etcdserverpb.Auth/UserGet", "/auth/user/get");
  to.template add_call<pb::AuthUserListRequest, pb::AuthUserListResponse>("/etcdserverpb.Auth/UserList", "/auth/user/list");
  to.template add_call<pb::AuthUserDeleteRequest, pb::AuthUserDeleteResponse>("/etcdserverpb.Auth/UserDelete", "/auth/user/delete");
  to.template add_call<pb::AuthUserChangePasswordRequest, pb::AuthUserChangePasswordResponse>("/etcdserverpb.Auth/UserChangePassword", "/auth/user/changepw");
  to.template add_call<pb::AuthUserGrantRoleRequest, pb::AuthUserGrantRoleResponse>("/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant");
  to.template add_call<pb::AuthUserRevokeRoleRequest, pb::AuthUserRevokeRoleResponse>("/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke");
  to.template add_call<pb::AuthRoleAddRequest, pb::AuthRoleAddResponse>("/etcdserverpb.Auth/RoleAdd", "/auth/role/add");
  to.template add_call<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>("/etcdserverpb.Auth/RoleGet", "/auth/role/get");
  to.template add_call<pb::AuthRoleListRequest, pb::AuthRoleListResponse>("/etcdserverpb.Auth/RoleList", "/auth/role/list");
  to.template add_call<pb::AuthRoleDeleteRequest, pb::AuthRoleDeleteResponse>("/etcdserverpb.Auth/RoleDelete", "/auth/role/delete");
  to.template add_call<pb::AuthRoleGrantPermissionRequest, pb::AuthRoleGrantPermissionResponse>("/etcdserverpb.Auth/RoleGrantPermission", "/auth/role/grant");
  to.template add_call<pb::AuthRoleRevokePermissionRequest, pb::AuthRoleRevokePermissionResponse>("/etcdserverpb.Auth/RoleRevokePermission", "/auth/role/revoke");

  to.template add_call<health::HealthCheckRequest, health::HealthCheckResponse>("/grpc.health.v1.Health/Check", nullptr);
  // clang-format on
}

/// Calls `to.add_stream(name, path, &calls::…, responses)` for each stream.
enum class response_count { many, one };
template <class Visitor>
void visit_streams(Visitor& to) {
  to.add_stream("/etcdserverpb.Watch/Watch", "/watch", &calls::watch, response_count::many);
  to.add_stream("/etcdserverpb.Lease/LeaseKeepAlive", "/lease/keepalive", &calls::keep_alive,
                response_count::many);
  to.add_stream("/v3lockpb.Lock/Lock", "/lock/lock", &calls::lock, response_count::one);
  to.add_stream("/v3electionpb.Election/Campaign", "/election/campaign", &calls::campaign,
                response_count::one);
  to.add_stream("/v3electionpb.Election/Observe", "/election/observe", &calls::observe,
                response_count::many);
  to.add_stream("/etcdserverpb.Maintenance/Snapshot", "/maintenance/snapshot", &calls::snapshot,
                response_count::many);
  to.add_stream("/grpc.health.v1.Health/Watch", nullptr, &calls::watch_health,
                response_count::many);
}

/// Whether such a stream lasts for as long as its client likes, so that the server limits their
/// number. Leases have to be kept alive even when that limit is reached, and that takes a moment
/// only.
template <class Request>
inline constexpr bool is_long_lived = !std::is_same_v<Request, pb::LeaseKeepAliveRequest>;

} // namespace quorate::etcd
