// etcd's v3 calls, answered by a quorate cluster. Messages in, messages out: gRPC and the JSON
// gateway transport them without knowing what they mean.
#pragma once

#include "etcd/proto/election.pb.h"
#include "etcd/proto/health.pb.h"
#include "etcd/proto/lock.pb.h"
#include "etcd/proto/rpc.pb.h"
#include "etcd/rpc/cluster.hpp"
#include "etcd/rpc/outcome.hpp"
#include "etcd/rpc/stream.hpp"
#include "web/identity.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;
namespace locks = ::v3lockpb;
namespace elections = ::v3electionpb;
namespace health = ::quorate_health;

/// The version of etcd whose calls there are. Clients decide by it which calls they may send, and
/// kubeadm takes no lower one (docs/etcd.md).
inline constexpr std::string_view version = "3.5.24";
/// The same, without its last number.
inline constexpr std::string_view minor_version = version.substr(0, version.rfind('.'));

using watch_stream = stream<pb::WatchRequest, pb::WatchResponse>;
using keep_alive_stream = stream<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>;
using lock_stream = stream<locks::LockRequest, locks::LockResponse>;
using campaign_stream = stream<elections::CampaignRequest, elections::CampaignResponse>;
using observe_stream = stream<elections::LeaderRequest, elections::LeaderResponse>;
using snapshot_stream = stream<pb::SnapshotRequest, pb::SnapshotResponse>;
using health_stream = stream<health::HealthCheckRequest, health::HealthCheckResponse>;

/// What a request has beside its message.
struct credentials {
  web::peer from;
  std::string token;         ///< Empty: none. It goes before the certificate.
  bool needs_leader = false; ///< It is refused at once while there is none.
};

/// What the endpoint knows of its cluster without asking. At most 100 ms old.
struct cluster_state {
  bool has_leader = false;
  bool is_full = false; ///< Writes are refused because disk or memory is, or an alarm says so.
  std::uint64_t leader_changes = 0;
};

/// What has to be true of a client before its request is looked at.
enum class admission {
  checked_by_store, ///< Nothing: the store judges each step.
  any_user,         ///< While rights are on; so is the next one.
  root,
  root_or_operator, ///< While they are off, it has no client's certificate.
  login,            ///< Nothing, not even a certificate.
  member_list,      ///< No user: `etcdctl --cluster` lists the members before it logs in.
  /// The next three are as `by_store`, but outlive the token that they were opened with.
  watch,      ///< The token is checked for each new watch.
  stream,     ///< The token is checked once.
  keep_alive, ///< See `tokens::use_for_keep_alive`.
};

/// Thread safety: all methods may be called from any thread, and none of them waits. Request and
/// response have to live until `on_done` is called.
class rpc_service {
public:
  explicit rpc_service(cluster source);
  rpc_service(const rpc_service&) = delete;
  rpc_service& operator=(const rpc_service&) = delete;
  /// Waits until all calls are answered. Not to be called by an `on_done`.
  ~rpc_service();

  /// Calls `on_admitted` once, maybe before it returns. Unless the outcome refuses the client, its
  /// requests are to be handed to `as`, which judges them by its rights and lives for this call.
  /// This object itself answers as the node.
  using admitted_callback = std::function<void(const outcome&, rpc_service& as)>;
  void admit(const credentials& presented, admission needed, admitted_callback on_admitted);

  /// For what `admit` has made: its single calls end so.
  void set_limits(call_limits to) {
    limits_ = std::move(to);
  }

  cluster_state cached_state() const;

  // -- KV -------------------------------------------------------------------------------------------
  void handle(const pb::RangeRequest& request, pb::RangeResponse& response, done_callback on_done);
  void handle(const pb::PutRequest& request, pb::PutResponse& response, done_callback on_done);
  void handle(const pb::DeleteRangeRequest& request, pb::DeleteRangeResponse& response,
              done_callback on_done);
  void handle(const pb::TxnRequest& request, pb::TxnResponse& response, done_callback on_done);
  void handle(const pb::CompactionRequest& request, pb::CompactionResponse& response,
              done_callback on_done);

