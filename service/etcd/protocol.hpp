// Lists every RPC of the protocol, with its gRPC method name and optional gateway path.
#pragma once

#include "service/etcd/rpc/rpc_service.hpp"

#include <type_traits>

namespace quorate::etcd {

/// Calls `visitor.add_unary<Request, Response>(name, path)` for each unary RPC.
template <class Visitor>
void visit_unary_rpcs(Visitor& visitor) {
  // clang-format off
  visitor.template add_unary<pb::RangeRequest, pb::RangeResponse>("/etcdserverpb.KV/Range", "/kv/range");
  visitor.template add_unary<pb::PutRequest, pb::PutResponse>("/etcdserverpb.KV/Put", "/kv/put");
  visitor.template add_unary<pb::DeleteRangeRequest, pb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", "/kv/deleterange");
  visitor.template add_unary<pb::TxnRequest, pb::TxnResponse>("/etcdserverpb.KV/Txn", "/kv/txn");
  visitor.template add_unary<pb::CompactionRequest, pb::CompactionResponse>("/etcdserverpb.KV/Compact", "/kv/compaction");

  visitor.template add_unary<pb::LeaseGrantRequest, pb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", "/lease/grant");
  visitor.template add_unary<pb::LeaseRevokeRequest, pb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", "/lease/revoke");
  visitor.template add_unary<pb::LeaseTimeToLiveRequest, pb::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive", "/lease/timetolive");
  visitor.template add_unary<pb::LeaseLeasesRequest, pb::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases", "/lease/leases");

  visitor.template add_unary<locks::UnlockRequest, locks::UnlockResponse>("/v3lockpb.Lock/Unlock", "/lock/unlock");
  visitor.template add_unary<elections::ProclaimRequest, elections::ProclaimResponse>("/v3electionpb.Election/Proclaim", "/election/proclaim");
  visitor.template add_unary<elections::LeaderRequest, elections::LeaderResponse>("/v3electionpb.Election/Leader", "/election/leader");
  visitor.template add_unary<elections::ResignRequest, elections::ResignResponse>("/v3electionpb.Election/Resign", "/election/resign");

  visitor.template add_unary<pb::MemberListRequest, pb::MemberListResponse>("/etcdserverpb.Cluster/MemberList", "/cluster/member/list");
  visitor.template add_unary<pb::MemberAddRequest, pb::MemberAddResponse>("/etcdserverpb.Cluster/MemberAdd", "/cluster/member/add");
  visitor.template add_unary<pb::MemberRemoveRequest, pb::MemberRemoveResponse>("/etcdserverpb.Cluster/MemberRemove", "/cluster/member/remove");
  visitor.template add_unary<pb::MemberUpdateRequest, pb::MemberUpdateResponse>("/etcdserverpb.Cluster/MemberUpdate", "/cluster/member/update");
  visitor.template add_unary<pb::MemberPromoteRequest, pb::MemberPromoteResponse>("/etcdserverpb.Cluster/MemberPromote", "/cluster/member/promote");

  visitor.template add_unary<pb::StatusRequest, pb::StatusResponse>("/etcdserverpb.Maintenance/Status", "/maintenance/status");
  visitor.template add_unary<pb::AlarmRequest, pb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm");
  visitor.template add_unary<pb::DefragmentRequest, pb::DefragmentResponse>("/etcdserverpb.Maintenance/Defragment", "/maintenance/defragment");
  visitor.template add_unary<pb::HashRequest, pb::HashResponse>("/etcdserverpb.Maintenance/Hash", "/maintenance/hash");
  visitor.template add_unary<pb::HashKVRequest, pb::HashKVResponse>("/etcdserverpb.Maintenance/HashKV", "/maintenance/hashkv");
  visitor.template add_unary<pb::MoveLeaderRequest, pb::MoveLeaderResponse>("/etcdserverpb.Maintenance/MoveLeader", "/maintenance/transfer-leadership");

  visitor.template add_unary<pb::AuthStatusRequest, pb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus", "/auth/status");
  visitor.template add_unary<pb::AuthEnableRequest, pb::AuthEnableResponse>("/etcdserverpb.Auth/AuthEnable", "/auth/enable");
  visitor.template add_unary<pb::AuthDisableRequest, pb::AuthDisableResponse>("/etcdserverpb.Auth/AuthDisable", "/auth/disable");
  visitor.template add_unary<pb::AuthenticateRequest, pb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", "/auth/authenticate");
  visitor.template add_unary<pb::AuthUserAddRequest, pb::AuthUserAddResponse>("/etcdserverpb.Auth/UserAdd", "/auth/user/add");
  visitor.template add_unary<pb::AuthUserGetRequest, pb::AuthUserGetResponse>("/etcdserverpb.Auth/UserGet", "/auth/user/get");
  visitor.template add_unary<pb::AuthUserListRequest, pb::AuthUserListResponse>("/etcdserverpb.Auth/UserList", "/auth/user/list");
  visitor.template add_unary<pb::AuthUserDeleteRequest, pb::AuthUserDeleteResponse>("/etcdserverpb.Auth/UserDelete", "/auth/user/delete");
  visitor.template add_unary<pb::AuthUserChangePasswordRequest, pb::AuthUserChangePasswordResponse>("/etcdserverpb.Auth/UserChangePassword", "/auth/user/changepw");
  visitor.template add_unary<pb::AuthUserGrantRoleRequest, pb::AuthUserGrantRoleResponse>("/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant");
  visitor.template add_unary<pb::AuthUserRevokeRoleRequest, pb::AuthUserRevokeRoleResponse>("/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke");
  visitor.template add_unary<pb::AuthRoleAddRequest, pb::AuthRoleAddResponse>("/etcdserverpb.Auth/RoleAdd", "/auth/role/add");
  visitor.template add_unary<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>("/etcdserverpb.Auth/RoleGet", "/auth/role/get");
  visitor.template add_unary<pb::AuthRoleListRequest, pb::AuthRoleListResponse>("/etcdserverpb.Auth/RoleList", "/auth/role/list");
  visitor.template add_unary<pb::AuthRoleDeleteRequest, pb::AuthRoleDeleteResponse>("/etcdserverpb.Auth/RoleDelete", "/auth/role/delete");
  visitor.template add_unary<pb::AuthRoleGrantPermissionRequest, pb::AuthRoleGrantPermissionResponse>("/etcdserverpb.Auth/RoleGrantPermission", "/auth/role/grant");
  visitor.template add_unary<pb::AuthRoleRevokePermissionRequest, pb::AuthRoleRevokePermissionResponse>("/etcdserverpb.Auth/RoleRevokePermission", "/auth/role/revoke");

  visitor.template add_unary<health::HealthCheckRequest, health::HealthCheckResponse>("/grpc.health.v1.Health/Check", nullptr);
  // clang-format on
}

/// Whether a stream sends many responses or exactly one.
enum class response_count { many, one };
template <class Visitor>
void visit_streaming_rpcs(Visitor& visitor) {
  visitor.add_stream("/etcdserverpb.Watch/Watch", "/watch", &rpc_service::watch,
                     response_count::many);
  visitor.add_stream("/etcdserverpb.Lease/LeaseKeepAlive", "/lease/keepalive",
                     &rpc_service::keep_alive, response_count::many);
  visitor.add_stream("/v3lockpb.Lock/Lock", "/lock/lock", &rpc_service::lock, response_count::one);
  visitor.add_stream("/v3electionpb.Election/Campaign", "/election/campaign",
                     &rpc_service::campaign, response_count::one);
  visitor.add_stream("/v3electionpb.Election/Observe", "/election/observe", &rpc_service::observe,
                     response_count::many);
  visitor.add_stream("/etcdserverpb.Maintenance/Snapshot", "/maintenance/snapshot",
                     &rpc_service::snapshot, response_count::many);
  visitor.add_stream("/grpc.health.v1.Health/Watch", nullptr, &rpc_service::watch_health,
                     response_count::many);
}

/// Whether the stream counts against the limit on long-lived streams. Keep-alives are exempt: they
/// are brief, and leases must be renewable even at the limit.
template <class Request>
inline constexpr bool is_long_lived = !std::is_same_v<Request, pb::LeaseKeepAliveRequest>;

} // namespace quorate::etcd