  // -- Watch and Lease ------------------------------------------------------------------------------
  // `needs_leader`: the client has sent the metadata `hasleader`, so its stream is closed when
  // there is no leader for some seconds; other streams wait. All are closed with this object, and
  // may be destroyed later.
  std::shared_ptr<watch_stream> watch(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<keep_alive_stream> keep_alive(ready_callback on_ready, bool needs_leader = false);
  void handle(const pb::LeaseGrantRequest& request, pb::LeaseGrantResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseRevokeRequest& request, pb::LeaseRevokeResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseTimeToLiveRequest& request, pb::LeaseTimeToLiveResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseLeasesRequest& request, pb::LeaseLeasesResponse& response,
              done_callback on_done);

  // -- Lock and Election ------------------------------------------------------------------------------
  /// One request and one response, which may take long. If the client goes meanwhile, its key is
  /// removed from the queue.
  std::shared_ptr<lock_stream> lock(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<campaign_stream> campaign(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<observe_stream> observe(ready_callback on_ready, bool needs_leader = false);
  void handle(const locks::UnlockRequest& request, locks::UnlockResponse& response,
              done_callback on_done);
  void handle(const elections::ProclaimRequest& request, elections::ProclaimResponse& response,
              done_callback on_done);
  void handle(const elections::LeaderRequest& request, elections::LeaderResponse& response,
              done_callback on_done);
  void handle(const elections::ResignRequest& request, elections::ResignResponse& response,
              done_callback on_done);

  // -- Cluster and Maintenance ----------------------------------------------------------------------
  void handle(const pb::MemberListRequest& request, pb::MemberListResponse& response,
              done_callback on_done);
  void handle(const pb::MemberAddRequest& request, pb::MemberAddResponse& response,
              done_callback on_done);
  void handle(const pb::MemberRemoveRequest& request, pb::MemberRemoveResponse& response,
              done_callback on_done);
  void handle(const pb::MemberUpdateRequest& request, pb::MemberUpdateResponse& response,
              done_callback on_done);
  void handle(const pb::MemberPromoteRequest& request, pb::MemberPromoteResponse& response,
              done_callback on_done);
  void handle(const pb::StatusRequest& request, pb::StatusResponse& response,
              done_callback on_done);
  void handle(const pb::AlarmRequest& request, pb::AlarmResponse& response, done_callback on_done);
  void handle(const pb::DefragmentRequest& request, pb::DefragmentResponse& response,
              const done_callback& on_done);
  void handle(const pb::HashRequest& request, pb::HashResponse& response, done_callback on_done);
  void handle(const pb::HashKVRequest& request, pb::HashKVResponse& response,
              done_callback on_done);
  void handle(const pb::MoveLeaderRequest& request, pb::MoveLeaderResponse& response,
              done_callback on_done);
  /// One is made at a time, and others wait for it.
  std::shared_ptr<snapshot_stream> snapshot(ready_callback on_ready, bool needs_leader = false);

  // -- gRPC's own Health ----------------------------------------------------------------------------
  /// As etcd's, it says whether this process serves, and nothing of the cluster.
  static void handle(const health::HealthCheckRequest& request,
                     health::HealthCheckResponse& response, const done_callback& on_done);
  std::shared_ptr<health_stream> watch_health(ready_callback on_ready, bool needs_leader = false);

  // -- Auth ---------------------------------------------------------------------------------------
  void handle(const pb::AuthStatusRequest& request, pb::AuthStatusResponse& response,
              done_callback on_done);
  void handle(const pb::AuthEnableRequest& request, pb::AuthEnableResponse& response,
              done_callback on_done);
  void handle(const pb::AuthDisableRequest& request, pb::AuthDisableResponse& response,
              done_callback on_done);
  void handle(const pb::AuthenticateRequest& request, pb::AuthenticateResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserAddRequest& request, pb::AuthUserAddResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserListRequest& request, pb::AuthUserListResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserDeleteRequest& request, pb::AuthUserDeleteResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserChangePasswordRequest& request,
              pb::AuthUserChangePasswordResponse& response, done_callback on_done);
  void handle(const pb::AuthUserGrantRoleRequest& request, pb::AuthUserGrantRoleResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserRevokeRoleRequest& request,
              pb::AuthUserRevokeRoleResponse& response, done_callback on_done);
  void handle(const pb::AuthRoleAddRequest& request, pb::AuthRoleAddResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleGetRequest& request, pb::AuthRoleGetResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleListRequest& request, pb::AuthRoleListResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleDeleteRequest& request, pb::AuthRoleDeleteResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleGrantPermissionRequest& request,
              pb::AuthRoleGrantPermissionResponse& response, done_callback on_done);
  void handle(const pb::AuthRoleRevokePermissionRequest& request,
              pb::AuthRoleRevokePermissionResponse& response, done_callback on_done);

private:
  class state;
  rpc_service(std::shared_ptr<state> source, principal requester);

  /// One of the endpoint's clients, on behalf of whoever asks.
  client store() const;
  /// For what adds to the data. True: it has taken the call, and refuses it if an alarm is raised.
  template <class Request, class Response>
  bool defer_for_alarm_check(const Request& request, Response& response, done_callback& on_done);
  void list_alarms(pb::AlarmResponse& response, done_callback on_done);
  template <class Fill>
  void handle_with_status(done_callback on_done, Fill fill);
  template <class Response>
  void handle_hash(revision at, Response& response, done_callback on_done);
  template <class Response, class Ask>
  void handle_auth_rpc(Response& response, done_callback on_done, Ask action);
  void authorize(principal requester, admission needed, bool is_operator,
                 admitted_callback on_admitted);
  void admit_stream(principal requester, admission needed, admitted_callback on_admitted);
  void admit_keep_alive(const credentials& presented, admitted_callback on_admitted);
  void admit_to_member_list(const principal& requester, admitted_callback on_admitted);

  std::shared_ptr<state> state_;
  const principal requester_;
  std::string token_; ///< Of a keep-alive stream.
  std::optional<call_limits> limits_;
  bool alarms_checked_ = false;    ///< The cluster was asked for alarms on behalf of its one call.
  const bool owns_context_ = true; ///< Else it is one that `admit` has made.
};

} // namespace quorate::etcd
